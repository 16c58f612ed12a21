/** `ipfs-cluster-ctl health replication`. */
import { replicationFromJson } from '../../../../src/api/json/replication.ts'
import { replicationStates } from '../../../../src/replication/report.ts'
import { command, DamageError, optional, UsageError } from '../command.ts'
import { formatPinReplication, formatReplication, pinCount } from '../format/replication.ts'

const states = replicationStates.join(' or ')

export const healthReplication = command({
  description:
    `Counts the pins that have fewer online holders than their minimum replication factor, and names the offline holders. A pin with factor -1 needs two online servers, unless the cluster has only one. The report uses only pings: it does not check that an online holder has the content.

The exit code is 4 if any pin is under-replicated, or 1 if the peer has just started and cannot tell yet. With --list, the exit code does not depend on the pins.`,
  examples: [
    ['health replication', 'print the report'],
    ['health replication --list unavailable', 'list the pins that have no online holder']
  ],
  flags: { list: optional('state', `list the pins in this state: ${states}`) },
  run: async ({ client, flags: { list }, out, signal, program }) => {
    if (list !== undefined) {
      if (!replicationStates.some((state) => state === list)) throw new UsageError(`--list must be ${states}`)
      return await out.values(client.replicationPins(list, { signal }), formatPinReplication)
    }
    const json = await client.replication({ signal })
    await out.value(json, (value) => formatReplication(replicationFromJson(value), program, Date.now()))
    const { counts: { under_replicated: short }, caveats } = replicationFromJson(json)
    if (short === 0) return
    if (caveats.includes('starting')) throw new Error('the peer has just started. Run the command again in a minute')
    throw new DamageError(`${pinCount(short)} under-replicated`)
  }
})
