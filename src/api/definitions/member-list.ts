/** The routes of the member list. Only servers have them. */
import type { Infer } from '../../base/encoding/json-codec.ts'
import {
  boolean,
  choice,
  int64,
  integer,
  listOf,
  optional,
  peerId,
  struct,
  text
} from '../../base/encoding/json-codec.ts'
import { define, flag, route } from './definition.ts'

const mode = choice(['open', 'restricted', 'closed'])

const listedPeer = struct({
  id: peerId,
  name: text.about('empty if unknown'),
  role: optional(choice(['manager', 'member', 'reader', 'revoked'])).about('omitted if the peer is not listed'),
  access: choice(['write', 'read', 'none']).about('what the responding peer allows it at present'),
  kind: optional(choice(['server', 'tab'])).about('omitted if the responding peer has never seen it'),
  online: boolean,
  lastSeen: optional(int64).about('when the responding peer last saw it, as Unix time in ms; omitted if unknown'),
  list: choice(['current', 'outdated', 'none', 'unknown']).about(
    'its copy of the list. `none`: a Go peer, an earlier release, or a peer that must join again to get the key'
  )
}).about({ title: 'ListedPeer' })

const status = struct({
  key: optional(text).about('the public key; omitted if this peer has no member list'),
  mode,
  isManager: boolean,
  isNew: optional(boolean).about('this server has never met another, so its first invitation creates the list'),
  isFollower: optional(boolean).about('this server runs in follower mode. A new key ends that at its next start'),
  peers: listOf(listedPeer).about('this peer, then all other known or listed peers, except for forgotten tabs'),
  removed: optional(listOf(struct({ id: peerId, name: text })))
    .about('the recently removed servers that are not among `peers`. They keep their access until they are revoked')
}).about({ title: 'MemberListStatus' })

const decisions = {
  members: optional(listOf(peerId)).about('if the mode changes: peers to list as members'),
  readers: optional(listOf(peerId)).about('if the mode changes: peers to list as readers'),
  unlisted: optional(listOf(peerId)).about('if the mode changes: peers that stay unlisted, and lose their rights'),
  force: optional(boolean).about('skips the checks for a last replica, and for unknown changes of a new member'),
  dryRun: optional(boolean).about('runs the checks and returns `mode`, `undecided` and `demoted`, but changes nothing')
}

const result = struct({
  mode: mode.about('the mode after the change'),
  previousMode: mode,
  undecided: listOf(listedPeer).about('in a dry run, the unlisted peers that would lose rights and need a decision'),
  demoted: listOf(listedPeer).about('listed members that become readers, because `trusted_peers` excluded them'),
  unconfirmed: listOf(listedPeer).about('the peers that have not confirmed the change'),
  remaining: optional(struct({
    read: choice(['no', 'through_peers', 'yes']).about('whether it can read new content, also under a new identity'),
    write: choice(['no', 'on_peers', 'everywhere']).about('`everywhere`: one of `peers` is a member'),
    peers: listOf(listedPeer).about('the peers that lack the list, and therefore do not enforce it'),
    kubo: boolean.about('a peer uses kubo, which serves any CID that it stores'),
    links: optional(integer).about('how many private links that it created still work'),
    linksWithoutCreator: optional(integer).about('how many working private links are from releases up to 0.4.0')
  })).about('after a revocation, what the revoked peer can still do'),
  warnings: listOf(text).about('the steps that failed after the list was changed. Repeat the request to retry them')
}).about({ title: 'MemberListChange' })

export type ListedPeer = Infer<typeof listedPeer>
export type MemberListStatus = Infer<typeof status>
export type MemberListChange = Infer<typeof result>
export type RoleDecisions = Omit<Infer<typeof memberListApi.memberMode.body>, 'mode'>

export const memberListApi = define({
  memberList: route('GET', '/members/list', ['read'], { response: status }).about({
    summary: 'Get the member list',
    returns: 'the mode and the roles, also in a cluster without a list'
  }),
  memberMode: route('POST', '/members/mode', ['admin'], {
    needs: 'admin',
    body: struct({ mode: choice(['restricted', 'closed']), ...decisions }),
    maxBody: 1_000_000,
    response: result
  }).about({
    summary: 'Set the rights of unlisted peers',
    returns: 'the result',
    failures: { 409: 'this peer is not a manager, a peer needs a decision, or the change needs `force`' }
  }),
  memberKey: route('POST', '/members/key', ['admin'], {
    needs: 'admin',
    query: {
      'if-new': flag.about('change nothing unless this server has no list, and has never met another')
    },
    response: status
  }).about({
    summary: 'Create or replace the key of the member list',
    returns: 'the list with its new key. All other peers must join again',
    failures: { 409: 'the cluster uses Raft, or the configuration of this peer cannot be edited' }
  }),
  memberForget: route('POST', '/members/forget', ['admin'], {
    needs: 'admin',
    body: struct({ peers: listOf(peerId) }),
    maxBody: 1_000_000,
    response: result
  }).about({
    summary: 'Forget closed browser tabs',
    description:
      'They are revoked and no longer listed, but can return with a new invitation. The mode does not change.',
    returns: 'the result',
    failures: { 409: 'this peer is not a manager, or one of the peers is not a closed tab with a role' }
  }),
  memberSet: route('POST', '/members/:peer', ['admin'], {
    needs: 'admin',
    body: struct({ role: choice(['member', 'reader', 'revoked']), ...decisions }),
    maxBody: 1_000_000,
    response: result
  }).about({
    summary: 'Set the role of a peer, or revoke it',
    description: 'A revocation ends open mode.',
    returns: 'the result',
    failures: { 409: 'this peer is not a manager, a peer needs a decision, or the change is refused' }
  })
})
