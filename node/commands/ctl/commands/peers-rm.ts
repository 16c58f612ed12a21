/** `ipfs-cluster-ctl peers rm`. */
import { command, toggle } from '../command.ts'
import { parsePeer } from '../ids.ts'

export const peersRm = command({
  usage: '<peer ID>',
  description: 'Removes a peer from the cluster. In a CRDT cluster, membership is automatic: stop the peer instead.',
  examples: [['peers rm 12D3KooW…', 'remove the peer with this ID']],
  flags: {
    force: toggle('with Raft: remove the peer even if too few voters would remain reachable to form a majority')
  },
  run: async ({ client, args, flags, signal }) => {
    await client.peerRemove(parsePeer(args[0] ?? '', 'parsing peer ID'), { signal, force: flags.force })
  }
})
