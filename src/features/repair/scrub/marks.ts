/**
 * Records what the current pass of the scrub has checked, so that it reads a block once however many pins have it. The
 * marks are stored, because a pass takes weeks, and because a large store has too many for memory.
 *
 * /scrub/<pass>/pin/<CID>            a pin that was visited
 * /scrub/<pass>/<codec>/<multihash>  a node whose whole DAG was intact
 */
import type { AbortOptions } from '../../../base/component.ts'
import { prefixRange, type Store } from '../../../base/store/store.ts'

const prefix = '/scrub/'
const batchSize = 1000
/** The maximum number of marks that are kept in memory while the store cannot be written. */
const maxUnsaved = 100_000
const empty = new Uint8Array()

/** No method rejects, because the scrub must also run on a full disk. A lost mark only causes a second read. */
export class Marks {
  /** False once marks had to be dropped. */
  isComplete = true
  readonly #store: Store
  readonly #prefix: string
  readonly #unsaved = new Set<string>()

  /** `pass` identifies the pass, so that marks that an earlier pass has left behind never count. */
  constructor (store: Store, pass: number) {
    this.#store = store
    this.#prefix = `${prefix}${pass.toString(36)}/`
  }

  async has (name: string): Promise<boolean> {
    return this.#unsaved.has(name) || await this.#store.has(this.#prefix + name).catch(() => false)
  }

  async add (names: readonly string[]): Promise<void> {
    for (const name of names) if (this.#unsaved.add(name).size % batchSize === 0) await this.save()
  }

  async save (): Promise<void> {
    if (this.#unsaved.size === 0) return
    const keys = Array.from(this.#unsaved, (name) => this.#prefix + name)
    try {
      await this.#store.batch(keys.map((key) => ({ type: 'put', key, value: empty })))
    } catch {
      if (keys.length < maxUnsaved) return
      this.isComplete = false
    }
    this.#unsaved.clear()
  }

  /** Deletes the marks of all passes. */
  async clear ({ signal }: AbortOptions): Promise<void> {
    this.#unsaved.clear()
    try {
      for await (const keys of this.#store.keys({ ...prefixRange(prefix), signal })) {
        await this.#store.batch(keys.map((key) => ({ type: 'del', key })))
      }
    } catch { /* The next pass deletes the remaining marks. */ }
  }
}
