/**
 * A journal that keeps pending unpins across restarts. It differs from `RemovalLog` in two ways:
 *
 * - An entry is written in the same batch as the pinset change, so a crash cannot separate the two.
 * - An entry is deleted as soon as the unpin is done, or when the pinset is reset or rebuilt, so it never applies to a
 *   later pin of the CID.
 *
 * The entries are stored as:
 *
 * <ns>/x/u/<sequence number><key>  the record for the removal log; empty if the pin moved to other peers
 * <ns>/x/u<key>                    empty; a removal recorded by a tab of release 0.4.0
 */
import type { CID } from 'multiformats/cid'
import { forEachConcurrently } from '../../base/async/concurrently.ts'
import { TaskGroup } from '../../base/async/task-group.ts'
import { Wakeable } from '../../base/async/wakeable-sleep.ts'
import type { AbortOptions, Startable } from '../../base/component.ts'
import { errorText, timeSince } from '../../base/component.ts'
import type { StoreOperation } from '../../base/store/store.ts'
import { prefixRange } from '../../base/store/store.ts'
import type { PeerContext } from '../../cluster/components.ts'
import type { RemovedPin } from '../../model/pin/editing.ts'
import { keyToCid } from '../../model/pin/keys.ts'
import type { Pin } from '../../model/pin/pin.ts'
import { isAllocatedTo, pinWith } from '../../model/pin/pin.ts'
import type { HeldPinset } from '../../pinset/reader/held-pinset.ts'
import { keyOfEntry } from '../../pinset/reader/pin-view.ts'
import type { ItemChange } from '../../pinset/records/effects.ts'
import type { Records } from '../../pinset/records/records.ts'
import { trackAgain } from './local-unpin.ts'
import { decodeRemoval, encodeRemoval, type RemovalLog } from './removal-log.ts'

export interface UnpinJournalComponents extends PeerContext {
  /** The log of removed pins. Removals that it missed in a crash are added from the journal. Undefined in a tab. */
  readonly removals?: RemovalLog | undefined
}

interface Components extends UnpinJournalComponents {
  readonly pinset: HeldPinset
  readonly records: Records
}

interface Entry {
  readonly name: string
  readonly cid: CID
  /** The removed pin and the time of its removal. Undefined if the pin only moved to other peers. */
  readonly removed: RemovedPin | undefined
}

type State = 'done' | 'queued' | 'failed' | 'moving'

/** The initial delay in ms between sweeps, which delete the entries of finished unpins. It doubles while idle. */
const firstDelay = 100
const longestDelay = 720_000
/** The longest delay in ms between sweeps while the tracker has queued unpins. */
const busyDelay = 1000
const concurrency = 32
const batchSize = 250

/**
 * Creates the journal. Call this before the consensus starts, and start the returned service afterwards. With a custom
 * consensus, the service does nothing, because the journal cannot add entries to that pinset's write batches.
 */
export function unpinJournal (components: UnpinJournalComponents): Startable {
  const pinset = components.consensus.replay?.pinset
  const journal = pinset && new UnpinJournal({ ...components, pinset, records: pinset.stored.records })
  const tasks = new TaskGroup(components, 'warn')
  return {
    start: async () => tasks.spawn('resuming unpins', async (abort) => await journal?.run(abort)),
    stop: async () => await tasks.stop()
  }
}

class UnpinJournal {
  readonly #components: Components
  readonly #prefix: string
  readonly #sleeper: Wakeable
  #sequence = 0
  #delay = firstDelay
  #isReplayed = false
  /** Sweeps continue after this key. Entries before it are checked again every `pinRecoverInterval`. */
  #cursor: string

  constructor (components: Components) {
    this.#components = components
    this.#cursor = this.#prefix = `${components.records.layout.unpins}/`
    this.#sleeper = new Wakeable(components.clock)
    components.pinset.journal = (changes, batch) => {
      for (const change of changes) this.#record(change, batch)
    }
  }

  /** Queues the unpins of the previous run, and then deletes the entries of finished unpins until the signal aborts. */
  async run ({ signal }: { readonly signal: AbortSignal }): Promise<void> {
    const { consensus, clock, options, log } = this.#components
    await consensus.ready({ signal })
    for (let retriedAt = clock.now(); !signal.aborted;) {
      this.#delay = Math.min(2 * this.#delay, longestDelay)
      const isRetry = timeSince(clock, retriedAt) >= options.pinRecoverInterval
      if (isRetry) [this.#cursor, retriedAt] = [this.#prefix, clock.now()]
      try {
        if (!this.#isReplayed) await this.#replay({ signal })
        await this.#sweep(isRetry, { signal })
      } catch (error) {
        signal.throwIfAborted()
        log.warn('failed to check the pending unpins:', errorText(error))
      }
      await this.#sleeper.sleep(this.#delay, signal)
    }
  }

  #record ({ key, item, removed, replaced }: ItemChange<Pin>, batch: StoreOperation[]): void {
    const { self, clock, connector, removals } = this.#components
    const before = removed ?? replaced
    if (before === undefined) return
    // Entries also serve to repair the removal log after a crash. A peer without that log needs an entry only if it may
    // store the content.
    if (removals === undefined && !connector.mayHold(before.cid)) return
    if (item !== undefined && (!isAllocatedTo(before, self) || isAllocatedTo(item, self))) return
    const removedAt = Math.floor(clock.now())
    this.#sequence = Math.max(this.#sequence + 1, removedAt * 1000)
    const name = this.#prefix + String(this.#sequence).padStart(17, '0') + key
    const value = item === undefined ? encodeRemoval({ pin: before, removedAt }) : new Uint8Array(0)
    batch.push({ type: 'put', key: name, value })
    // Rewind the cursor if the new entry sorts before it, which happens if the clock was set back since the last run.
    if (name <= this.#cursor) this.#cursor = this.#prefix
    if (this.#delay > 2 * firstDelay) this.#sleeper.wake()
    this.#delay = firstDelay / 2
  }

  async *#entries ({ signal }: AbortOptions): AsyncGenerator<readonly Entry[]> {
    const range = { gt: this.#cursor, lt: prefixRange(this.#prefix).lt, signal }
    for await (const chunk of this.#components.records.store.entries(range)) {
      for (let at = 0; at < chunk.length; at += batchSize) {
        signal?.throwIfAborted()
        yield chunk.slice(at, at + batchSize).map(([name, value]) => {
          const key = keyOfEntry(name)
          const cid = keyToCid(key)
          const isOfOldTab = name === this.#prefix + key.slice(1)
          return { name, cid, removed: isOfOldTab ? { pin: pinWith(cid), removedAt: 0 } : decodeRemoval(key, value) }
        })
      }
    }
  }

  /** Passes all entries to the tracker again, oldest first, and adds any missing removals to the removal log. */
  async #replay (abort: AbortOptions): Promise<void> {
    const { removals } = this.#components
    for await (const entries of this.#entries(abort)) {
      if (removals !== undefined) await completeLog(removals, entries, abort)
      await this.#queue(entries, abort)
    }
    this.#isReplayed = true
  }

  async #queue (entries: readonly Entry[], abort: AbortOptions): Promise<void> {
    const { consensus: { log: { pinset } }, tracker } = this.#components
    const isPinned = await Promise.all(entries.map(async ({ cid }) => await pinset.has(cid, abort)))
    for (const [at, { cid, removed }] of entries.entries()) {
      if (removed !== undefined && isPinned[at] === false) tracker.untrack(cid)
    }
    await forEachConcurrently(entries, concurrency, async ({ cid }) => await trackAgain(this.#components, cid))
  }

  /**
   * Deletes the entries of finished unpins. Stops at the first unpin that is still queued, because the tracker
   * processes unpins in the same order.
   */
  async #sweep (isRetry: boolean, abort: AbortOptions): Promise<void> {
    const { records, removals, connector } = this.#components
    for await (const entries of this.#entries(abort)) {
      const states = new Map<Entry, State>()
      await forEachConcurrently(entries, concurrency, async (entry) => {
        states.set(entry, await this.#stateOf(entry, abort))
      })
      const { done, failed, queued } = Object.groupBy(entries, (entry) => states.get(entry) ?? 'queued')
      if (done !== undefined) {
        await removals?.flush()
        await connector.syncUnpins()
        await records.store.batch(done.map(({ name }) => ({ type: 'del', key: name })))
      }
      if (isRetry && failed !== undefined) await this.#queue(failed, abort)
      this.#delay = Math.min(this.#delay, done === undefined ? busyDelay : firstDelay)
      if (queued !== undefined) return
      // Do not advance the cursor during a retry, so that the next sweep sees the results of the requeued unpins.
      if (!isRetry) this.#cursor = entries.at(-1)?.name ?? this.#cursor
    }
  }

  async #stateOf ({ cid, removed }: Entry, abort: AbortOptions): Promise<State> {
    const { self, consensus, connector, tracker } = this.#components
    if (removed !== undefined) {
      const { status, errorCode } = await tracker.status(cid, abort)
      if (status === 'unpinned' || errorCode === 'unpin_disabled') return 'done'
      if (status === 'unpin_error') return 'failed'
      if (status === 'unpin_queued' || status === 'unpinning') return 'queued'
    }
    // Either the pin moved to other peers, or the CID was pinned again. If the CID has left the pinset since then, that
    // removal has its own entry, so this entry is done.
    const pin = await consensus.log.pinset.get(cid, abort)
    if (pin === undefined || pin.type === 'meta-pin' || isAllocatedTo(pin, self)) return 'done'
    // The pin moved to other peers. The tracker retries the unpin until the new holders have the content.
    return await connector.pinStatus(pin, abort).catch(() => undefined) === 'unpinned' ? 'done' : 'moving'
  }
}

/** Adds the removals that are missing from the log because of a crash. */
async function completeLog (removals: RemovalLog, entries: readonly Entry[], abort: AbortOptions): Promise<void> {
  await removals.flush()
  const known = await Promise.all(entries.map(async ({ cid }) => await removals.get(cid, abort)))
  for (const [at, { removed }] of entries.entries()) {
    if (removed && removed.removedAt > (known[at]?.removedAt ?? -1)) removals.add(removed.pin, removed.removedAt)
  }
}
