/**
 * Records that kubo may have unsynced blocks. A power failure can empty the blocks of an upload or of a download that
 * no pin has yet. kubo later uses them for any pin that links to them, so a list of roots cannot cover them. After an
 * interruption, the whole repository is therefore in doubt, until it has been scanned or collected.
 *
 * /open-writes  empty; kubo is writing blocks, or has done so in the last minutes
 * /in-doubt     empty; kubo or this server has stopped at such a time
 */
import { Mutex } from '../../../../base/async/mutex.ts'
import { type Clock, errorText, type Logger, monotonicTime } from '../../../../base/component.ts'
import type { Store, StoreOperation } from '../../../../base/store/store.ts'
import { syncPeriod } from './recent-pins.ts'

export interface OpenWritesComponents {
  readonly store: Store
  readonly clock: Clock
  readonly log: Logger
  /** Returns true only if kubo is known to sync each block. */
  readonly isSynced: () => boolean
}

/** Ends a write. `hasUnknownRoot` is true if it was an upload whose root is not among the recent pins. */
export type EndWrite = (hasUnknownRoot?: boolean) => void

const openKey = '/open-writes'
const doubtKey = '/in-doubt'

const operationOf = (key: string, isSet: boolean): StoreOperation =>
  isSet ? { type: 'put', key, value: new Uint8Array(0) } : { type: 'del', key }

export class OpenWrites {
  readonly #components: OpenWritesComponents
  readonly #saving = new Mutex()
  readonly #open = new Set<EndWrite>()
  #mayBeUnsynced = false
  #isInDoubt = false
  /** The two flags as the store has them. Undefined after a failed write. */
  #saved: readonly [mayBeUnsynced: boolean, isInDoubt: boolean] | undefined = [false, false]
  #endedAt = -Infinity
  #unknownRootAt = -Infinity
  #interruptions = 0

  constructor (components: OpenWritesComponents) {
    this.#components = components
  }

  /** True if the repository may have corrupt blocks that belong to no known root. */
  get isInDoubt (): boolean {
    return this.#isInDoubt
  }

  async load (): Promise<void> {
    const { store, clock } = this.#components
    this.#mayBeUnsynced = await store.get(openKey) !== undefined
    const wasInDoubt = await store.get(doubtKey) !== undefined
    this.#saved = [this.#mayBeUnsynced, wasInDoubt]
    this.#endedAt = monotonicTime(clock)
    if (this.#mayBeUnsynced || wasInDoubt) this.#doubt()
  }

  /** Resolves when kubo may write. Only the first write after a pause waits for the disk. */
  async begin (): Promise<EndWrite> {
    const { clock, isSynced } = this.#components
    if (isSynced()) return () => {}
    const end: EndWrite = (hasUnknownRoot = false) => {
      if (!this.#open.delete(end)) return
      this.#endedAt = monotonicTime(clock)
      if (hasUnknownRoot) this.#unknownRootAt = this.#endedAt
    }
    this.#open.add(end)
    this.#mayBeUnsynced = true
    await this.#save().catch((cause: unknown) => {
      end()
      throw new Error(`failed to record a write to kubo in the folder of this server: ${errorText(cause)}`, { cause })
    })
    return end
  }

  async during<T> (write: () => Promise<T>): Promise<T> {
    const end = await this.begin()
    return await write().finally(end)
  }

  /** Like `begin`, for a read for which kubo may download blocks. Never rejects: reads must work on a full disk. */
  async beginRead (): Promise<EndWrite> {
    return await this.begin().catch(() => () => {})
  }

  /** Notes that kubo has not responded. The stored record of the writes stays until the doubt is stored too. */
  interrupted (): void {
    if (this.#mayBeUnsynced) this.#doubt()
  }

  /**
   * Call this before work that finds or deletes every corrupt block. The returned function ends the doubt, unless kubo
   * was interrupted again in the meantime.
   */
  beginClearing (): () => Promise<void> {
    const interruptions = this.#interruptions
    return async () => {
      if (!this.#isInDoubt || interruptions !== this.#interruptions) return
      this.#isInDoubt = false
      this.#components.log.info("kubo's repository has been checked, so new pins are no longer hashed")
      await this.#trySave()
    }
  }

  /** Removes the record once the last write has reached the disk. Call this only while kubo responds. */
  async expire (): Promise<void> {
    await this.#keepSince(this.#endedAt)
  }

  /** Removes the record at a clean stop, unless there are blocks that the recent pins do not cover. */
  async stop (): Promise<void> {
    await this.#keepSince(this.#unknownRootAt)
  }

  async #keepSince (time: number): Promise<void> {
    this.#mayBeUnsynced &&= this.#open.size > 0 || monotonicTime(this.#components.clock) - time < syncPeriod
    await this.#trySave()
  }

  #doubt (): void {
    this.#interruptions++
    if (this.#isInDoubt) return
    this.#isInDoubt = true
    this.#components.log.warn(
      'kubo or this server has stopped while kubo had unsynced blocks, so each new pin is hashed before it counts. To end that, run "pinswarm ipfs verify --full" or "pinswarm ipfs gc --local"'
    )
  }

  /** After a failure, the stored state is the more cautious one, and `expire` tries again. */
  async #trySave (): Promise<void> {
    await this.#save().catch((error: unknown) => {
      this.#components.log.debug('failed to update the record of the writes to kubo: %s', errorText(error))
    })
  }

  async #save (): Promise<void> {
    await this.#saving.run(async () => {
      const [mayBeUnsynced, isInDoubt] = [this.#mayBeUnsynced, this.#isInDoubt]
      if (this.#saved?.[0] === mayBeUnsynced && this.#saved[1] === isInDoubt) return
      this.#saved = undefined
      const operations = [operationOf(openKey, mayBeUnsynced), operationOf(doubtKey, isInDoubt)]
      await this.#components.store.batch(operations, { sync: true })
      this.#saved = [mayBeUnsynced, isInDoubt]
    })
  }
}
