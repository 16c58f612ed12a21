/** OpenAPI operations for rewards. */
import { adapterNames, fileFormats, ownerStates, verdicts } from '../../../rewards/views.ts'
import { emptyResponse, inQuery, jsonResponse, type Operation } from '../operation.ts'
import { optional } from '../parameters.ts'
import { boolean, choice, integer, listOf, object, orNull, type Schema, text } from '../schema.ts'
import { ref } from '../values.ts'

const integers = (...names: readonly string[]): Readonly<Record<string, Schema>> =>
  Object.fromEntries(names.map((name) => [name, integer()]))

const peer = ref('PeerId')
const operator = text('a payout address: scheme:address')
const time = integer('Unix time in ms')
const amountMicro = text('amount in millionths of the payout unit')
const head = {
  epoch: integer(),
  begin: time,
  state: choice(['agreed', 'unsigned', 'incomplete', 'wrong']),
  unit: text()
}
const line = {
  heldBytes: orNull(integer('the full size of the paid pins that the peer held; null with version 1 of the rules')),
  paidBytes: integer('the bytes that the amount pays for at the full rate'),
  peer,
  operator,
  amountMicro,
  why: text(),
  ...integers('bytes', 'passed', 'missed', 'late', 'absent')
}
const audit = object({
  auditor: peer,
  at: time,
  verdict: choice(verdicts),
  bytes: integer(),
  ...integers('heldBytes', 'duplicateBytes'),
  question: text(),
  reason: text()
}, ['heldBytes', 'duplicateBytes'])
const terms = object({
  unit: text(),
  auditors: listOf(peer),
  ...integers('fromEpoch', 'rateMicroPerTiB', 'poolMicro', 'slots', 'slotSeconds'),
  ...integers('deadlineMs', 'missFactor', 'copies', 'operatorMaxBytes'),
  ...integers('version', 'start', 'auditorsPerOperator', 'closes', 'minAgeSeconds', 'sliceMinBytes', 'closeAfterMs'),
  adapter: choice(adapterNames),
  unpaid: listOf(text('a CID or a peer ID')),
  retryAfterMs: listOf(integer()),
  rules: integer('the version of the ledger rules; absent for version 1'),
  statements: object(integers('minimumMicro', 'decimals'))
}, ['rules', 'statements'])
const overview = object({
  self: peer,
  payer: peer,
  offered: integer('storage that this peer offers, in bytes'),
  problems: listOf(text()),
  now: orNull(object({ epoch: integer(), ends: time, terms, next: orNull(terms) })),
  owners: listOf(
    object({ peer, name: text(), operator, claimed: operator, state: choice(ownerStates), standing: text() })
  ),
  demand: orNull(object(integers('bytes', 'otherPeers', 'ownBytes'))),
  epochs: listOf(object({ ...head, bytes: integer(), amountMicro }))
})

const off = { 404: 'rewards are not enabled on this peer' }
const failures = {
  ...off,
  400: 'invalid parameter',
  409: 'the operation is not possible; the message gives the reason'
}
const ofPeer = { failures, path: { peer: { description: 'the peer ID of a member', schema: peer } } }
const reason = inQuery('reason', 'the reason, which every member can read; at most 500 characters', text())
const ofEpoch = { failures, path: { epoch: { description: 'the epoch number, or `last`', schema: text() } } }

export const rewardsOperations = {
  rewards: {
    summary: 'Get the reward terms, the peer owners and the last 30 epochs',
    parameters: [optional],
    answers: {
      ...emptyResponse('rewards are not enabled, and `optional` is set'),
      200: jsonResponse(
        'the rewards overview; the `now` field is null until this peer has received the reward policy',
        overview
      )
    },
    failures: off
  },
  rewardsSummary: {
    summary: 'Get the figures that a community can publish, without any payout address',
    answers: {
      200: jsonResponse(
        'the newest terms, the capacity of the admitted peers, and what one TB earned last month or else this month',
        object({
          clusterName: text(),
          payer: peer,
          at: time,
          terms,
          minimumMicro: orNull(integer('the minimum payout; null without statements')),
          ...integers('peers', 'storedBytes', 'creditedBytes', 'offeredBytes'),
          earned: orNull(object({ begin: time, end: time, epochs: integer(), microPerTB: amountMicro }))
        })
      )
    },
    failures: { ...off, 409: failures[409] }
  },
  rewardsPeer: {
    ...ofPeer,
    summary: 'Get the earnings and audits of a peer',
    parameters: [inQuery('epoch', 'return the audits of this epoch instead of the last two epochs', text())],
    answers: {
      200: jsonResponse(
        'the epochs and audits, newest first',
        object({ epochs: listOf(object({ ...head, ...line })), audits: listOf(audit) })
      )
    }
  },
  rewardsAdmit: {
    ...ofPeer,
    summary:
      'Approve a peer to earn rewards, starting with the next epoch. Only the peer that pays rewards can do this',
    parameters: [inQuery('pay-to', 'the payout address, for a peer that has not announced its own', operator)],
    answers: { 200: jsonResponse('the peer was admitted', object({ peer, operator, ...integers('seq', 'fromEpoch') })) }
  },
  rewardsResume: {
    summary: 'Let the payer sign without waiting for a member to confirm its ledger',
    answers: { 200: jsonResponse('the payer is signing', object({ wasWaiting: boolean() })) },
    failures: { ...off, 409: 'this peer is not the payer' }
  },
  rewardsReject: {
    ...ofPeer,
    summary: 'Decline the pending claim of a peer. Only the peer that pays rewards can do this',
    parameters: [reason],
    answers: { 200: jsonResponse('the claim was rejected', object({ peer, operator })) }
  },
  rewardsRemove: {
    ...ofPeer,
    summary: 'End the pay of a peer with the current epoch, and drain it. Only the peer that pays rewards can do this',
    parameters: [reason],
    answers: {
      200: jsonResponse(
        'the peer was removed',
        object({
          peer,
          fromEpoch: integer('the first epoch in which the peer earns nothing'),
          draining: boolean(),
          drainError: text('the reason why the drain could not start, or an empty string')
        })
      )
    }
  },
  rewardsLeave: {
    summary: 'Ask the payer to drain this peer, and then to end its pay',
    answers: {
      200: jsonResponse(
        'the request is in the ledger',
        object({ peer, left: boolean('true if the payer has confirmed that other peers hold the pins') })
      )
    },
    failures: { ...off, 409: failures[409] }
  },
  rewardsVouch: {
    ...ofPeer,
    summary: 'Confirm that a peer has the same owner as this peer',
    answers: {
      200: jsonResponse(
        'the ownership was confirmed, so the payer can now admit the peer to rewards',
        object({ peer, operator })
      )
    }
  },
  rewardsAudit: {
    ...ofPeer,
    summary: 'Audit a peer now, without affecting its rewards',
    answers: { 200: jsonResponse('the audit result', audit) }
  },
  rewardsEpoch: {
    ...ofEpoch,
    summary: 'Get the report of a closed epoch, recomputed by this peer',
    answers: {
      200: jsonResponse(
        'the report, with one line per peer',
        object({
          ...head,
          paidBy: choice(['file', 'statement'], 'an epoch that is paid by a statement has no payout file'),
          reportSha256: text(),
          signers: listOf(peer),
          remarks: listOf(text()),
          lines: listOf(object(line))
        })
      )
    }
  },
  rewardsRecords: {
    ...ofEpoch,
    summary: 'Get the signed records that an epoch is computed from',
    answers: {
      200: jsonResponse(
        'all records of the epoch',
        object({ clusterName: text(), payer: peer, epoch: integer(), records: listOf(text('base64')) })
      )
    }
  },
  rewardsFile: {
    ...ofEpoch,
    summary: 'Get the payout file or the report of an epoch',
    parameters: [
      inQuery('format', 'the file format; `payout` selects the format set in the reward policy', choice(fileFormats))
    ],
    answers: { 200: jsonResponse('the file name and content', object({ name: text(), text: text() })) }
  }
} satisfies Readonly<Record<string, Operation>>
