/** `ipfs-cluster-ctl id`. */
import { command } from '../command.ts'
import { formatPeer } from '../format/peer.ts'

export const id = command({
  description:
    'Shows the ID, name, addresses and IPFS node of the contacted machine, and how many other machines it sees.',
  examples: [['id', 'identify the machine'], ['--enc json id', 'print JSON']],
  run: async ({ client, out, signal }) => {
    await out.value(await client.id({ signal }), formatPeer)
  }
})
