/**
 * Remembers that the database with the pinset has lost changes, until the pinset lists all content of this peer again.
 * Without another server, nothing else would show that the report misses files.
 */
import type { CID } from 'multiformats/cid'
import type { TaskGroup } from '../../async/task-group.ts'
import { type AbortOptions, errorText } from '../../component.ts'
import type { Store } from '../../store/store.ts'
import type { PeerContext } from '../components.ts'
import { isOrphan } from '../editing/orphans.ts'

type LossComponents = PeerContext & { readonly store?: Store | undefined }

const key = '/lost-changes'

/** Call it before the peer starts. */
export async function recordPinsetLoss (store: Store): Promise<void> {
  await store.batch([{ type: 'put', key, value: new Uint8Array() }], { sync: true })
}

export class PinsetLoss {
  readonly #components: LossComponents
  readonly #tasks: TaskGroup
  /** Undefined until the record has been read. */
  #isActive: boolean | undefined
  /** A stored pin that the pinset lacks. While that is true, the other pins need not be listed. */
  #orphan: CID | undefined

  constructor (components: LossComponents, tasks: TaskGroup) {
    this.#components = components
    this.#tasks = tasks
  }

  /** The result of the last check. */
  get isActive (): boolean {
    return this.#isActive === true
  }

  /** Updates `isActive`. If the stored pins cannot be listed, it stays set. */
  async check (): Promise<void> {
    const { store, log } = this.#components
    if (this.#isActive === false || store === undefined) return
    await this.#tasks.singleFlight('pinset loss', async (options) => {
      this.#isActive ??= await store.has(key, options)
      if (!this.#isActive || await this.#lacksPins(store, options)) return
      this.#isActive = false
      await store.batch([{ type: 'del', key }])
    }).catch((error: unknown) => log.debug('failed to compare the pinset with the stored pins:', errorText(error)))
  }

  async #lacksPins (store: Store, options: AbortOptions): Promise<boolean> {
    const components = { ...this.#components, store }
    const { connector, consensus } = components
    // kubo may have pins of its own, so they are evidence only against a pinset without any history.
    if (!connector.properties.ownsPins && consensus.progress().height > 0) return false
    if (this.#orphan !== undefined && await isOrphan(components, this.#orphan, options)) return true
    for await (const { cid } of connector.pins(options)) {
      if (!await isOrphan(components, cid, options)) continue
      this.#orphan = cid
      return true
    }
    return false
  }
}
