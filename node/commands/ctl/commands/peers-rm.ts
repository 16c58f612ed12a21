/** `ipfs-cluster-ctl peers rm`. */
import { command, toggle } from '../command.ts'
import { parsePeer } from '../ids.ts'

export const peersRm = command({
  usage: '<peer ID>',
  description: 'Removes a peer from the cluster. In a CRDT cluster, membership is automatic: stop the peer instead.',
  examples: [['peers rm 12D3KooW…', 'remove this peer']],
  flags: { force: toggle('with Raft: remove it even if the remaining reachable voters lack a majority') },
  run: async ({ client, args, flags, signal }) => {
    await client.peerRemove(parsePeer(args[0] ?? '', 'parsing peer ID'), { signal, force: flags.force })
  }
})
