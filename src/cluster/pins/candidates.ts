/** Explains why each peer can or cannot hold a pin. The explanation is attached to InsufficientAllocationsError. */
import type { PeerId } from '@libp2p/interface'
import type { Candidates } from '../../base/errors.ts'
import type { Monitor } from '../../network/monitor/monitor.ts'
import type { AllocationRequest, Allocator } from '../allocator/allocator.ts'
import type { PeerContext } from '../components.ts'
import { isTab, onlinePeers } from '../members/peer-profile.ts'

interface Components {
  readonly monitor: Pick<Monitor, 'newest' | 'latestValid' | 'latestPing'>
  readonly allocator: Pick<Allocator, 'metricNames'>
}

/** Maximum number of peers listed by name for each reason. Further peers appear only in `count`. */
const maxNamed = 20

/**
 * The reason shown for a peer that publishes no `freespace` metric. It names two causes, because a Go peer whose IPFS
 * node is down cannot be told apart from a full peer.
 */
export const noSpace = 'no free space, or IPFS is not responding'

/** Returns the reason why the local settings or the rewards ledger exclude a peer from allocations, if any. */
export function exclusionOf (
  { consensus: { trust }, monitor, options, admission }: Pick<
    PeerContext,
    'consensus' | 'monitor' | 'options' | 'admission'
  >,
  peer: PeerId
): string | undefined {
  if (!options.allowLightPeers && isTab(monitor, peer)) return 'light peer (a browser tab)'
  if (options.pinOnlyOnTrustedPeers && !trust.isTrusted(peer)) return 'not trusted'
  return options.pinOnlyOnUntrustedPeers && trust.isTrusted(peer)
    ? 'trusted'
    : admission?.()?.exclusionOf(peer.toString())
}

/**
 * Groups peers by the reason why they can or cannot hold the pin. The result covers all known peers and any peers that
 * the request names. The `unfit` callback returns the reason why the local settings exclude a peer, or undefined if the
 * peer is allowed.
 */
export function candidatesFor (
  { monitor, allocator }: Components,
  { current, full = [], priority, blacklist, metrics }: AllocationRequest,
  unfit: (peer: PeerId) => string | undefined
): readonly Candidates[] {
  const idsOf = (peers: readonly PeerId[]): ReadonlySet<string> => new Set(peers.map(String))
  const known = new Map<string, { readonly peer: PeerId, readonly names: Set<string> }>(
    [...priority, ...current].map((peer) => [peer.toString(), { peer, names: new Set() }])
  )
  for (const { peer, name } of monitor.newest()) {
    const id = peer.toString()
    const entry = known.get(id) ?? { peer, names: new Set() }
    entry.names.add(name)
    known.set(id, entry)
  }
  const [gone, holding, alive] = [
    idsOf(blacklist),
    idsOf(current),
    idsOf(onlinePeers(monitor))
  ]
  const measured = allocator.metricNames.map((name) =>
    [name, idsOf((metrics.get(name) ?? []).map(({ peer }) => peer))] as const
  )

  const reasonOf = (id: string, peer: PeerId, names: ReadonlySet<string>): string => {
    if (gone.has(id)) return 'offline or being removed'
    const [missing] = measured.find(([, valid]) => !valid.has(id)) ?? []
    if (missing === undefined || full.some((holder) => holder.equals(peer))) {
      return unfit(peer) ?? (holding.has(id) ? 'already allocated' : 'eligible')
    }
    if (!alive.has(id)) return names.size === 0 ? 'unknown peer' : 'not responding'
    if (missing === 'freespace') {
      return monitor.latestPing(peer)?.storageFailed === true ? 'IPFS is not responding' : noSpace
    }
    return names.has(missing) ? `metric ${missing} has expired` : `no metric ${missing}`
  }
  const byReason = Map.groupBy(known, ([id, { peer, names }]) => reasonOf(id, peer, names))
  return [...byReason].map(([reason, peers]) => ({
    reason,
    count: peers.length,
    peers: peers.slice(0, maxNamed).map(([id, { peer }]) => ({
      id,
      peername: monitor.latestPing(peer)?.peerName ?? ''
    }))
  }))
}
