/** `ipfs-cluster-ctl peers ls`. */
import { command } from '../command.ts'
import { formatPeer } from '../format/peer.ts'

export const peersLs = command({
  description:
    'Queries and lists all cluster peers. A peer that does not respond within 15 seconds is listed with an error.',
  examples: [
    ['peers ls', 'list the peers and their addresses'],
    ['--enc json peers ls', 'print one JSON object per peer']
  ],
  run: async ({ client, out, signal }) => {
    await out.values(client.peers({ signal }), formatPeer)
  }
})
