/** `ipfs-cluster-ctl health replication`. */
import { plural } from '../../../../../src/base/encoding/counts.ts'
import { replicationJson } from '../../../../../src/features/repair/reconciler/report-json.ts'
import { isOutdated, replicationStates } from '../../../../../src/features/repair/reconciler/report.ts'
import { command, DamageError, optional, UsageError } from '../../command.ts'
import { formatPinReplication, formatReplication } from '../../format/replication.ts'

const states = replicationStates.join(', ')

export const healthReplication = command({
  description:
    `Counts the files that have fewer healthy copies than their minimum, names the offline holders, and shows what is being repaired. A file that is kept on all machines needs two servers, unless the cluster has only one.

One server asks all holders for their statuses: the active reconciler, which repairs files, or another one if repair is off. A holder whose storage has failed counts as offline. A follower may not ask, so its report uses only pings.

A file is unavailable if it has no healthy copy, blocked if it needs a copy that cannot be added, unverified if a holder refuses status requests, and reappeared if it was probably removed during a repair.

The exit code is 4 if any file has too few copies, or 1 if the machine cannot tell, because it has just started, or its pinset lacks changes or has lost some. With --list, the exit code does not depend on the files.`,
  examples: [
    ['health replication', 'print the report'],
    ['health replication --list unavailable', 'list the files that have no healthy copy'],
    ['health replication --list blocked', 'list the files that cannot be repaired, with the reason']
  ],
  flags: { list: optional('state', `list the files in this state: ${states}`) },
  run: async ({ client, flags: { list }, out, signal, program }) => {
    if (list !== undefined) {
      if (!replicationStates.some((state) => state === list)) throw new UsageError(`--list must be one of ${states}`)
      return await out.values(client.replicationPins(list, { signal }), formatPinReplication)
    }
    const json = await client.replication({ signal })
    await out.value(
      json,
      (value) => formatReplication(replicationJson.decode(value, 'report'), program, Date.now(), out.isPlain)
    )
    const { counts: { under_replicated: short }, caveats } = replicationJson.decode(json, 'report')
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
      out.isPlain ? `${plural(short, 'file')} with too few copies` : `${plural(short, 'pin')} under-replicated`
    )
  }
})
