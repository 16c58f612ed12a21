/** Warns at once if this server uses the kubo of another one. The alert `shared_node` follows only minutes later. */
import type { PeerId } from '@libp2p/interface'
import { printable } from '../../../src/base/encoding/printable.ts'
import { machineName } from '../../../src/cluster/members/machine-name.ts'
import { sharedNodeProblem } from '../../../src/features/alerts/server-problems.ts'
import type { PeerInfo } from '../../../src/network/rpc/methods.ts'

/** Returns the problem and its remedy if one of `peers` reports the same IPFS node as `self`. */
export function sharedNodeText (self: PeerId | undefined, peers: readonly PeerInfo[]): string | undefined {
  const own = peers.find(({ id }) => id.equals(self))
  const other = peers.find((peer) => peer !== own && peer.ipfs?.id?.equals(own?.ipfs?.id) === true)
  if (own === undefined || other === undefined) return undefined
  const { title, advice } = sharedNodeProblem(machineName(own.id, own.peerName), machineName(other.id, other.peerName))
  return printable(`${title}. ${advice}`)
}
