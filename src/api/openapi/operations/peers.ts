/** OpenAPI operations for peer identity and the peerset. */
import type { Operation } from '../operation.ts'
import { emptyResponse, inQuery, jsonOf, jsonResponse, listing, value } from '../operation.ts'
import { goBoolean } from '../parameters.ts'
import { boolean, choice, listOf, object, text } from '../schema.ts'
import { ref } from '../values.ts'

const drained = { peer: { description: 'the ID of the peer', schema: ref('PeerId') } }

const joinPageState = {
  200: jsonResponse(
    'the state of the join page',
    object({
      enabled: boolean(),
      sites: listOf(object({
        url: text('the URL of the page'),
        address: text('the multiaddr of the WebSocket on the same port'),
        is_private: boolean('whether only the local network can reach the host')
      })),
      problem: text('why no other device can open the page'),
      fingerprint: text('the SHA-256 fingerprint of the certificate, if the peer generated it')
    }, ['problem', 'fingerprint'])
  )
}
const needsAdmin = { 403: 'the caller has no admin rights' }

export const peerOperations = {
  id: {
    summary: 'Get information about this peer',
    answers: value('Peer', 'this peer, including the current state of its IPFS node'),
    failures: { 500: 'failed to get the peer information' }
  },
  version: { summary: 'Get the version of this peer', answers: value('Version', 'the version'), failures: {} },
  peers: {
    summary: 'List the cluster peers',
    answers: listing('Peer', 'the cluster peers'),
    failures: { 500: 'failed to read the peerset' }
  },
  members: {
    summary: 'List all members, including servers that stopped sending metrics',
    answers: { 200: jsonResponse('the members, starting with this peer', listOf(ref('Member'))) },
    failures: { 404: 'this peer does not support listing members' }
  },
  peerAdd: {
    summary: 'Add a peer to the cluster',
    body: { description: 'the peer to add', content: jsonOf(object({ peer_id: ref('PeerId') })) },
    answers: value('Peer', 'the added peer'),
    failures: { 400: 'invalid request body or peer ID', 500: 'the peer cannot be reached' }
  },
  peerRemove: {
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
      500:
        'the peer is running and holds the last replica of a pin, or has not been drained; or the removal would leave Raft without a majority; or, with CRDT, the peer is unknown, or is running and repair is off'
    }
  },
  peerDrain: {
    summary: 'Start to move all pins of a peer to other peers',
    path: drained,
    answers: emptyResponse('the peer is draining'),
    failures: {
      400: 'invalid peer ID',
      500: 'repair is off, the peer is not a member, or this peer is a follower or is not trusted'
    }
  },
  peerDrainStatus: {
    summary: 'Get the progress of a drain',
    description: 'Each request scans the pinset.',
    path: drained,
    answers: value('DrainStatus', 'the status, also for a peer that is not draining'),
    failures: { 400: 'invalid peer ID', 500: 'failed to read the pinset, or to query a peer' }
  },
  peerDrainCancel: {
    summary: 'Cancel a drain',
    path: drained,
    answers: emptyResponse('the peer is not draining'),
    failures: { 400: 'invalid peer ID', 500: 'this peer is a follower or is not trusted' }
  },
  token: {
    summary: 'Create a token that can be used instead of the credentials',
    answers: value('Token', 'the token'),
    failures: { 401: 'authentication is disabled, so this API issues no tokens' }
  },
  invite: {
    summary: 'Create a join link for a browser',
    description:
      'The link includes the cluster secret only for authorized requests. A request is authorized if it is authenticated, carries a token with the `invite` scope, or carries the token from the `invite.token` file of the peer.',
    parameters: [
      inQuery(
        'role',
        'the role of the joining peer. The default is `member`, or `reader` with rewards',
        choice(['member', 'reader'])
      ),
      inQuery('secret', '`false` omits the cluster secret', choice(['true', 'false']))
    ],
    answers: value('Invite', 'the join link'),
    failures: {
      400: 'unknown role',
      404: 'this peer does not create join links',
      409: 'browsers cannot join: the cluster has no secret, or this peer has no address that browsers can reach'
    }
  },
  joinPage: { summary: 'Get the state of the join page for phones', answers: joinPageState, failures: {} },
  joinPageEnable: {
    summary: 'Turn on the join page, and save this in service.json',
    answers: joinPageState,
    failures: { ...needsAdmin, 409: 'browsers cannot join this cluster, or the setting is read-only' }
  },
  joinPageDisable: {
    summary: 'Turn off the join page, and save this in service.json',
    answers: joinPageState,
    failures: { ...needsAdmin, 409: 'the setting is read-only' }
  }
} satisfies Record<string, Operation>
