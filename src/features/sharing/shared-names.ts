/** Caches the current version of each shared name, so that a request does not read the name's whole history. */
import { CID } from 'multiformats/cid'
import { Mutex } from '../../base/async/mutex.ts'
import { nodeOf } from '../../content/ipfs/dag/dag-walk.ts'
import type { NameVersion } from '../../content/versions/names.ts'
import { readName } from '../../content/versions/reader.ts'
import { versionPrefix } from '../../content/versions/syntax.ts'
import { isShared } from '../../model/pin/sharing.ts'
import type { PinsetReader } from '../../pinset/reader/pinset.ts'

const contentKey = ({ content }: NameVersion): string => nodeOf(CID.parse(content))

export class SharedNames {
  readonly #pinset: Pick<PinsetReader, 'get' | 'listed'>
  readonly #onChange: (version: NameVersion) => void
  readonly #mutex = new Mutex()
  readonly #byName = new Map<string, NameVersion>()
  readonly #byContent = new Map<string, Set<NameVersion>>()
  /**
   * The CID of the current version of each published name that has at least one version marked as shared. The current
   * version is tracked even if it is not shared itself, because removing it can make a shared version current.
   */
  readonly #currentCids = new Map<string, string>()
  readonly #namesByCid = new Map<string, string>()
  /** The names that must be read again before the cache is used. */
  readonly #stale = new Set<string>()
  #isLoaded = false

  /** `onChange` receives each version that becomes or ceases to be the current version of a shared name. */
  constructor (pinset: Pick<PinsetReader, 'get' | 'listed'>, onChange: (version: NameVersion) => void) {
    this.#pinset = pinset
    this.#onChange = onChange
  }

  /** Marks a name as stale if an added, changed or removed pin affects it. Returns true if any name was marked. */
  changed (cid: CID, pinName = ''): boolean {
    const names = [
      this.#namesByCid.size === 0 ? undefined : this.#namesByCid.get(cid.toString()),
      pinName.startsWith(versionPrefix) ? pinName.slice(versionPrefix.length) : undefined
    ].filter((name) => name !== undefined)
    for (const name of names) this.#stale.add(name)
    return names.length > 0
  }

  /** Returns the current version of a name, if that version is shared. */
  async get (name: string): Promise<NameVersion | undefined> {
    await this.refresh()
    return this.#byName.get(name)
  }

  /** Returns the current versions of the shared names whose content is `cid`. CIDv0 and CIDv1 count as equal. */
  async withContent (cid: CID): Promise<readonly NameVersion[]> {
    await this.refresh()
    return [...this.#byContent.get(nodeOf(cid)) ?? []]
  }

  async all (): Promise<readonly NameVersion[]> {
    await this.refresh()
    return [...this.#byName.values()]
  }

  /** Applies the changes that were reported before this call. */
  async refresh (): Promise<void> {
    await this.#mutex.run(async () => {
      if (!this.#isLoaded) await this.#findNames()
      for (const name of Array.from(this.#stale)) {
        this.#stale.delete(name)
        await this.#read(name).catch((error: unknown) => {
          this.#stale.add(name)
          throw error
        })
      }
    })
  }

  async #findNames (): Promise<void> {
    for await (const pins of this.#pinset.listed({ namePrefix: versionPrefix })) {
      for (const { name } of pins.filter(isShared)) this.#stale.add(name.slice(versionPrefix.length))
    }
    this.#isLoaded = true
  }

  async #read (name: string): Promise<void> {
    const state = await readName(this.#pinset, name)
    const current = typeof state === 'object' && state.versions.some(({ shared }) => shared) ? state.current : undefined
    this.#namesByCid.delete(this.#currentCids.get(name) ?? '')
    this.#currentCids.delete(name)
    if (current !== undefined) {
      this.#currentCids.set(name, current.cid)
      this.#namesByCid.set(current.cid, name)
      // Check that the pin still exists. If it was removed while the name was being read, `changed` missed the removal,
      // because it could not map the CID to this name yet.
      if (await this.#pinset.get(CID.parse(current.cid)) === undefined) this.#stale.add(name)
    }
    this.#serve(name, current?.shared === true ? current : undefined)
  }

  #serve (name: string, version: NameVersion | undefined): void {
    const previous = this.#byName.get(name)
    if (previous?.cid === version?.cid) return
    if (previous !== undefined) {
      const others = this.#byContent.get(contentKey(previous))
      others?.delete(previous)
      if (others?.size === 0) this.#byContent.delete(contentKey(previous))
      this.#byName.delete(name)
      this.#onChange(previous)
    }
    if (version !== undefined) {
      this.#byName.set(name, version)
      this.#byContent.set(contentKey(version), (this.#byContent.get(contentKey(version)) ?? new Set()).add(version))
      this.#onChange(version)
    }
  }
}
