/** `ipfs-cluster-ctl health bandwidth`. */
import { command } from '../../command.ts'
import { formatBandwidth } from '../../format/health.ts'

export const healthBandwidth = command({
  description:
    `Shows the traffic between the contacted machine and other machines by protocol: the totals since its start, and the current
rates. The row without a name is the traffic that belongs to no protocol.`,
  examples: [['health bandwidth', 'show the traffic']],
  run: async ({ client, out, signal }) => {
    await out.value(await client.bandwidth({ signal }), formatBandwidth)
  }
})
