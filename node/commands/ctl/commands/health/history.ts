/** `ipfs-cluster-ctl health history` and `health problems`. */
import { clientOf } from '../../../../../src/api/client/client-of.ts'
import { historyApi } from '../../../../../src/api/definitions/history.ts'
import { command, DamageError, integer } from '../../command.ts'

const timeText = (time: string): string => `${time.slice(0, 19)}Z`

export const healthHistory = command({
  description:
    'Lists what the contacted machine has recorded, oldest first: changes of files, machines and settings, and alerts with their resolutions. The history survives restarts.',
  examples: [['health history --limit 20', 'show the last 20 events']],
  flags: { limit: integer('the most events to show (default: 100)') },
  run: async ({ client, flags, out, signal }) => {
    const entries = (await clientOf(historyApi, client, { signal }).history({ limit: flags.limit || 100 })).toReversed()
    await out.value(
      entries,
      (list) => list.map(({ time, kind, text }) => `${timeText(time)}  ${kind.padEnd(16)}  ${text}\n`).join('')
    )
  }
})

export const healthProblems = command({
  description:
    'Lists the alerts whose problem still exists, such as an offline server, a full disk or files without a reachable copy. Exits with 4 if there are any. A problem becomes an alert only after it has lasted for some minutes.',
  examples: [['health problems', 'check whether anything needs attention']],
  run: async ({ client, out, signal }) => {
    const alerts = await clientOf(historyApi, client, { signal }).activeAlerts()
    await out.value(
      alerts,
      (list, isPlain) =>
        list.map(({ since, text }) => `since ${timeText(since)}  ${text}\n`).join('')
        || `No active alerts.${isPlain ? ' For the problems of the last minutes, see "pinswarm status".' : ''}\n`
    )
    if (alerts.length > 0) throw new DamageError(`active alerts: ${alerts.length}`)
  }
})
