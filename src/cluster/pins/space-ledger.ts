/**
 * Tells the allocator of a server which peers can fit a pin. The `freespace` metric alone is not enough: it omits the
 * content that is on its way to a peer, and the space that a removal has just freed.
 */
import type { PeerId } from '@libp2p/interface'
import { within } from '../../base/async/signals.ts'
import { shuffled } from '../../base/collections/shuffle.ts'
import { errorText, monotonicTime } from '../../base/component.ts'
import type { ChoosePeers } from '../../content/adder/components.ts'
import { dagSize } from '../../content/ipfs/dag/dag-size.ts'
import { freeSpaceOf } from '../../content/ipfs/disk-space.ts'
import type { RepoStat } from '../../model/blocks/connector.ts'
import { fit } from '../../model/pin/fit.ts'
import { isAllocatedTo, isEverywhere, type Pin, type PinOptions } from '../../model/pin/pin.ts'
import type { PeerContext } from '../components.ts'
import { isOnline } from '../members/peer-profile.ts'
import type { PinAllocation } from './allocation.ts'
import { exclusionOf } from './candidates.ts'

interface Reservation {
  readonly size: number
  /** The free space of the peer when the reservation was made. */
  readonly free: number
  readonly transfer: { readonly endsAt: number }
}

/**
 * How long a reservation is kept after its transfer ends, in ms. The delay gives the `freespace` metric time to reflect
 * the new content.
 */
const metricDelay = 30_000
/**
 * These two values estimate the end of a transfer that cannot be observed. `assumedSpeed` is in bytes per ms, and
 * `longestTransfer` caps the estimated duration, in ms.
 */
const assumedSpeed = 10_000
const longestTransfer = 3_600_000
const sweepInterval = 1000
/** Timeout in ms for reading a root block or the free space of a peer. Allocation continues without the result. */
const lookupTimeout = 2000
/** The number of peers that one allocation asks for their free space. */
const maxRequests = 16

export class SpaceLedger {
  readonly #context: PeerContext
  /** The reservations of each peer, oldest first, with the sum of their sizes. */
  readonly #reserved = new Map<string, { bytes: number, readonly list: Reservation[] }>()
  #sweptAt = -Infinity

  constructor (context: PeerContext) {
    this.#context = context
  }

  /**
   * Adds the online holders of `existing` to the allocations of an upload, up to the maximum replication factor. The
   * upload may have skipped these holders as full, although they are full because they already store this content.
   */
  withHolders (pin: Pin, existing: Pin | undefined, allocation: Pick<PinAllocation, 'isEligible'>): readonly PeerId[] {
    const skipped = existing?.allocations.filter((peer) =>
      !isAllocatedTo(pin, peer) && allocation.isEligible(peer)
      && isOnline(this.#context.monitor, peer)
    ) ?? []
    return [...pin.allocations, ...skipped].slice(0, Math.max(pin.replicationFactorMax, pin.allocations.length))
  }

  /**
   * Calls `reserve` with the size of the pin, if its root block is in the embedded store. Does nothing with kubo, where
   * reading the root block would cost one request per pin.
   */
  async reserveForPin (pin: Pin, choose: ChoosePeers): Promise<readonly PeerId[] | undefined> {
    const { connector, clock } = this.#context
    if (isEverywhere(pin) || pin.maxDepth >= 0 || !connector.properties.hasCheapReads) return undefined
    const root = await within(
      clock,
      lookupTimeout,
      {},
      async (limited) => await connector.blockGetLocal(pin.cid, limited)
    )
      .catch(() => undefined)
    const size = root && dagSize(pin.cid, root)
    return size === undefined ? undefined : await this.reserve(pin, size, choose)
  }

  /**
   * Calls `choose`, and reserves `size` bytes on the peers that it returns. The caller signals the end of the transfer
   * by aborting `upload`.
   */
  async reserve (
    pin: PinOptions,
    size: number,
    choose: ChoosePeers,
    upload?: AbortSignal
  ): Promise<readonly PeerId[]> {
    const { monitor, clock } = this.#context
    const stats = await this.#statsOfShortPeers(pin, size)
    const free = new Map(monitor.latestValid('freespace').map(({ peer, weight }) => [peer.toString(), Number(weight)]))
    for (const [id, stat] of stats) free.set(id, Number(freeSpaceOf(stat)))
    const now = monotonicTime(clock)
    this.#sweep(now)
    const transfer = { endsAt: now + Math.min(longestTransfer, size / assumedSpeed) }
    const holders = new Set<string>()
    const reserveOn = (peers: readonly PeerId[]): void => {
      for (const id of peers.map(String).filter((each) => !holders.has(each))) {
        const entry = this.#reserved.get(id) ?? { bytes: 0, list: [] }
        entry.bytes += size
        entry.list.push({ size, free: free.get(id) ?? 0, transfer })
        this.#reserved.set(id, entry)
        holders.add(id)
      }
    }
    const choice = choose((peer) => {
      const id = peer.toString()
      const left = free.get(id) ?? Infinity
      if (left < size) return (stats.get(id)?.storageMax ?? Infinity) < size ? fit.tooSmall : fit.short
      const { bytes = 0, list = [] } = this.#reserved.get(id) ?? {}
      // Subtract the reservations from the free space that the peer had before the transfers began. Its current free
      // space already excludes the bytes that have arrived, so these would be subtracted twice.
      return Math.max(left, list[0]?.free ?? 0) - bytes < (holders.has(id) ? 0 : size) ? fit.reserved : fit.free
    }, reserveOn)
    // Use `await` only if `choose` returned a promise. An `await` lets other code run, which could allocate a
    // concurrent upload before this reservation is made.
    const chosen = choice instanceof Promise ? await choice : choice
    if (upload?.aborted === false) transfer.endsAt = Infinity
    upload?.addEventListener('abort', () => transfer.endsAt = monotonicTime(clock), { once: true })
    reserveOn(chosen)
    return chosen
  }

  /**
   * If the metrics show too few peers with enough space, queries the current free space of the peers that seem full.
   */
  async #statsOfShortPeers (pin: PinOptions, size: number): Promise<ReadonlyMap<string, RepoStat>> {
    const { monitor, rpc, clock, log, random, options } = this.#context
    const stats = new Map<string, RepoStat>()
    const metrics = monitor.latestValid('freespace').filter(({ peer }) =>
      exclusionOf(this.#context, peer) === undefined
    )
    const short = metrics.filter(({ weight }) => weight < size)
    const max = pin.replicationFactorMax || options.replicationFactorMax
    if (metrics.length - short.length >= (max < 0 ? 2 : max)) return stats
    // Skip peers with a storage budget, because only the `freespace` metric reflects the budget.
    const asked = shuffled(short.filter(({ peer }) => monitor.latestPing(peer)?.partial !== true), random)
    await Promise.all(
      asked.slice(0, maxRequests).map(async ({ peer }) => {
        await within(clock, lookupTimeout, {}, async (limited) => {
          stats.set(peer.toString(), await rpc.call(peer, 'IPFSConnector.RepoStat', {}, limited))
        }).catch((error: unknown) => log.debug('failed to get the free space of %s: %s', peer, errorText(error)))
      })
    )
    return stats
  }

  #sweep (now: number): void {
    if (now - this.#sweptAt < sweepInterval) return
    this.#sweptAt = now
    for (const [id, entry] of this.#reserved) {
      const list = entry.list.filter(({ transfer }) => now < transfer.endsAt + metricDelay)
      if (list.length === 0) this.#reserved.delete(id)
      else this.#reserved.set(id, { list, bytes: list.reduce((sum, { size }) => sum + size, 0) })
    }
  }
}
