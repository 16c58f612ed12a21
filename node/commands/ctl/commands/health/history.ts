/** `ipfs-cluster-ctl health history` and `health problems`. */
import { clientOf } from '../../../../../src/api/client/client-of.ts'
import { historyApi } from '../../../../../src/api/definitions/history.ts'
import { type ActiveAlert, alertNames } from '../../../../../src/features/alerts/types.ts'
import { command, type CommandContext, DamageError, integer } from '../../command.ts'
import { allFlag, maxShown, shortlist } from '../../format/shortlist.ts'
import { loadSize } from '../../overview.ts'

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

/** Offline machines come last, because a large cluster always has some. */
const urgent = [
  ...new Set(['unavailable', 'under_replicated', ...alertNames.filter((name) => name !== 'offline'), 'offline'])
]

/** Prints the active alerts. `command` is the command that lists all of them. */
export async function printActiveAlerts (
  context: CommandContext<typeof allFlag>,
  alerts: readonly ActiveAlert[],
  command: string
): Promise<void> {
  const { flags, out } = context
  const size = out.isPlain && alerts.length > maxShown ? await loadSize(context) : 0
  await out.value(
    alerts,
    (list, isPlain) =>
      shortlist(
        list,
        !flags.all,
        { noun: 'alerts', command, size, urgent, stateOf: ({ name }) => name },
        (shown) => shown.map(({ since, text }) => `since ${timeText(since)}  ${text}\n`).join('')
      )
      || `No active alerts.${isPlain ? ' For the problems of the last minutes, see "pinswarm status".' : ''}\n`
  )
}

export const healthProblems = command({
  description:
    'Lists the alerts whose problem still exists, such as an offline server, a full disk or files without a reachable copy. Exits with 4 if there are any. A problem becomes an alert only after it has lasted for some minutes.',
  examples: [['health problems', 'check whether anything needs attention']],
  flags: allFlag,
  run: async (context) => {
    const alerts = await clientOf(historyApi, context.client, context).activeAlerts()
    await printActiveAlerts(context, alerts, 'pinswarm health problems --all')
    if (alerts.length > 0) throw new DamageError(`active alerts: ${alerts.length}`)
  }
})
