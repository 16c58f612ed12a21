/** Routes for statements and balances, which are part of the rewards feature. */
import { boolean, checked, choice, codec, listOf, object, optional, text } from '../../base/encoding/json-codec.ts'
import { DecodeError } from '../../base/errors.ts'
import { monthPattern } from '../../features/rewards/month.ts'
import {
  balanceJson,
  grantJson,
  statementJson,
  statementsJson,
  withholdingJson
} from '../../features/rewards/statements/views.ts'
import { adapterNames, fileJson } from '../../features/rewards/views.ts'
import { define, isTrue, route, whole } from './definition.ts'
import { failures, off } from './rewards.ts'

const ofStatement = {
  failures,
  path: { statement: { description: 'the number or the month of a statement, or `last`', schema: { type: 'string' } } }
}

const epoch = optional(whole('the number of an epoch', /^\d{1,9}$/))
const period = {
  month: optional(checked(text, (month) => monthPattern.test(month), 'the month must have the form 2027-01'))
    .about('the month of the statement in UTC, such as 2027-01'),
  through: epoch.about('the last epoch of the statement, instead of a month')
}

const note = codec((value, at) => {
  const line = text.decode(value, at).trim()
  if (line.length <= 200 && /^\P{Cc}+$/u.test(line)) return line
  throw new DecodeError(`the ${at} must be one line of 1 to 200 characters`)
}).about(text.doc)
const address = note.about('a payout address, or the ID of an admitted peer')
const reason = note.about('the reason, which every member can read')
const date = checked(
  text,
  (day) => new Date(day).toJSON() === `${day}T00:00:00.000Z`,
  'the date must have the form 2027-02-03'
)

export const statementsApi = define({
  rewardsBalance: route('GET', '/rewards/peers/:peer/balance', ['read'], { response: balanceJson }).about({
    summary: 'Get the balance, the next payment and the past payments of a peer',
    returns: 'one account for each payout address that the peer has had, the current one first',
    failures: { ...off }
  }),
  rewardsStatements: route('GET', '/rewards/statements', ['read'], { response: statementsJson }).about({
    summary: 'List the statements, and get the next one',
    returns: 'the statements, newest first; `terms` and `next` are null if the community pays by daily payout files',
    failures: off
  }),
  rewardsIssue: route('POST', '/rewards/statements', ['admin'], {
    query: {
      ...period,
      'skip-open': isTrue.about('leave epochs that cannot be paid yet for a later statement').about(boolean.doc)
    },
    response: statementJson
  }).about({
    summary: 'Sign the statement of a period, unless it exists. Only the payer can do this',
    returns: 'the signed statement',
    failures
  }),
  rewardsPreview: route('GET', '/rewards/statement-preview', ['read'], {
    query: period,
    response: statementJson
  }).about({
    summary: 'Preview the statement of a period',
    returns: 'a draft, or the signed statement if it exists',
    failures
  }),
  rewardsStatement: route('GET', '/rewards/statements/:statement', ['read'], { response: statementJson }).about({
    ...ofStatement,
    summary: 'Get a statement, recomputed by this peer',
    returns: 'the statement, with one line per address'
  }),
  rewardsStatementFile: route('GET', '/rewards/statements/:statement/file', ['read'], {
    query: {
      format: optional(choice(['payout', ...adapterNames]))
        .about('`payout` selects the format set in the reward policy')
    },
    response: fileJson
  }).about({ ...ofStatement, summary: 'Get the payout file of a statement', returns: 'the file name and content' }),
  rewardsPaid: route('POST', '/rewards/statements/:statement/paid', ['admin'], {
    query: {
      reference: note.about('the reference of the payment, which every member can read'),
      date: optional(date).about('the date of the payment, such as 2027-02-03; today by default')
    },
    response: statementJson
  }).about({
    ...ofStatement,
    summary: 'Mark a statement as paid. Only the payer can do this',
    returns: 'the statement'
  }),
  rewardsWithhold: route('POST', '/rewards/withheld', ['admin'], {
    query: { address, reason },
    response: withholdingJson
  }).about({
    summary: 'Withhold an address from future statements. Only the payer can do this',
    returns: 'the address is withheld',
    failures
  }),
  rewardsRelease: route('DELETE', '/rewards/withheld', ['admin'], {
    query: { address },
    response: withholdingJson
  }).about({
    summary: 'Stop withholding an address. Only the payer can do this',
    returns: 'the address is released; the reason is empty',
    failures
  }),
  rewardsGrant: route('POST', '/rewards/grants', ['admin'], {
    query: {
      epochs: text.about('an epoch, or a range such as 12-14'),
      reason,
      like: epoch.about('the epoch whose audit results are used; by default, the last agreed one before')
    },
    response: object({ grants: listOf(grantJson) })
  }).about({
    summary: 'Pay epochs that were not audited, by the audit results of another epoch. Only the payer can do this',
    returns: 'the epochs are granted',
    failures
  })
})
