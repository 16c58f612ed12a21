/** Connects the issuer of invitations to the peer's configuration and member list. */
import type { PeerId } from '@libp2p/interface'
import type { Config } from '../../src/config/config.ts'
import { noRaftFollowers } from '../../src/config/sections/raft.ts'
import type { ListManager } from '../../src/features/access/list-manager.ts'
import type { ListSigner } from '../../src/features/access/list-signer.ts'
import { clusterKey } from '../../src/network/join/cluster-key.ts'
import { invitationOf } from '../apis/invitation.ts'
import type { InvitingCluster, Terms } from './issuer.ts'

export function invitingCluster (
  config: () => Config,
  self: PeerId,
  signer: ListSigner,
  manager: () => ListManager
): InvitingCluster {
  const { list } = signer
  const whyNot = async ({ role, uses }: Terms): Promise<string | undefined> => {
    const { cluster, consensus: { crdt: { trustedPeers }, raft } } = config()
    const isPublic = uses === undefined
    if (cluster.secret === '') return 'cluster.secret is empty, so anyone can join this machine. Set a secret first'
    if (raft !== undefined) return role === 'reader' ? noRaftFollowers : undefined
    if (list.mode === 'open') {
      if (cluster.followerMode || (trustedPeers !== '*' && !trustedPeers.some((peer) => peer.equals(self)))) {
        return 'this machine is a follower, or is not in its own consensus.crdt.trusted_peers. Invite from a trusted server. If none is left, see "If the first machine is lost" in docs/access.md'
      }
      return isPublic && trustedPeers === '*'
        ? 'a public invitation would let anyone remove all content. First run `pinswarm peers mode restricted`, or set consensus.crdt.trusted_peers on every server'
        : undefined
    }
    if (!await signer.isManager()) {
      return `only a manager can invite to a ${list.mode} cluster. To find one, run \`pinswarm peers ls\`. If none is left, make this machine the manager with \`pinswarm peers manage\``
    }
    return isPublic && list.mode === 'closed'
      ? 'a closed cluster cannot have a public invitation. First run `pinswarm peers mode restricted`'
      : undefined
  }
  return {
    key: clusterKey(invitationOf(config(), self, [])),
    whyNot,
    isRevoked: (peer) => list.roleOf(peer) === 'revoked',
    isForgotten: (peer) => list.isForgotten(peer),
    revokedHere: () =>
      list.managers().some(({ id }) => id !== self.toString())
        ? []
        : list.peers().flatMap(({ id, value }) => value === 'revoked' ? id : []),
    list: async (...invited) => await manager().listInvited(...invited),
    welcome: (role) => ({
      link: { ...invitationOf(config(), self, []), memberListKey: list.key, role },
      members: list.export()
    })
  }
}
