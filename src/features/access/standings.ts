/** Describes the access of each peer that is known or on the member list, and whether that peer enforces the list. */
import type { PeerId } from '@libp2p/interface'
import { peerIdFromText } from '../../base/encoding/peer-ids.ts'
import type { PeerContext } from '../../cluster/components.ts'
import { isTab, onlinePeers, profileOfPing } from '../../cluster/members/peer-profile.ts'
import type { Member } from '../../cluster/types.ts'
import type { ListSync } from './list-sync.ts'
import type { MemberList } from './member-list.ts'
import type { Sightings } from './sightings.ts'
import type { PeerStanding, RemainingAccess } from './types.ts'

/** Returns true if this peer accepts the changes that a peer sends. */
export const mayWrite = (trust: PeerContext['consensus']['trust'], peer: PeerId): boolean =>
  trust.policy?.isMember(peer) ?? trust.isTrusted(peer)

export function standingsOf (
  { self, monitor, consensus: { trust } }: PeerContext,
  members: readonly Member[],
  list: MemberList,
  sync: ListSync,
  sightings?: Pick<Sightings, 'isTab' | 'lastSeen'>
): readonly PeerStanding[] {
  const known = new Map(members.map((member) => [member.id.toString(), member]))
  // Include every peer that sends pings, because a peer that has just joined is not in `members` yet.
  const pinging = new Set(onlinePeers(monitor).map(String))
  const listed = list.peers().map(({ id }) => id).filter((id) => !list.isForgotten(id))
  return Array.from(new Set([...known.keys(), ...pinging, ...listed]), (id) => {
    const member = known.get(id)
    const peer = member?.id ?? peerIdFromText(id)
    const ping = monitor.latestPing(peer)
    const version = peer.equals(self) ? list.version : sync.versionOf(peer)
    const withKey = version === list.version ? 'current' : 'outdated'
    return {
      id,
      name: member?.name || list.get(id)?.name || (ping?.peerName ?? ''),
      role: list.roleOf(id),
      access: list.refuses(id) ? 'none' : mayWrite(trust, peer) ? 'write' : 'read',
      kind: member?.kind ?? (sightings?.isTab(id) === true ? 'tab' : ping && (isTab(monitor, peer) ? 'tab' : 'server')),
      online: member === undefined ? pinging.has(id) : member.state === 'present',
      lastSeen: member?.lastSeen ?? sightings?.lastSeen(id),
      list: list.sharesKeyWith(version) ? withKey : (version ?? ping) === undefined ? 'unknown' : 'none'
    }
  })
}

/**
 * Returns the access that a revoked peer still has.
 *
 * `before` holds the standings from before the revocation. A revocation can also switch the list to closed mode, which
 * refuses all unlisted servers. This peer's monitor then filters out their pings (see `withoutRefused`), so the current
 * `standings` may no longer describe them.
 */
export function remainingAccess (
  { monitor, connector }: PeerContext,
  list: MemberList,
  standings: readonly PeerStanding[],
  before: readonly PeerStanding[]
): Omit<RemainingAccess, 'links' | 'linksWithoutCreator'> {
  const admitted = standings.filter(({ access }) => access !== 'none')
  const inside = admitted.filter((peer) => peer.list === 'none')
  // Find the unlisted servers that this peer now refuses, and that do not have the member list. They do not know of the
  // revocation, so they still accept the revoked peer, and they still store files.
  const outside = before.filter(({ id, kind, list: state }) =>
    list.refuses(id) && list.roleOf(id) === undefined
    && (state === 'none' || (state === 'unknown' && kind === 'server'))
  )
  const peers = [...inside, ...outside.map((peer) => ({ ...peer, access: 'none' as const }))]
  // Check whether any peer's IPFS node is public, as kubo is. A ping with IPFS addresses indicates such a node, because
  // only a private embedded store omits them.
  const kubo = !connector.properties.restrictsReaders || admitted.some(({ id }) => {
    const ping = monitor.latestPing(peerIdFromText(id))
    return ping !== undefined && (profileOfPing(ping).kind === 'go' || ping.ipfsAddresses.length > 0)
  })
  return {
    read: list.mode !== 'closed' ? 'yes' : inside.length > 0 ? 'through_peers' : 'no',
    write: peers.some(({ access }) => access === 'write') ? 'everywhere' : peers.length > 0 ? 'on_peers' : 'no',
    peers,
    kubo
  }
}
