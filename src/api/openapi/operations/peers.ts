/** OpenAPI operations for peer identity and the peerset. */
import type { Operation } from '../operation.ts'
import { emptyResponse, inQuery, jsonOf, listing, value } from '../operation.ts'
import { goBoolean } from '../parameters.ts'
import { object } from '../schema.ts'
import { ref } from '../values.ts'

export const peerOperations = {
  id: {
    scopes: ['read'],
    summary: 'Get information about this peer',
    answers: value('Peer', 'this peer, including the current state of its IPFS node'),
    failures: { 500: 'failed to get the peer information' }
  },
  version: {
    scopes: ['read'],
    summary: 'Get the version of this peer',
    answers: value('Version', 'the version'),
    failures: {}
  },
  peers: {
    scopes: ['read'],
    summary: 'List the cluster peers',
    answers: listing(ref('Peer'), 'the cluster peers'),
    failures: { 500: 'failed to read the peerset' }
  },
  peerAdd: {
    scopes: ['admin'],
    summary: 'Add a peer to the cluster',
    body: { description: 'the peer to add', content: jsonOf(object({ peer_id: ref('PeerId') })) },
    answers: value('Peer', 'the added peer'),
    failures: { 400: 'invalid request body or peer ID', 500: 'the peer cannot be reached' }
  },
  peerRemove: {
    scopes: ['admin'],
    summary: 'Remove a peer from the cluster',
    path: { peer: { description: 'the ID of the peer to remove', schema: ref('PeerId') } },
    parameters: [
      inQuery(
        'force',
        'remove the peer even if content would be lost, or too few reachable Raft voters would remain to form a majority',
        goBoolean
      )
    ],
    answers: emptyResponse('the peer was removed'),
    failures: {
      400: 'invalid peer ID',
      500: 'failed to remove the peer',
      409:
        'the peer is running and holds the last replica of a pin, or has not been drained; or the removal would leave Raft without a majority; or, with CRDT, the peer is unknown, or is running and repair is off'
    }
  },
  token: {
    scopes: ['admin'],
    summary: 'Create a token that can be used instead of the credentials',
    answers: value('Token', 'the token'),
    failures: { 401: 'authentication is disabled, so this API issues no tokens' }
  }
} satisfies Record<string, Operation>
