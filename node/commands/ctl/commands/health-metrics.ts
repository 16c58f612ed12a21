/** `ipfs-cluster-ctl health metrics`. */
import { command } from '../command.ts'
import { formatMetric } from '../format/health.ts'

export const healthMetrics = command({
  usage: '[name]',
  description:
    'Lists the names of the metrics that peers publish, or the latest value of one for each peer. Where a pin goes is decided by these.',
  examples: [
    ['health metrics', 'names'],
    ['health metrics freespace', 'room on each peer'],
    ['health metrics ping', 'who is alive']
  ],
  run: async ({ client, args, out, signal }) => {
    const [name] = args
    if (name === undefined) {
      const names = await client.metricNames({ signal })
      await out.value(names, (list) => list.map((each) => `${each}\n`).join(''))
    } else {
      const metrics = await client.metrics(name, { signal })
      await out.value(metrics, (list) => list.map(formatMetric(Date.now())).join(''))
    }
  }
})
