/**
 * Tracks gaps in the history of the pinset: changes that no peer can supply, because their author failed before any
 * peer had fetched them. An operator can give up such changes, which means that the server stops waiting for them.
 * Other servers learn of that decision through the RPC method `Replication.Gaps`.
 */
import { type AbortOptions, errorText, monotonicTime } from '../../../base/component.ts'
import { shortList } from '../../../base/format-list.ts'
import { prefixRange, type Store } from '../../../base/store/store.ts'
import type { PeerContext } from '../../../cluster/components.ts'
import type { Timing } from '../../../cluster/holders/timing.ts'
import { onlinePeers, profileOf } from '../../../cluster/members/peer-profile.ts'
import { maxGaps } from '../../../network/rpc/method-schemas.ts'
import { timedCall } from '../../../network/rpc/timed-call.ts'

interface Components
  extends Pick<PeerContext, 'self' | 'consensus' | 'freshness' | 'monitor' | 'rpc' | 'clock' | 'log'>
{
  readonly store?: Store | undefined
}

const prefix = '/given-up/'
/** The number of servers that are asked in one round. */
const maxAsked = 4
/** The time in ms after which a server continues its work without a missing change. */
const gapTime = 60_000

export class HistoryGaps {
  readonly #components: Components
  readonly #timing: Timing
  /** The monotonic time since which each block has been missing. */
  #since = new Map<string, number>()
  readonly #givenUp = new Set<string>()
  #askedAt = -Infinity
  #round = 0

  constructor (components: Components, timing: Timing) {
    this.#components = components
    this.#timing = timing
    components.freshness.watchGaps(() => this.#missingFor(Math.min(gapTime, timing.grace)).length > 0)
  }

  /** The number of changes that have been missing for at least the grace period. */
  get overdue (): number {
    return this.#missingFor(this.#timing.grace).length
  }

  /** The IDs of the blocks that were given up, the latest last. */
  get givenUp (): readonly string[] {
    return [...this.#givenUp].slice(-maxGaps)
  }

  async load (): Promise<void> {
    for await (const keys of this.#components.store?.keys(prefixRange(prefix)) ?? []) {
      this.#apply(keys.map((key) => key.slice(prefix.length)))
    }
  }

  /**
   * Updates the list of missing blocks. If a block has been missing for too long and another server has given it up,
   * this peer gives it up too. Must be called periodically.
   */
  async update (options: AbortOptions): Promise<void> {
    const { consensus, clock } = this.#components
    const now = monotonicTime(clock)
    this.#since = new Map(consensus.gaps?.missing(maxGaps).map((id) => [id, this.#since.get(id) ?? now]))
    if (this.#stalled().length === 0 || now - this.#askedAt < this.#timing.scan / 5) return
    this.#askedAt = now
    const known = await this.#ask(options)
    await this.#save(this.#stalled().filter((id) => known.has(id)))
  }

  /** Gives up the changes that this peer cannot get. Returns a lower bound for their number. */
  async giveUp (): Promise<number> {
    const ids = this.#stalled()
    // Only the newest missing block of each chain is known by its ID. The height of the DAG shows that more lie below.
    const { known, synced } = this.#components.consensus.progress()
    await this.#save(ids)
    return ids.length === 0 ? 0 : Math.max(ids.length, known - synced)
  }

  /** Returns the blocks that have been missing for too long to be merely in transit. */
  #stalled (): readonly string[] {
    return this.#missingFor(this.#timing.scan / 10)
  }

  #missingFor (time: number): readonly string[] {
    const { consensus, clock } = this.#components
    if (this.#since.size === 0) return []
    const now = monotonicTime(clock)
    return consensus.gaps?.missing(maxGaps).filter((id) => now - (this.#since.get(id) ?? now) >= time) ?? []
  }

  /**
   * Returns the IDs of the blocks that a few trusted servers have given up. Each round queries the next few servers.
   */
  async #ask (options: AbortOptions): Promise<ReadonlySet<string>> {
    const { self, monitor, consensus: { trust }, log } = this.#components
    const servers = onlinePeers(monitor)
      .filter((peer) => !peer.equals(self) && trust.isTrusted(peer) && profileOf(monitor, peer).verifies)
    const first = this.#round++ * maxAsked % Math.max(1, servers.length)
    const asked = [...servers.slice(first), ...servers.slice(0, first)].slice(0, maxAsked)
    const lists = await Promise.all(
      asked.map(async (peer) =>
        await timedCall(this.#components, peer, 'Replication.Gaps', {}, options).catch((error: unknown) => {
          log.debug('failed to ask %s for the changes that it has given up: %s', peer, errorText(error))
          return []
        })
      )
    )
    return new Set(lists.flat())
  }

  async #save (ids: readonly string[]): Promise<void> {
    if (ids.length === 0) return
    const { store, log } = this.#components
    await store?.batch(ids.map((id) => ({ type: 'put', key: prefix + id, value: new Uint8Array(0) })), { sync: true })
    this.#apply(ids)
    log.warn('gave up missing changes of the pinset, with all earlier ones that no peer has:', shortList(ids))
  }

  #apply (ids: readonly string[]): void {
    for (const id of ids) this.#givenUp.add(id)
    this.#components.consensus.gaps?.giveUp(ids)
  }
}
