/** `ipfs-cluster-ctl health alerts`. */
import { command } from '../../command.ts'
import { formatAlert } from '../../format/health.ts'

export const healthAlerts = command({
  description:
    `Lists recent alerts, newest first: metrics that expired without being renewed, wrong clocks, duplicate identities, and files that keep having too few copies. An expired ping means that the machine is down.`,
  examples: [['health alerts', 'check for machines that are down']],
  run: async ({ client, out, signal }) => {
    const alerts = await client.alerts({ signal })
    await out.value(alerts, (list) => list.map(formatAlert(Date.now())).join(''))
  }
})
