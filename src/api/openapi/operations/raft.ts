/** OpenAPI operations for Raft. */
import type { Operation } from '../operation.ts'
import { answer, nothing } from '../operation.ts'
import { choice, integer, listOf, object, orNull, text } from '../schema.ts'
import { ref } from '../values.ts'

const noRaft = 'this peer has CRDT consensus'

export const raftOperations = {
  raft: {
    summary: 'Leader, term, and how far the log of each voter has come',
    answers: {
      200: answer(
        'as this peer sees it; what a voter does not answer is null',
        object({
          role: choice(['leader', 'follower', 'candidate', 'joining']),
          leader: text('its peer ID; empty where there is none'),
          term: integer(),
          commit_index: integer(),
          applied_index: integer(),
          snapshot_index: integer(),
          voters: listOf(object({
            id: ref('PeerId'),
            peername: text(),
            term: orNull(integer()),
            last_index: orNull(integer()),
            last_term: orNull(integer('term of the last entry; null for a voter that does not report it')),
            lag: orNull(integer('entries behind the leader'))
          }))
        })
      )
    },
    failures: { 404: noRaft }
  },
  raftBarrier: {
    summary: 'Wait until this peer has every change that any member has answered',
    description: 'The leader confirms it by a round of heartbeats. Reads from this peer that follow are linearizable.',
    answers: nothing('it has them'),
    failures: { 404: noRaft, 409: 'the leader is a Go peer', 500: 'there is no leader' }
  }
} satisfies Readonly<Record<string, Operation>>
