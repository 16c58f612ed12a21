/** `ipfs-cluster-ctl id`. */
import { command } from '../command.ts'
import { formatPeer } from '../format/peer.ts'

export const id = command({
  description:
    'Shows the ID, name, addresses and IPFS node of the contacted peer, and how many other cluster peers it sees.',
  examples: [['id', 'identify the peer'], ['--enc json id', 'print JSON']],
  run: async ({ client, out, signal }) => {
    await out.value(await client.id({ signal }), formatPeer)
  }
})
