/** `ipfs-cluster-ctl health sync`. */
import { command } from '../../command.ts'
import { formatSync } from '../../format/health.ts'

export const healthSync = command({
  description:
    `Shows the pinset synchronization progress of the contacted peer: how many of the known changes (DAG blocks) are merged,
how many are being fetched, how many ancestors of merged changes are missing, and how many pins are pending in IPFS.`,
  examples: [['health sync', 'check whether the peer is up to date'], ['--enc json health sync', 'print JSON']],
  run: async ({ client, out, signal }) => {
    await out.value(await client.sync({ signal }), formatSync)
  }
})
