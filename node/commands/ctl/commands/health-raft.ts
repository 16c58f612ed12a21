/** `ipfs-cluster-ctl health raft`. */
import { type RaftJson, raftSummary } from '../../../../src/api/json/raft.ts'
import { command } from '../command.ts'

function formatRaft (raft: RaftJson): string {
  const width = Math.max(0, ...raft.voters.map(({ peername }) => peername.length))
  return [
    `Term ${raft.term}. This peer: ${raft.role}, committed ${raft.commit_index}, applied ${raft.applied_index}, snapshot ${raft.snapshot_index}`,
    ...raft.voters.map(({ id, peername, last_index: last, last_term: term, lag }) => {
      const state = last === null
        ? 'no answer'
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
  description: 'Shows who leads a Raft cluster, where the log of each voter ends, and how many entries it is behind.',
  examples: [['health raft', 'may another peer be stopped'], ['--enc json health raft', 'the same for programs']],
  run: async ({ client, out, signal }) => {
    await out.value(await client.raft({ signal }), formatRaft)
  }
})
