/** `ipfs-cluster-ctl health metrics`. */
import { command } from '../../command.ts'
import { formatMetric } from '../../format/health.ts'

export const healthMetrics = command({
  usage: '[name]',
  description:
    `Lists the names of the metrics that peers publish, or the latest value of one metric for each peer. The allocator uses
these metrics to choose the peers for a pin.`,
  examples: [
    ['health metrics', 'list the metric names'],
    ['health metrics freespace', 'show the free space of each peer'],
    ['health metrics ping', 'show which peers are online']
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
