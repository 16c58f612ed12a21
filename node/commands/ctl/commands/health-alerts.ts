/** `ipfs-cluster-ctl health alerts`. */
import { command } from '../command.ts'
import { formatAlert } from '../format/health.ts'

export const healthAlerts = command({
  description: 'Lists the metrics that ran out without a new value, newest first: a peer whose ping is here is gone.',
  examples: [['health alerts', 'is somebody missing']],
  run: async ({ client, out, signal }) => {
    const alerts = await client.alerts({ signal })
    await out.value(alerts, (list) => list.map(formatAlert(Date.now())).join(''))
  }
})
