/**
 * Finds pins whose content has disappeared. Browsers evict data and users clear it, so a pin record proves only that
 * the content was once stored.
 *
 * The search first checks that every root exists. It then slowly reads back whole pins, resuming where the previous run
 * stopped. A pin with a missing block is marked as incomplete, so that its status is accurate and `onLost` can pin it
 * again.
 */
import type { CID } from 'multiformats/cid'
import type { Clock, ComponentLogger, Logger, Startable } from '../../component.ts'
import { errorText, systemClock, timeSince } from '../../component.ts'
import type { Store } from '../../store/store.ts'
import { inlineBlock } from '../block.ts'
import { checkDag } from '../dag/check-dag.ts'
import { BlockNotFoundError } from '../errors.ts'
import type { BlockStorage } from './block-storage.ts'
import type { PinRecord } from './pin-records.ts'
import { PinRecords } from './pin-records.ts'

export interface LostPinSearchComponents {
  readonly storage: Pick<BlockStorage, 'get' | 'has'>
  /** The database of the embedded IPFS node. The search for lost pins also saves its progress there. */
  readonly store: Store
  /** Called for a pin that lacks a block, after it has been marked as incomplete. */
  readonly onLost: (cid: CID) => Promise<unknown>
  /**
   * Returns false if the CID is no longer in the cluster's pinset. The local pin record of that CID is then deleted.
   * @default all pins are kept
   */
  readonly isWanted?: ((cid: CID) => Promise<boolean>) | undefined
  readonly logger: ComponentLogger
  readonly clock?: Clock | undefined
}

export interface LostPinSearchOptions {
  /** Read rate in bytes per second. @default 20 MiB */
  readonly rate?: number | undefined
  /**
   * Delay in ms between the two phases of the search: checking the root blocks, and reading all blocks of each pin.
   * @default 30_000
   */
  readonly delay?: number | undefined
}

export interface LostPinSearch extends Startable {
  /** Resolves with the number of lost pins when the search has finished or been stopped. */
  readonly done: () => Promise<number>
}

/**
 * Creates a background search for pins with missing blocks. Call `start` only after everything that the callbacks in
 * `components` depend on is running.
 */
export const lostPinSearch = (components: LostPinSearchComponents, options: LostPinSearchOptions = {}): LostPinSearch =>
  new Search(components, options)

/**
 * Store key under which the search saves the last pin that it verified. Do not rename it, because existing stores use
 * it.
 */
const cursorKey = 'audit/after'
/** Number of roots checked concurrently, and number of blocks of one pin read concurrently. */
const rootBatchSize = 64
const readConcurrency = 4

class Search implements LostPinSearch {
  readonly #components: LostPinSearchComponents
  readonly #records: PinRecords
  readonly #clock: Clock
  readonly #log: Logger
  readonly #options: Required<{ readonly [Key in keyof LostPinSearchOptions]: number }>
  readonly #abort = new AbortController()
  #running: Promise<void> = Promise.resolve()
  #lost = 0

  constructor (components: LostPinSearchComponents, { rate = 20 * 1024 * 1024, delay = 30_000 }: LostPinSearchOptions) {
    this.#components = components
    this.#records = new PinRecords(components.store)
    this.#clock = components.clock ?? systemClock
    this.#log = components.logger.forComponent('lost-pins')
    this.#options = { rate, delay }
  }

  async start (): Promise<void> {
    this.#running = this.#run(this.#abort.signal)
  }

  async stop (): Promise<void> {
    this.#abort.abort(new Error('the pin check was stopped'))
    await this.#running
  }

  async done (): Promise<number> {
    await this.#running
    return this.#lost
  }

  /** Runs the search. Never rejects. */
  async #run (signal: AbortSignal): Promise<void> {
    try {
      const roots = await this.#checkRoots(signal)
      await this.#clock.sleep(this.#options.delay, { signal })
      const whole = await this.#readBack(signal)
      this.#log.info(
        'pin check finished: %d roots found, %d pins fully verified, %d incomplete',
        roots,
        whole,
        this.#lost
      )
    } catch (error) {
      if (!signal.aborted) this.#log.warn('failed to check the stored pins: %s', errorText(error))
    }
  }

  /** Checks that each pin's root block is stored. Returns the number of roots found. */
  async #checkRoots (signal: AbortSignal): Promise<number> {
    let found = 0
    const check = async (batch: readonly PinRecord[]): Promise<void> => {
      const present = await Promise.all(
        batch.map(async ({ cid }) =>
          await this.#isWanted(cid)
          && (inlineBlock(cid) !== undefined || await this.#components.storage.has(cid)
            || !await this.#markLost(cid, cid))
        )
      )
      found += present.filter((one) => one).length
    }
    let batch: PinRecord[] = []
    for await (const record of this.#records.all({ signal })) {
      batch.push(record)
      if (batch.length < rootBatchSize) continue
      await check(batch)
      batch = []
      signal.throwIfAborted()
    }
    await check(batch)
    return found
  }

  async #isWanted (cid: CID): Promise<boolean> {
    if (await this.#components.isWanted?.(cid) !== false) return true
    this.#log.info('unpinning %s, which is no longer in the pinset', cid)
    await this.#records.delete(cid)
    return false
  }

  /** Reads all blocks of each pin, at the configured rate, to verify them. Returns the number of complete pins. */
  async #readBack (signal: AbortSignal): Promise<number> {
    const { store, storage } = this.#components
    const cursor = await store.get(cursorKey, { signal })
    let whole = 0
    for await (const record of this.#records.all({
      signal,
      after: cursor === undefined ? undefined : new TextDecoder().decode(cursor)
    })) {
      if (record.isIncomplete) continue
      const startedAt = this.#clock.now()
      let bytes = 0
      const damage = await checkDag(
        record,
        { get: async (cid) => await storage.get(cid) },
        { signal, concurrency: readConcurrency, onBlock: (_, block) => void (bytes += block.length) }
      )
      if (damage === undefined || !await this.#markLost(record.cid, damage.block)) whole++
      await store.batch([{ type: 'put', key: cursorKey, value: new TextEncoder().encode(record.cid.toString()) }], {
        signal
      })
      const delay = bytes * 1000 / this.#options.rate - timeSince(this.#clock, startedAt)
      if (delay > 0) await this.#clock.sleep(delay, { signal })
    }
    await store.batch([{ type: 'del', key: cursorKey }], { signal })
    return whole
  }

  /**
   * Marks the pin as incomplete. Does nothing and returns false if the pin has since been removed or the missing block
   * has since been fetched.
   */
  async #markLost (cid: CID, missing: CID): Promise<boolean> {
    if ((await this.#records.get(cid)).maxDepth === undefined || await this.#components.storage.has(missing)) {
      return false
    }
    this.#log.warn('pin %s is incomplete: block %s is missing', cid, missing)
    await this.#records.markIncomplete(cid, new BlockNotFoundError(missing).message)
    this.#lost++
    await this.#components.onLost(cid).catch((error: unknown) => {
      this.#log.warn('failed to recover %s: %s', cid, errorText(error))
    })
    return true
  }
}
