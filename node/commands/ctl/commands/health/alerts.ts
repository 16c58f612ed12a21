/** `ipfs-cluster-ctl health alerts`. */
import { asObject, asText, type Json } from '../../../../../src/base/encoding/go/json.ts'
import { problemAlertNames } from '../../../../../src/network/monitor/metric.ts'
import { command } from '../../command.ts'
import { formatAlert } from '../../format/health.ts'
import { allFlag, maxShown, shortlist } from '../../format/shortlist.ts'
import { loadSize } from '../../overview.ts'

const criteria = {
  noun: 'alerts',
  command: 'pinswarm health alerts --all',
  urgent: [...problemAlertNames, 'ping'],
  stateOf: (alert: Json) => asText(asObject(alert, 'alert')['name'], 'name')
}

export const healthAlerts = command({
  description:
    `Lists recent alerts, newest first: metrics that expired without being renewed, wrong clocks, duplicate identities, and files that keep having too few copies. An expired ping means that the machine is down.`,
  examples: [['health alerts', 'check for machines that are down']],
  flags: allFlag,
  run: async (context) => {
    const { client, flags, out, signal } = context
    const alerts = await client.alerts({ signal })
    const size = out.isPlain && alerts.length > maxShown ? await loadSize(context) : 0
    await out.value(
      alerts,
      (list) =>
        shortlist(list, !flags.all, { ...criteria, size }, (shown) => shown.map(formatAlert(Date.now())).join(''))
    )
  }
})
