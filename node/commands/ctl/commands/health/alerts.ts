/** `ipfs-cluster-ctl health alerts`. */
import { clientOf } from '../../../../../src/api/client/client-of.ts'
import { historyApi } from '../../../../../src/api/definitions/history.ts'
import { hasStatus } from '../../../../../src/api/errors.ts'
import { asObject, asText, type Json } from '../../../../../src/base/encoding/go/json.ts'
import { problemAlertNames } from '../../../../../src/network/monitor/metric.ts'
import { command } from '../../command.ts'
import { formatAlert } from '../../format/health.ts'
import { allFlag, maxShown, shortlist } from '../../format/shortlist.ts'
import { loadSize } from '../../overview.ts'
import { printActiveAlerts } from './history.ts'

const criteria = {
  noun: 'alerts',
  command: 'pinswarm health alerts --all',
  urgent: [...problemAlertNames, 'ping'],
  stateOf: (alert: Json) => asText(asObject(alert, 'alert')['name'], 'name')
}

export const healthAlerts = command({
  description:
    `Lists recent alerts, newest first: metrics that expired without being renewed, wrong clocks, duplicate identities, and files that keep having too few copies. An expired ping means that the machine is down.

On a terminal, pinswarm first lists the active alerts with their remedies, and omits the expired metrics other than ping. The exit code does not depend on the alerts. In a script, use \`health problems\`.`,
  examples: [['health alerts', 'check for machines that are down']],
  flags: allFlag,
  run: async (context) => {
    const { client, flags, out, signal } = context
    const logged = await client.alerts({ signal })
    // Go IPFS Cluster has no active alerts.
    const active = !out.isPlain || out.encoding === 'json'
      ? undefined
      : await clientOf(historyApi, client, { signal }).activeAlerts().catch((error: unknown) => {
        if (!hasStatus(error, 404)) throw error
        return undefined
      })
    const alerts = active === undefined
      ? logged
      : logged.filter((alert) => criteria.urgent.includes(criteria.stateOf(alert)))
    if (active !== undefined) {
      await printActiveAlerts(context, active, criteria.command)
      if (alerts.length > 0) await out.text('\nRecent alerts, which may have ended:\n')
    }
    const size = out.isPlain && alerts.length > maxShown ? await loadSize(context) : 0
    const format = formatAlert(Date.now(), active !== undefined)
    await out.value(
      alerts,
      (list) => shortlist(list, !flags.all, { ...criteria, size }, (shown) => shown.map(format).join(''))
    )
  }
})
