/** Routes for rewards. Only servers have them. */
import {
  boolean,
  checked,
  choice,
  integer,
  listOf,
  object,
  optional,
  peerId,
  text
} from '../../base/encoding/json-codec.ts'
import {
  auditJson,
  declinedJson,
  epochJson,
  fileFormats,
  fileJson,
  operator,
  overviewJson,
  peerRewardsJson,
  recordsJson,
  removedJson,
  summaryJson
} from '../../features/rewards/views.ts'
import { emptyResponse } from '../openapi/operation.ts'
import { define, optionalFeature, route } from './definition.ts'

export const off = { 404: 'rewards are not enabled on this peer' }
export const failures = {
  ...off,
  400: 'invalid parameter',
  409: 'the operation is not possible; the message gives the reason'
}
const ofEpoch = {
  failures,
  path: { epoch: { description: 'the epoch number, or `last`', schema: { type: 'string' } } }
}

const reason = optional(
  checked(
    text,
    (line) => line.length <= 500 && !/\p{Cc}/u.test(line),
    'the reason must be one line of at most 500 characters'
  )
).about('the reason, which every member can read; at most 500 characters')

export const rewardsApi = define({
  rewards: route('GET', '/rewards', ['read'], { query: { optional: optionalFeature }, response: overviewJson }).about({
    summary: 'Get the reward terms, the peer owners and the last 30 epochs',
    returns: 'the rewards overview; the `now` field is null until this peer has received the reward policy',
    answers: emptyResponse('rewards are not enabled, and `optional` is set'),
    failures: off
  }),
  rewardsSummary: route('GET', '/rewards/summary', ['read'], { response: summaryJson }).about({
    summary: 'Get the figures that a community can publish, without any payout address',
    returns:
      'the newest terms, the capacity of the admitted peers, and what one TB earned last month or else this month',
    failures: { ...off, 409: failures[409] }
  }),
  rewardsPeer: route('GET', '/rewards/peers/:peer', ['read'], {
    query: { epoch: optional(text).about('return the audits of this epoch instead of the last two epochs') },
    response: peerRewardsJson
  }).about({
    failures,
    summary: 'Get the earnings and audits of a peer',
    returns: 'the epochs and audits, newest first'
  }),
  rewardsAdmit: route('POST', '/rewards/peers/:peer/admit', ['admin'], {
    query: {
      'pay-to': optional(text).about('the payout address (scheme:address), for a peer that has not announced its own')
    },
    response: object({ peer: peerId, operator, seq: integer, fromEpoch: integer })
  }).about({
    failures,
    summary:
      'Approve a peer to earn rewards, starting with the next epoch. Only the peer that pays rewards can do this',
    returns: 'the peer was admitted'
  }),
  rewardsResume: route('POST', '/rewards/resume', ['admin'], { response: object({ wasWaiting: boolean }) }).about({
    summary: 'Let the payer sign without waiting for a member to confirm its ledger',
    returns: 'the payer is signing',
    failures: { ...off, 409: 'this peer is not the payer' }
  }),
  rewardsReject: route('POST', '/rewards/peers/:peer/reject', ['admin'], {
    query: { reason },
    response: object({ peer: peerId, operator })
  }).about({
    failures,
    summary: 'Decline the pending claim of a peer. Only the peer that pays rewards can do this',
    returns: 'the claim was rejected'
  }),
  rewardsRemove: route('POST', '/rewards/peers/:peer/remove', ['admin'], {
    query: { reason },
    response: removedJson
  }).about({
    failures,
    summary: 'End the pay of a peer with the current epoch, and drain it. Only the peer that pays rewards can do this',
    returns: 'the peer was removed'
  }),
  rewardsLeave: route('POST', '/rewards/leave', ['admin'], {
    response: object({
      peer: peerId,
      left: boolean.about('true if the payer has confirmed that other peers hold the pins')
    })
  }).about({
    summary: 'Ask the payer to drain this peer, and then to end its pay',
    returns: 'the request is in the ledger',
    failures: { ...off, 409: failures[409] }
  }),
  rewardsVouch: route('POST', '/rewards/peers/:peer/vouch', ['admin'], {
    response: object({ peer: peerId, operator })
  }).about({
    failures,
    summary: 'Confirm that a peer has the same owner as this peer',
    returns: 'the ownership was confirmed, so the payer can now admit the peer to rewards'
  }),
  rewardsDeclined: route('GET', '/rewards/declined', ['read'], { response: listOf(declinedJson) }).about({
    failures,
    summary: 'List the pins and names that this peer has declined',
    returns: 'the files'
  }),
  rewardsDecline: route('POST', '/rewards/declined/:cid', ['admin']).about({
    failures,
    summary: 'Decline a pin on this peer, or for a version its whole name',
    description: 'It is no longer audited or paid. The copy is deleted once enough other machines have theirs.',
    returns: 'the pin is declined'
  }),
  rewardsAccept: route('DELETE', '/rewards/declined/:cid', ['admin']).about({
    failures,
    summary: 'Accept a declined pin or name again',
    returns: 'the pin is no longer declined'
  }),
  rewardsAudit: route('POST', '/rewards/peers/:peer/audit', ['admin'], { response: auditJson }).about({
    failures,
    summary: 'Audit a peer now, without affecting its rewards',
    returns: 'the audit result'
  }),
  rewardsEpoch: route('GET', '/rewards/epochs/:epoch', ['read'], { response: epochJson }).about({
    ...ofEpoch,
    summary: 'Get the report of a closed epoch, recomputed by this peer',
    returns: 'the report, with one line per peer'
  }),
  rewardsRecords: route('GET', '/rewards/epochs/:epoch/records', ['read'], { response: recordsJson }).about({
    ...ofEpoch,
    summary: 'Get the signed records that an epoch is computed from',
    returns: 'all records of the epoch'
  }),
  rewardsFile: route('GET', '/rewards/epochs/:epoch/file', ['read'], {
    query: {
      format: optional(choice(fileFormats))
        .about('the file format; `payout` selects the format set in the reward policy')
    },
    response: fileJson
  }).about({
    ...ofEpoch,
    summary: 'Get the payout file or the report of an epoch',
    returns: 'the file name and content'
  })
})
