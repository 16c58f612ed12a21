/** `ipfs-cluster-ctl health raft`. */
import { raftSummary } from '../../../../../src/api/client/raft-summary.ts'
import type { RaftJson } from '../../../../../src/api/json/raft.ts'
import { command } from '../../command.ts'

function formatRaft (raft: RaftJson): string {
  const width = Math.max(0, ...raft.voters.map(({ peername }) => peername.length))
  return [
    `Term ${raft.term}. This machine: ${raft.role}, committed ${raft.commit_index}, applied ${raft.applied_index}, snapshot ${raft.snapshot_index}`,
    ...raft.voters.map(({ id, peername, last_index: last, last_term: term, lag }) => {
      const state = last === null
        ? 'no response'
        : `${id === raft.leader ? 'leader  ' : 'follower'} | last entry: term ${
          term ?? 'unknown'
        }, index ${last} | lag ${lag}`
      return `${id} | ${peername.padEnd(width)} | ${state}`
    }),
    raftSummary(raft),
    ''
  ].join('\n')
}

export const healthRaft = command({
  description:
    "Shows the leader of a Raft cluster, each voter's last log entry, and how many entries the voter lags behind.",
  examples: [
    ['health raft', 'check whether another machine can be stopped safely'],
    ['--enc json health raft', 'print JSON']
  ],
  run: async ({ client, out, signal }) => {
    await out.value(await client.raft({ signal }), formatRaft)
  }
})
