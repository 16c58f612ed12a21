/** Follows the peer's inventory: loads the size and health of every pin once, and then only the changes. */
import type { Inventory } from '../../../src/api/client.ts'
import { inventoryOf, type InventoryWatch } from '../session/inventory.ts'
import type { Session } from '../session/session.ts'
import type { CheckedFile } from './account-rows.ts'
import type { Health } from './health.ts'
import { Pacer } from './pacer.ts'

export class InventoryFeed {
  /** Sizes in bytes. */
  readonly sizes = new Map<string, number>()
  readonly folders = new Set<string>()
  /** The pins that are known not to be folders. */
  readonly nonFolders = new Set<string>()
  readonly health = new Map<string, Health>()
  /**
   * The published names for which some version is less healthy than the current version. Each name is stored as the CID
   * of its current version. For such a CID, `health` describes the less healthy version, not the current one.
   */
  readonly degraded = new Set<string>()
  readonly watch: InventoryWatch
  readonly #session: Session
  readonly #onChange: () => void
  readonly #unsubscribe: () => void
  #loaded: Pick<Inventory, 'source' | 'version'> | undefined
  #loading: AbortController | undefined
  #hasFailed = false
  #wasUnavailable = false
  #isFollowing = false

  constructor (session: Session, onChange: () => void) {
    this.#session = session
    this.#onChange = onChange
    this.watch = inventoryOf(session)
    this.#unsubscribe = this.watch.onChange(this.#update)
  }

  /** Starts or stops loading the entries of all pins. While that is off, entries come only from `setChecked`. */
  follow (isFollowing: boolean): void {
    if (isFollowing === this.#isFollowing) return
    this.#isFollowing = isFollowing
    if (isFollowing) queueMicrotask(this.#update)
    else this.interrupted()
  }

  /** Stores the result of a check. The health of a CID without an entry becomes unknown. */
  setChecked (cids: readonly string[], files: readonly CheckedFile[], minimumOf: (cid: string) => number): void {
    for (const cid of cids) this.health.set(cid, { state: 'unknown', copies: 0, minimum: minimumOf(cid), missing: {} })
    for (const file of files) this.#record(file, file)
  }

  /** True if the peer has no inventory, or the last request for it failed. `health` is then outdated. */
  get isUnavailable (): boolean {
    const { kind } = this.watch.state
    return this.#isFollowing && (this.#hasFailed || kind === 'failed' || kind === 'unsupported')
  }

  /** True until the first listing is complete or has failed. */
  get isLoading (): boolean {
    return this.#isFollowing && this.#loaded === undefined && !this.isUnavailable
  }

  /**
   * Returns the health of this exact pin. Returns undefined if the inventory has no current entry for it, or if the entry
   * describes another version of the same name (see `degraded`).
   */
  healthOfPin (cid: string): Health | undefined {
    return !this.#isFollowing || this.isUnavailable || this.degraded.has(cid) ? undefined : this.health.get(cid)
  }

  /** Aborts a pending request, which may never be answered after an interruption. */
  interrupted (): void {
    this.#loading?.abort()
  }

  stop (): void {
    this.#unsubscribe()
    this.interrupted()
  }

  /** After a failure, the next update of the summary tries again. */
  readonly #update = (): void => {
    const { state } = this.watch
    if (!this.#isFollowing) return this.#onChange()
    if (state.kind !== 'loaded') return this.#report(false)
    const { source, version } = state.inventory
    const known = this.#loaded?.source === source && this.#loaded.version <= version ? this.#loaded.version : 0
    if (this.#loading !== undefined) return
    if (known === version && !this.#hasFailed) return this.#report(false)
    const { signal } = this.#loading = new AbortController()
    this.#load(known, signal).then(() => {
      this.#loaded = { source, version }
      this.#hasFailed = false
      this.#loading = undefined
      this.#report(true)
      this.#update()
    }, () => {
      this.#hasFailed ||= !signal.aborted
      this.#loading = undefined
      this.#report(false)
    })
  }

  #report (hasNewEntries: boolean): void {
    const hasChanged = hasNewEntries || this.#wasUnavailable !== this.isUnavailable
    this.#wasUnavailable = this.isUnavailable
    if (hasChanged) this.#onChange()
  }

  async #load (since: number, signal: AbortSignal): Promise<void> {
    const pacer = new Pacer()
    // Most pins have the same health, so they share one object.
    const shared = new Map<string, Health>()
    for await (const file of this.#session.client.inventoryFiles(since, { signal })) {
      const { state, copies, minimum, missing, waiting } = file
      const key = `${state} ${copies} ${minimum} ${waiting === true} ${Object.entries(missing).join()}`
      const health = shared.get(key) ?? { state, copies, minimum, missing, ...waiting === true && { waiting } }
      shared.set(key, health)
      this.#record(file, health)
      if (pacer.isDue()) await pacer.pause()
    }
  }

  #record ({ cid, kind, size, named }: CheckedFile, health: Health): void {
    this.health.set(cid, health)
    if ((named?.degraded ?? 0) > 0) this.degraded.add(cid)
    else this.degraded.delete(cid)
    if (size !== null) this.sizes.set(cid, size)
    if (kind === 'folder') this.folders.add(cid)
    else if (kind !== null) this.nonFolders.add(cid)
  }
}
