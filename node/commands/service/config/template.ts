/** `ipfs-cluster-service config template`: prints the configuration to publish for `ipfs-cluster-follow`. */
import { multiaddr } from '@multiformats/multiaddr'
import { networkInterfaces } from 'node:os'
import type { Config } from '../../../../src/config/config.ts'
import { configText } from '../../../../src/config/encode.ts'
import { followerTemplate, requiredTags, type TemplatePeers } from '../../../../src/config/template.ts'
import { hiddenBy, isLocal } from '../../../../src/network/transport/addresses.ts'
import { type Interfaces, invitationOf, joinAddresses } from '../../../apis/invitation.ts'
import type { Loaded } from '../../../folder/folder.ts'
import { listsInFolder, loadMemberList } from '../../../folder/member-list.ts'
import { peerIdOf } from '../../../folder/setup.ts'
import { defaultColumns, wrap } from '../../cli/wrap.ts'
import { doing, type ServiceContext } from '../context.ts'
import { loadConfig } from '../folder-access.ts'

/**
 * Returns the peers that a follower trusts and dials. A private address is included only if it is announced. Throws if
 * strangers cannot follow this cluster safely.
 */
export function templatePeers (
  { config, identity: { peerId } }: Pick<Loaded, 'config' | 'identity'>,
  interfaces: Interfaces
): TemplatePeers {
  const { cluster, consensus: { raft } } = config
  if (raft !== undefined) throw new Error('a Raft cluster cannot have followers. They need CRDT consensus')
  if (cluster.followerMode) throw new Error('this server is a follower. Run the command on a trusted server')
  const { trustedPeers } = invitationOf(config, peerId, [])
  if (trustedPeers === '*') {
    throw new Error(
      'all machines are trusted, so anyone with the template could remove every file. On each server, replace "*" in consensus.crdt.trusted_peers with the IDs of the machines that may change files'
    )
  }
  const isHidden = hiddenBy(cluster.noAnnounceMultiaddress)
  const own = joinAddresses(config, peerId.toString(), interfaces).map((address) => multiaddr(address))
    .filter((address) => cluster.announceMultiaddress.length > 0 || !isLocal(address))
  const others = cluster.peerAddresses.filter((address) =>
    !isLocal(address) && trustedPeers.some((peer) => peerIdOf(address)?.equals(peer) === true)
  )
  const addresses = [...new Set([...own, ...others].filter((address) => !isHidden(address)).map(String))]
  if (addresses.length === 0) {
    throw new Error(
      'this server has no public TCP address that followers can dial. Set cluster.announce_multiaddress, such as ["/dns4/cluster.example.org/tcp/9096"]'
    )
  }
  return { addresses, trustedPeers: trustedPeers.map(String) }
}

/** Throws unless the member list admits unlisted machines. Returns what the operator must know about the list. */
async function memberListNotes (
  { folder }: ServiceContext,
  { cluster: { memberListKey: key }, rewards }: Config
): Promise<readonly string[]> {
  if (key === '') return []
  if (await listsInFolder(folder).read(key) === undefined) {
    throw new Error(
      'this server lacks the member list, which may refuse followers. Start the server to receive the list, or run the command on a manager'
    )
  }
  const { mode } = await loadMemberList(folder, key)
  if (mode === 'closed') {
    throw new Error(
      'this cluster is closed, so it would refuse every follower. To admit them as readers, run `pinswarm peers mode restricted` on a manager'
    )
  }
  return [
    // With rewards, a revocation makes an open cluster restricted instead.
    ...mode === 'open' && rewards === undefined
      ? [
        'Revoking a machine would close this cluster, and lock out all followers. To prevent that, run `pinswarm peers mode restricted`.'
      ]
      : [],
    'Go followers ignore the member list, so keep every machine that changes files in consensus.crdt.trusted_peers.'
  ]
}

export async function configTemplate (context: ServiceContext): Promise<void> {
  const loaded = await loadConfig(context)
  const { config } = loaded
  const [peers, listNotes] = await doing('creating the template', async () =>
    [
      templatePeers(loaded, networkInterfaces()),
      await memberListNotes(context, config)
    ] as const)
  const tags = requiredTags(config).filter((name) => name !== 'group')
  const warnings = [
    `The template contains the cluster secret. Publishing it makes all files${
      config.rewards === undefined ? '' : ' and payout addresses'
    } public, including those that you add later. Check first that no server or tab of this cluster trusts "*".`,
    peers.addresses.every((address) => isLocal(multiaddr(address)))
    && 'All addresses in cluster.announce_multiaddress are private, so only machines in this network can follow.',
    ...listNotes,
    tags.length > 0
    && `The allocator needs the tags ${
      tags.join(', ')
    }. They are "default" on every follower, unless its owner sets CLUSTER_TAGS_TAGS.`
  ]
  context.out(`${configText(followerTemplate(config, peers))}\n`)
  for (const warning of warnings) if (warning !== false) context.err(`${wrap(`warning: ${warning}`, defaultColumns)}\n`)
}
