/** `ipfs-cluster-ctl health replication`. */
import { files } from '../../../../../src/api/overview/phrases.ts'
import { isLarge } from '../../../../../src/api/overview/triage.ts'
import { plural } from '../../../../../src/base/encoding/counts.ts'
import { replicationJson } from '../../../../../src/features/repair/reconciler/report-json.ts'
import {
  isOutdated,
  itemsOf,
  type ReplicationReport,
  replicationStates
} from '../../../../../src/features/repair/reconciler/report.ts'
import { command, DamageError, optional, UsageError } from '../../command.ts'
import { formatPinReplication, formatReplication } from '../../format/replication.ts'
import { loadSize } from '../../overview.ts'
import { loadTasks } from '../../summary.ts'

const states = replicationStates.join(', ')

/**
 * The remedies need the inventory, which the check of a healthy cluster should not cost. A follower cannot act on them.
 */
const needsRemedies = ({ counts, behind = [], missingChanges = 0, caveats, repair }: ReplicationReport): boolean =>
  behind.length > 0 || missingChanges > 0
  || (repair !== 'follower' && !caveats.includes('starting') && Object.values(counts).some((count) => count > 0))

export const healthReplication = command({
  description:
    `Counts the files that have fewer healthy copies than their minimum, names the offline holders, and shows what is being repaired. A terminal gets the numbers of items, as in "ls". Other output counts pins, so each version or shard counts. A file that is kept on all machines needs two servers, unless the cluster has only one.

One server asks all holders for their statuses: the active reconciler, which repairs files, or another one if repair is off. A holder whose storage has failed counts as offline. A follower may not ask, so its report uses only pings.

A file is unavailable if it has no healthy copy, blocked if it needs a copy that cannot be added, unverified if a holder refuses status requests, and reappeared if it was probably removed during a repair.

The exit code is 4 if any file has too few copies, or 1 if the machine cannot tell, because it has just started, or its pinset lacks changes or has lost some. With --list, the exit code does not depend on the files.`,
  examples: [
    ['health replication', 'print the report'],
    ['health replication --list unavailable', 'list the files that have no healthy copy'],
    ['health replication --list blocked', 'list the files that cannot be repaired, with the reason']
  ],
  flags: { list: optional('state', `list the files in this state: ${states}`) },
  run: async (context) => {
    const { client, flags: { list }, out, signal, program } = context
    if (list !== undefined) {
      if (!replicationStates.some((state) => state === list)) throw new UsageError(`--list must be one of ${states}`)
      return await out.values(client.replicationPins(list, { signal }), formatPinReplication)
    }
    const json = await client.replication({ signal })
    const report = replicationJson.decode(json, 'report')
    // The remedies are optional, so a failure to load them must not change the exit code.
    const tasks = out.encoding === 'text' && needsRemedies(report)
      ? await loadTasks(context, report).catch(() => [])
      : []
    const isBrief = out.isPlain && isLarge(await loadSize(context).catch(() => 0))
    await out.value(
      json,
      (value, isPlain) =>
        formatReplication(replicationJson.decode(value, 'report'), {
          program,
          now: Date.now(),
          isPlain,
          isBrief,
          tasks
        })
    )
    const [{ counts: { under_replicated: short }, caveats }, { total, states: { safe } }] = [report, itemsOf(report)]
    if (short === 0 && isOutdated({ caveats })) {
      throw new Error(
        'the reporting machine lacks changes of the pinset. Run the command on another server, or wait'
      )
    }
    if (short === 0 && caveats.includes('pinset_lost')) {
      throw new Error('the pinset has lost changes, so the report may be incomplete')
    }
    if (short === 0) return
    if (caveats.includes('starting')) throw new Error('the machine has just started. Run the command again in a minute')
    throw new DamageError(
      out.isPlain ? `${files(total - safe, 'is', 'are')} not safe` : `${plural(short, 'pin')} under-replicated`
    )
  }
})
