/** `ipfs-cluster-ctl health metrics`. */
import { command } from '../../command.ts'
import { formatMetric } from '../../format/health.ts'

export const healthMetrics = command({
  usage: '[name]',
  description:
    `Lists the names of the metrics that machines publish, or the latest value of one metric for each machine. The allocator uses
these metrics to choose the machines for a file.`,
  examples: [
    ['health metrics', 'list the metric names'],
    ['health metrics freespace', 'show the free space of each machine'],
    ['health metrics ping', 'show which machines are online']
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
