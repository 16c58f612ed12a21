/** OpenAPI operations for statements and balances. */
import { statementStates } from '../../../rewards/statements/views.ts'
import { adapterNames } from '../../../rewards/views.ts'
import { inQuery, jsonResponse, type Operation } from '../operation.ts'
import { boolean, choice, integer, listOf, object, orNull, text } from '../schema.ts'
import { ref } from '../values.ts'

const operator = text('a payout address: scheme:address')
const time = integer('Unix time in ms')
const micro = (description: string) => text(`${description}, in millionths of the payout unit`)
const month = text('a month in UTC, such as 2027-01')
const why = text('the reason why nothing is paid, or empty')
const problems = listOf(text())
const head = {
  number: integer(),
  month: text('such as 2027-01; empty if the payer chose the last epoch instead'),
  through: integer('the last epoch of the period'),
  begin: time,
  end: time,
  issuedAt: time,
  unit: text(),
  totalMicro: micro('the total to pay'),
  payment: orNull(object({ at: time, reference: text() }))
}
const line = {
  operator,
  broughtMicro: micro('the amount brought forward'),
  earnedMicro: micro('the sum of the epochs'),
  amountMicro: micro('the amount to pay'),
  carriedMicro: micro('the amount carried forward'),
  why
}
const open = listOf(object({
  first: integer(),
  last: integer(),
  begin: time,
  end: time,
  state: choice(['unaudited', 'closing', 'unsigned', 'incomplete', 'wrong'])
}))
const grants = listOf(object({ epoch: integer(), begin: time, like: integer(), reason: text() }))
const withholding = object({ operator, reason: text() })
const next = { month, at: time, amountMicro: micro('the amount that the next statement would pay so far') }
const balanceMicro = micro('the amount that is earned, but not yet payable by a statement')
const statement = object({
  ...head,
  state: choice(statementStates),
  root: orNull(text('the Merkle root of the payments')),
  epochs: listOf(integer()),
  grants,
  open,
  lines: listOf(object(line)),
  remarks: listOf(text())
})

const off = { 404: 'rewards are not enabled on this peer' }
const failures = {
  ...off,
  400: 'invalid parameter',
  409: 'the operation is not possible; the message gives the reason'
}
const ofStatement = {
  failures,
  path: { statement: { description: 'the number or the month of a statement, or `last`', schema: text() } }
}
const period = [
  inQuery('month', 'the month of the statement', month),
  inQuery('through', 'the last epoch of the statement, instead of a month', integer())
]
const required = (name: string, description: string) => inQuery(name, `${description} (required)`, text())
const address = required('address', 'a payout address, or the ID of an admitted peer')
const reason = required('reason', 'the reason, which every member can read')

export const statementOperations = {
  rewardsBalance: {
    summary: 'Get the balance, the next payment and the past payments of a peer',
    failures: { ...off, 400: 'invalid peer ID' },
    path: { peer: { description: 'the peer ID of a member', schema: ref('PeerId') } },
    answers: {
      200: jsonResponse(
        'one account for each payout address that the peer has had, the current one first',
        object({
          accounts: listOf(object({
            operator,
            unit: text(),
            balanceMicro,
            dueMicro: micro('the amount in statements that are not marked as paid'),
            paidMicro: micro('the amount in statements that are marked as paid'),
            next: object({ ...next, why }),
            statements: listOf(object({ ...head, ...line }))
          })),
          problems
        })
      )
    }
  },
  rewardsStatements: {
    summary: 'List the statements, and get the next one',
    failures: off,
    answers: {
      200: jsonResponse(
        'the statements, newest first; `terms` and `next` are null if the community pays by daily payout files',
        object({
          terms: orNull(
            object({ fromEpoch: integer(), begin: time, unit: text(), decimals: integer(), minimumMicro: integer() })
          ),
          next: orNull(object(next)),
          balanceMicro,
          statements: listOf(object(head)),
          open,
          withheld: listOf(withholding),
          problems
        })
      )
    }
  },
  rewardsIssue: {
    summary: 'Sign the statement of a period, unless it exists. Only the payer can do this',
    failures,
    parameters: [
      ...period,
      inQuery('skip-open', 'leave epochs that cannot be paid yet for a later statement', boolean())
    ],
    answers: { 200: jsonResponse('the signed statement', statement) }
  },
  rewardsPreview: {
    summary: 'Preview the statement of a period',
    failures,
    parameters: period,
    answers: { 200: jsonResponse('a draft, or the signed statement if it exists', statement) }
  },
  rewardsStatement: {
    ...ofStatement,
    summary: 'Get a statement, recomputed by this peer',
    answers: { 200: jsonResponse('the statement, with one line per address', statement) }
  },
  rewardsStatementFile: {
    ...ofStatement,
    summary: 'Get the payout file of a statement',
    parameters: [
      inQuery('format', '`payout` selects the format set in the reward policy', choice(['payout', ...adapterNames]))
    ],
    answers: { 200: jsonResponse('the file name and content', object({ name: text(), text: text() })) }
  },
  rewardsPaid: {
    ...ofStatement,
    summary: 'Mark a statement as paid. Only the payer can do this',
    parameters: [
      required('reference', 'the reference of the payment, which every member can read'),
      inQuery('date', 'the date of the payment, such as 2027-02-03; today by default', text())
    ],
    answers: { 200: jsonResponse('the statement', statement) }
  },
  rewardsWithhold: {
    summary: 'Withhold an address from future statements. Only the payer can do this',
    failures,
    parameters: [address, reason],
    answers: { 200: jsonResponse('the address is withheld', withholding) }
  },
  rewardsRelease: {
    summary: 'Stop withholding an address. Only the payer can do this',
    failures,
    parameters: [address],
    answers: { 200: jsonResponse('the address is released; the reason is empty', withholding) }
  },
  rewardsGrant: {
    summary: 'Pay epochs that were not audited, by the audit results of another epoch. Only the payer can do this',
    failures,
    parameters: [
      required('epochs', 'an epoch, or a range such as 12-14'),
      reason,
      inQuery('like', 'the epoch whose audit results are used; by default, the last agreed one before', integer())
    ],
    answers: { 200: jsonResponse('the epochs are granted', object({ grants })) }
  }
} satisfies Readonly<Record<string, Operation>>
