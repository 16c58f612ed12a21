/** Routes for Raft. Only servers have them. */
import { choice, fieldsOf, integer, listOf, nullable, object, peerId, text } from '../../base/encoding/json-codec.ts'
import { emptyResponse } from '../openapi/operation.ts'
import { define, optionalFeature, route } from './definition.ts'

const noRaft = 'this peer uses CRDT consensus'

export const raftApi = define({
  raft: route('GET', '/raft', ['read'], {
    query: { optional: optionalFeature },
    response: object({
      role: choice(['leader', 'follower', 'candidate', 'joining']),
      leader: text.about('the peer ID of the leader; empty if there is no leader'),
      ...fieldsOf(['term', 'commit_index', 'applied_index', 'snapshot_index'], integer),
      voters: listOf(object({
        id: peerId,
        peername: text,
        term: nullable(integer),
        last_index: nullable(integer),
        last_term: nullable(integer.about('term of the last entry; null for a voter that does not report it')),
        lag: nullable(integer.about('number of log entries by which the voter is behind the leader'))
      }))
    })
  }).about({
    summary: 'Get the Raft leader, term and log position of each voter',
    returns: 'the Raft state as seen by this peer; the fields of an unreachable voter are null',
    answers: emptyResponse('this peer uses CRDT consensus, and `optional` is set'),
    failures: { 404: noRaft }
  }),
  raftBarrier: route('GET', '/raft/barrier', ['read'], { noStore: true }).about({
    summary: 'Wait until this peer has applied every change acknowledged by any member',
    description:
      'The leader exchanges heartbeats with the voters to confirm which changes are committed. After this call, reads from this peer include all earlier changes (they are linearizable).',
    returns: 'this peer is up to date',
    failures: {
      404: noRaft,
      409: 'the Raft leader is a Go peer, which does not support this operation',
      500: 'there is no leader'
    }
  })
})
