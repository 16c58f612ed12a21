/** OpenAPI operations for peer identity and the peerset. */
import type { Operation } from '../operation.ts'
import { answer, inQuery, jsonOf, listing, nothing, value } from '../operation.ts'
import { goBoolean } from '../parameters.ts'
import { choice, listOf, object } from '../schema.ts'
import { ref } from '../values.ts'

export const peerOperations = {
  id: {
    summary: 'This peer',
    answers: value('Peer', 'the peer, with what its IPFS says now'),
    failures: { 500: 'the peer cannot tell' }
  },
  version: { summary: 'The version of this peer', answers: value('Version', 'the version'), failures: {} },
  peers: {
    summary: 'The members',
    answers: listing('Peer', 'the members'),
    failures: { 500: 'the peerset cannot be read' }
  },
  members: {
    summary: 'The members, and servers that are silent',
    answers: { 200: answer('this peer first', listOf(ref('Member'))) },
    failures: { 404: 'this peer knows no members but its peers' }
  },
  peerAdd: {
    summary: 'Ask for a member to be one',
    body: { description: 'who', content: jsonOf(object({ peer_id: ref('PeerId') })) },
    answers: value('Peer', 'the member'),
    failures: { 400: 'the body or the peer ID in it cannot be read', 500: 'the peer cannot be reached' }
  },
  peerRemove: {
    summary: 'Remove a member',
    path: { peer: { description: 'its peer ID', schema: ref('PeerId') } },
    parameters: [
      inQuery('force', 'with Raft: remove it even if the remaining reachable voters lack a majority', goBoolean)
    ],
    answers: nothing('it is no member any more'),
    failures: {
      400: 'the peer ID cannot be read',
      500: 'the consensus cannot remove peers, as that of CRDTs, or the removal would cost Raft its majority'
    }
  },
  token: {
    summary: 'A token that stands for the credentials of the request',
    answers: value('Token', 'the token'),
    failures: { 401: 'this API asks for no login, and has no tokens' }
  },
  invite: {
    summary: 'A link by which a browser joins',
    description:
      'The secret of the cluster is in it only for who has logged in, or sends a token for it: the one in `invite.token` of its folder, or one with the scope `invite`.',
    parameters: [
      inQuery('role', 'what the newcomer becomes', choice(['member', 'reader'])),
      inQuery('secret', '`false` leaves it out', choice(['true', 'false']))
    ],
    answers: value('Invite', 'the link'),
    failures: {
      400: 'an unknown role',
      404: 'this peer makes no links',
      409: 'browsers cannot join: the cluster has no secret, or the peer no address that they reach'
    }
  }
} satisfies Record<string, Operation>
