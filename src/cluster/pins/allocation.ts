/** Selects the holders of a pin that a user adds: builds the request for the allocator, and explains its failures. */
import type { PeerId } from '@libp2p/interface'
import type { AbortOptions } from '../../base/component.ts'
import { InsufficientAllocationsError, PinRefusedError } from '../../base/errors.ts'
import { fit, type FitOf } from '../../model/pin/fit.ts'
import type { Pin } from '../../model/pin/pin.ts'
import { isEverywhere } from '../../model/pin/pin.ts'
import type { AllocationRequest } from '../allocator/allocator.ts'
import type { PeerContext } from '../components.ts'
import type { Holders as HolderService } from '../holders/holders.ts'
import { isTab } from '../members/peer-profile.ts'
import type { ClusterScale } from '../scale.ts'
import { candidatesFor, exclusionOf, noSpace } from './candidates.ts'

export interface AllocationComponents
  extends Pick<PeerContext, 'options' | 'consensus' | 'monitor' | 'allocator' | 'admission'>
{
  /** @internal */
  readonly scale: ClusterScale
  readonly replicas: Pick<HolderService, 'mayHold'>
  /** Returns the IDs of the peers that are being drained. */
  readonly draining: () => ReadonlySet<string>
  /** Returns the IDs of the peers that have probably stopped. */
  readonly unreachable: () => ReadonlySet<string>
  readonly isSteady?: AllocationRequest['isSteady']
}

export type Holders = Pick<AllocationRequest, 'current' | 'full' | 'fitOf' | 'affinity'>
const noHolders: Holders = { current: [] }

export class PinAllocation {
  readonly #components: AllocationComponents

  constructor (components: AllocationComponents) {
    this.#components = components
  }

  /**
   * Returns the allocations of a pin that replaces `existing`. With repair and unchanged factors, no holder is dropped,
   * because only the reconciler knows which replicas are confirmed. Holders are added only if all are offline: the
   * reconciler cannot repair such a pin, but the user may have another source.
   */
  async choose (pin: Pin, existing: Pin | undefined, abort: AbortOptions): Promise<readonly PeerId[]> {
    if (existing === undefined || isEverywhere(pin)) return this.allocate(pin, noHolders)
    const { replicationFactorMin: min, replicationFactorMax: max, allocations } = existing
    const isUnchanged = min === pin.replicationFactorMin && max === pin.replicationFactorMax
    if (!this.#components.options.replicationRepair || !isUnchanged) {
      return this.allocate(pin, await this.holders(existing, abort))
    }
    const online = this.#peersWith('ping')
    if (allocations.some((peer) => online.has(peer.toString()))) return allocations
    return [...allocations, ...this.allocate(pin, noHolders, allocations)]
  }

  /**
   * Returns the holders of a pin, and lists in `full` those that are out of space but may have the content. An online
   * holder without a disk metric is queried, because the missing metric is ambiguous: the holder may be full and have
   * the content, it may have been too full to store it, or its IPFS node may be down.
   */
  async holders ({ cid, allocations }: Pin, abort: AbortOptions): Promise<Holders> {
    const { allocator, replicas } = this.#components
    const online = this.#peersWith('ping')
    const measured = allocator.metricNames.filter((name) => name === 'freespace' || name === 'reposize')
      .map((name) => this.#peersWith(name))
    const unmeasured = allocations.filter((peer) =>
      online.has(peer.toString()) && measured.some((peers) => !peers.has(peer.toString()))
    )
    const holds = await Promise.all(unmeasured.map(async (peer) => await replicas.mayHold(peer, cid, abort)))
    return { current: allocations, full: unmeasured.filter((_, index) => holds[index]) }
  }

  /** Returns false for a peer that is draining, or that the local settings exclude. */
  isEligible (peer: PeerId): boolean {
    return !this.#components.draining().has(peer.toString())
      && exclusionOf(this.#components, peer) === undefined
  }

  /**
   * Ranks unreachable peers after those with free space. The metrics of a stopped peer stay valid for a while, and an
   * upload to it would fail. It is still chosen if the replication factors need it, and fetches its copy when it returns.
   */
  preferringReachable (fitOf: FitOf | undefined): FitOf | undefined {
    const unreachable = this.#components.unreachable()
    if (unreachable.size === 0) return fitOf
    // A large cluster has enough other peers for the maximum number of copies, and a stopped one is listed for longer.
    const lowered = this.#components.scale.isLarge ? fit.short : fit.reserved
    return (peer) => {
      const rank = fitOf?.(peer) ?? fit.free
      return rank < lowered && unreachable.has(peer.toString()) ? lowered : rank
    }
  }

  /** Runs the allocator. Draining holders do not count, but stay listed until the reconciler has replaced them. */
  allocate (
    pin: Pin,
    holders: Holders,
    blacklist: readonly PeerId[] = [],
    min = pin.replicationFactorMin
  ): readonly PeerId[] {
    const { allocator, monitor, options: { allowLightPeers, replicationRepair, replicationFactorMin } } =
      this.#components
    const admission = this.#components.admission?.()
    const unwanted = isEverywhere(pin) || allowLightPeers
      ? undefined
      : pin.userAllocations.find((peer) => isTab(monitor, peer))
    if (unwanted !== undefined) {
      throw new PinRefusedError(
        `${unwanted.toString()} is a browser tab, which may go offline at any time. Set cluster.allow_light_peers to true to allocate files to it`
      )
    }
    const draining = this.#components.draining()
    const isDraining = (peer: PeerId): boolean => draining.has(peer.toString())
    const unfit = (peer: PeerId): string | undefined =>
      isDraining(peer) ? 'draining' : exclusionOf(this.#components, peer)
    const metrics = new Map(allocator.metricNames.map((name) => [name, monitor.latestValid(name)]))
    const ranked = this.#components.scale.isLarge ? this.preferringReachable(holders.fitOf) : holders.fitOf
    // An owner who has declined a name gets a new version only if the minimum cannot be met otherwise.
    const declines = (peer: PeerId): boolean => admission?.declines?.(peer.toString(), pin) === true
    const request: AllocationRequest = {
      replicationFactorMin: min,
      replicationFactorMax: pin.replicationFactorMax,
      ...holders,
      fitOf: admission === undefined ? ranked : (peer) => {
        const rank = ranked?.(peer) ?? fit.free
        return rank < fit.short && declines(peer) ? fit.short : rank
      },
      priority: pin.userAllocations.filter((peer) => !declines(peer)),
      blacklist,
      metrics,
      eligible: (peer) => unfit(peer) === undefined,
      chance: replicationRepair ? this.#chances(metrics) : undefined,
      isSteady: this.#components.isSteady,
      hostOf: (peer) => monitor.latestPing(peer)?.host,
      operatorOf: admission && ((peer) => admission.operatorOf(peer.toString()))
    }
    try {
      const chosen = allocator.allocate(request)
      if (chosen.length === 0) return chosen
      const leaving = holders.current.filter((peer) => isDraining(peer) && !chosen.some((other) => other.equals(peer)))
      return [...chosen, ...leaving]
    } catch (error) {
      if (!(error instanceof Error) || error.name !== 'InsufficientAllocationsError') throw error
      const { needed, wanted, available } = error as InsufficientAllocationsError
      const possible = min - needed + available
      // A community may have fewer peers than its default factors need. The reconciler adds the other replicas later.
      if (
        admission !== undefined && replicationRepair && min <= replicationFactorMin && possible > 0 && possible < min
      ) {
        return this.allocate(pin, holders, blacklist, possible)
      }
      const candidates = candidatesFor(this.#components, request, unfit)
      const explained = new InsufficientAllocationsError(needed, wanted, available, candidates)
      if (candidates.some(({ reason }) => reason === noSpace)) {
        explained.errorCode = 'out_of_space'
        explained.message +=
          ' Peers report not enough free space: remove pins, or run "pinswarm settings set storage-limit=SIZE" on them'
      }
      throw explained
    }
  }

  /**
   * Weights peers by free space. An untrusted peer could attract every pin by overstating its space, so its weight is
   * at most four times the median of the eligible peers.
   */
  #chances (metrics: AllocationRequest['metrics']): AllocationRequest['chance'] {
    const { trust } = this.#components.consensus
    let limit: number | undefined
    const median = (): number => {
      const eligible = metrics.get('freespace')?.filter(({ peer }) => this.isEligible(peer)) ?? []
      const all = Float64Array.from(eligible, ({ weight }) => Number(weight)).sort()
      return all[(all.length - 1) >> 1] ?? 0
    }
    return (peer, free) => trust.isTrusted(peer) ? free : Math.min(free, limit ??= 4 * median())
  }

  #peersWith (metric: string): ReadonlySet<string> {
    return new Set(this.#components.monitor.latestValid(metric).map(({ peer }) => peer.toString()))
  }
}
