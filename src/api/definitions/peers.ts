/** Routes for members, drains and join links. */
import type { Codec } from '../../base/encoding/json-codec.ts'
import {
  boolean,
  checked,
  choice,
  cid,
  int64,
  integer,
  listOf,
  mark,
  maybe,
  multiaddr,
  optional,
  peerId,
  struct,
  text
} from '../../base/encoding/json-codec.ts'
import type { BlockedPinCode, DrainStatus } from '../../features/repair/drains/status.ts'
import { define, route } from './definition.ts'

export const memberJson = struct({
  id: peerId,
  name: text.about('the peer name; empty if unknown'),
  kind: choice(['server', 'tab']),
  state: choice(['present', 'awaited', 'silent', 'gone']),
  lastSeen: optional(int64).about('when the peer was last seen, as Unix time in ms; omitted if it has never been seen'),
  host: optional(text).about('the hashed ID of its machine; omitted if the peer announces none')
}).about({ title: 'Member' })

const blockedCode = choice<BlockedPinCode>([]).about({ description: 'identifies the reason', enum: undefined })

export const drainJson: Codec<DrainStatus> = struct(
  {
    removed: mark.about('true if the peer was removed'),
    peer: peerId,
    draining: boolean,
    complete: boolean.about('true if the peer is draining, and can be removed without losing a replica'),
    online: boolean.about('true if the peer responds to requests'),
    reconciler: maybe(peerId),
    allocated: integer.about('number of pins allocated to the peer'),
    unprotected: integer.about(
      'number of those pins that only Go or pinswarm 0.2.0 peers hold, which have no retention'
    ),
    unconfirmed: maybe(integer.about(
      'number of pins with factor -1 and retained copies that no other server confirms; null until `allocated` is 0'
    )),
    blocked: integer.about('number of pins that cannot leave the peer at present'),
    verification: optional(struct({
      pins: integer.about('number of pins that other servers have to check'),
      checked: integer,
      bytes: integer.about('bytes that the running checks have read')
    })),
    statusOnly: optional(integer)
      .about('number of pins that only Go peers or earlier releases confirm, which check no blocks'),
    hasGap: mark.about('true if changes of the pinset are missing, so that the drain cannot complete'),
    removalsPaused: optional(boolean).about('true if the reconciler is new, and removes no replicas yet'),
    blockedPins: listOf(
      struct({
        cid,
        reason: text.about('why the pin is blocked; the list has at most 100 pins'),
        code: optional(blockedCode)
      })
    )
  },
  { hasGap: 'history_gap' }
).about({ title: 'DrainStatus' })

const role = choice(['member', 'reader'])

export const peersApi = define({
  members: route('GET', '/members', ['read'], { response: listOf(memberJson) }).about({
    summary: 'List all members, including servers that stopped sending metrics',
    returns: 'the members, starting with this peer',
    failures: { 404: 'this peer does not support listing members' }
  }),
  peerDrain: route('POST', '/peers/:peer/drain', ['admin']).about({
    summary: 'Start to move all pins of a peer to other peers',
    returns: 'the peer is draining',
    failures: {
      409: 'repair is off, the peer is not a member, or this peer is not trusted',
      500: 'this peer is a follower'
    }
  }),
  peerDrainStatus: route('GET', '/peers/:peer/drain', ['read'], { response: drainJson }).about({
    summary: 'Get the progress of a drain',
    description: 'Each request scans the pinset.',
    returns: 'the status, also for a peer that is not draining',
    failures: { 500: 'failed to read the pinset, or to query a peer' }
  }),
  peerDrainCancel: route('DELETE', '/peers/:peer/drain', ['admin']).about({
    summary: 'Cancel a drain',
    returns: 'the peer is not draining',
    failures: { 409: 'this peer is not trusted', 500: 'this peer is a follower' }
  }),
  invite: route('GET', '/invite', ['invite'], {
    query: {
      role: optional(role).about('the role of the joining peer. The default is `member`, or `reader` with rewards'),
      secret: optional(choice(['true', 'false'])).about('`false` omits the cluster secret')
    },
    response: struct({
      fragment: checked(text, (fragment) => fragment.startsWith('join='), 'fragment: not a join link')
        .about('the URL fragment of the join link, after the #'),
      hasSecret: boolean,
      role,
      clusterName: text,
      addresses: listOf(multiaddr)
    }).about({ title: 'Invite' }),
    noStore: true
  }).about({
    summary: 'Create a join link for a browser',
    description:
      'The link includes the cluster secret only for authorized requests. A request is authorized if it is authenticated, carries a token with the `invite` scope, or carries the token from the `invite.token` file of the peer.',
    returns: 'the join link',
    failures: {
      400: 'unknown role',
      404: 'this peer does not create join links',
      409:
        'browsers cannot join: the cluster is closed or has no secret, or this peer has no address that browsers can reach'
    }
  })
})
