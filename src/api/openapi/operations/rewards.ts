/** OpenAPI operations for rewards. */
import { fileFormats, verdicts } from '../../../rewards/views.ts'
import { answer, inQuery, type Operation } from '../operation.ts'
import { choice, integer, listOf, object, orNull, type Schema, text } from '../schema.ts'
import { ref } from '../values.ts'

const integers = (...names: readonly string[]): Readonly<Record<string, Schema>> =>
  Object.fromEntries(names.map((name) => [name, integer()]))

const peer = ref('PeerId')
const operator = text('a payout address: scheme:address')
const time = integer('unix ms')
const amountMicro = text('millionths of the unit')
const head = {
  epoch: integer(),
  begin: time,
  state: choice(['agreed', 'unsigned', 'incomplete', 'wrong']),
  unit: text()
}
const line = { peer, operator, amountMicro, why: text(), ...integers('bytes', 'passed', 'missed', 'late', 'absent') }
const audit = object({
  auditor: peer,
  at: time,
  verdict: choice(verdicts),
  bytes: integer(),
  question: text(),
  reason: text()
})
const terms = object({
  unit: text(),
  auditors: listOf(peer),
  ...integers('fromEpoch', 'rateMicroPerTiB', 'poolMicro', 'slots', 'slotSeconds'),
  ...integers('deadlineMs', 'missFactor', 'copies', 'operatorMaxBytes')
})
const overview = object({
  self: peer,
  payer: peer,
  offered: integer('bytes that this peer gives'),
  problems: listOf(text()),
  now: orNull(object({ epoch: integer(), ends: time, terms, next: orNull(terms) })),
  owners: listOf(object({ peer, name: text(), operator, claimed: operator, standing: text() })),
  epochs: listOf(object({ ...head, bytes: integer(), amountMicro }))
})

const off = { 404: 'this peer has no rewards' }
const failures = { ...off, 400: 'a parameter cannot be read', 409: 'it cannot be done; the message says why' }
const ofPeer = { failures, path: { peer: { description: 'a member', schema: peer } } }
const ofEpoch = { failures, path: { epoch: { description: 'its number, or `last`', schema: text() } } }

export const rewardsOperations = {
  rewards: {
    summary: 'The terms, the owners, and the last 30 epochs',
    answers: { 200: answer('`now` is null until the policy has arrived', overview) },
    failures: off
  },
  rewardsPeer: {
    ...ofPeer,
    summary: 'What a peer earned, and its audits',
    parameters: [inQuery('epoch', 'the audits of this epoch, in place of the last two', text())],
    answers: {
      200: answer('the newest first', object({ epochs: listOf(object({ ...head, ...line })), audits: listOf(audit) }))
    }
  },
  rewardsAdmit: {
    ...ofPeer,
    summary: 'At the payer: pay a peer from the next epoch on',
    parameters: [inQuery('pay-to', 'for a peer that has sent no claim', operator)],
    answers: { 200: answer('it is admitted', object({ peer, operator, ...integers('seq', 'fromEpoch') })) }
  },
  rewardsVouch: {
    ...ofPeer,
    summary: 'Say that a peer has the same owner as this one',
    answers: { 200: answer('the payer can admit it now', object({ peer, operator })) }
  },
  rewardsAudit: {
    ...ofPeer,
    summary: 'Audit a peer now, without effect on its pay',
    answers: { 200: answer('the verdict', audit) }
  },
  rewardsEpoch: {
    ...ofEpoch,
    summary: 'A closed epoch, recomputed by this peer',
    answers: {
      200: answer(
        'a line for each peer',
        object({
          ...head,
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
    summary: 'The signed records that an epoch is computed from',
    answers: {
      200: answer(
        'all of them',
        object({ clusterName: text(), payer: peer, epoch: integer(), records: listOf(text('base64')) })
      )
    }
  },
  rewardsFile: {
    ...ofEpoch,
    summary: 'A file to pay from, or the report',
    parameters: [inQuery('format', '`payout` is the one that the policy names', choice(fileFormats))],
    answers: { 200: answer('its name and its content', object({ name: text(), text: text() })) }
  }
} satisfies Readonly<Record<string, Operation>>
