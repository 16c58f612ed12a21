/** OpenAPI operations for Raft. */
import type { Operation } from '../operation.ts'
import { emptyResponse, jsonResponse } from '../operation.ts'
import { optional } from '../parameters.ts'
import { choice, integer, listOf, object, orNull, text } from '../schema.ts'
import { ref } from '../values.ts'

const noRaft = 'this peer uses CRDT consensus'

export const raftOperations = {
  raft: {
    summary: 'Get the Raft leader, term and log position of each voter',
    parameters: [optional],
    answers: {
      ...emptyResponse('this peer uses CRDT consensus, and `optional` is set'),
      200: jsonResponse(
        'the Raft state as seen by this peer; the fields of an unreachable voter are null',
        object({
          role: choice(['leader', 'follower', 'candidate', 'joining']),
          leader: text('the peer ID of the leader; empty if there is no leader'),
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
            lag: orNull(integer('number of log entries by which the voter is behind the leader'))
          }))
        })
      )
    },
    failures: { 404: noRaft }
  },
  raftBarrier: {
    summary: 'Wait until this peer has applied every change acknowledged by any member',
    description:
      'The leader exchanges heartbeats with the voters to confirm which changes are committed. After this call, reads from this peer include all earlier changes (they are linearizable).',
    answers: emptyResponse('this peer is up to date'),
    failures: {
      404: noRaft,
      409: 'the Raft leader is a Go peer, which does not support this operation',
      500: 'there is no leader'
    }
  }
} satisfies Readonly<Record<string, Operation>>
