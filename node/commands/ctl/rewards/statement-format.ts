/** Formats statements and balances as text. */
import type {
  AccountJson,
  BalanceJson,
  GrantJson,
  StatementHeadJson,
  StatementJson,
  StatementsJson
} from '../../../../src/features/rewards/statements/views.ts'
import { dateText, openText, paymentText, spanText } from '../../../../src/features/rewards/statements/views.ts'
import { money } from '../../../../src/features/rewards/views.ts'
import { list, shortTable, table } from './format.ts'

export const grantText = ({ epoch, begin, like, reason }: GrantJson): string =>
  `epoch ${epoch} (${dateText(begin)}), paid like epoch ${like}: ${reason}`

const headCells = (head: StatementHeadJson): readonly string[] => [`statement ${head.number}`, spanText(head)]

export function statementText (statement: StatementJson, isBrief: boolean): string {
  const { number, state, unit, totalMicro, epochs, root, lines, grants, open, remarks, payment } = statement
  const rowOf = (line: StatementJson['lines'][number]): readonly string[] => [
    line.operator,
    ...[line.broughtMicro, line.earnedMicro, line.amountMicro, line.carriedMicro].map((each) => money(each, unit)),
    line.why
  ]
  const titles = ['address', 'brought forward', 'earned', 'to pay', 'carried forward', '']
  const isPayable = state === 'verified' && payment === null && totalMicro !== '0'
  return [
    `Statement ${number} for ${spanText(statement)} is ${state === 'draft' ? 'a draft' : state}.\n`,
    `Epochs: ${epochs.length}. To pay: ${money(totalMicro, unit)}${
      state === 'draft' || totalMicro === '0' ? '' : `, ${paymentText(statement)}`
    }.\n`,
    root === null ? '' : `Merkle root: ${root}\n`,
    shortTable('Addresses', lines, isBrief, {
      noun: 'addresses',
      command: state === 'draft' ? 'the same command with --all' : `pinswarm rewards statement --all ${number}`,
      urgent: ['carried forward'],
      stateOf: ({ amountMicro }) => amountMicro === '0' ? 'carried forward' : 'to pay'
    }, (shown) => shown.length === 0 ? [] : [titles, ...shown.map(rowOf)]),
    list('Granted', grants.map(grantText)),
    list('Not included', open.map(openText)),
    list('Remarks', remarks),
    isPayable
      ? `\nThe payer gets the payout file with \`rewards payout --statement ${number}\`, and records the payment with \`rewards paid --reference TEXT ${number}\`.\n`
      : ''
  ].join('')
}

export function statementsText (all: StatementsJson, limit = Infinity): string {
  const { terms, next, balanceMicro, statements, open, withheld, problems } = all
  if (terms === null || next === null) return 'This community pays by daily payout files, so there are no statements.\n'
  const { unit } = terms
  return [
    `Statements start on ${dateText(terms.begin)}, with epoch ${terms.fromEpoch}. Minimum payout: ${
      money(terms.minimumMicro, unit)
    }.\n`,
    `The statement for ${next.month} can be issued from ${dateText(next.at)}. So far it would pay ${
      money(next.amountMicro, unit)
    }. All balances add up to ${money(balanceMicro, unit)}.\n`,
    list('Problems', problems),
    table(
      'Statements',
      statements.slice(0, limit).map((
        head
      ) => [...headCells(head), money(head.totalMicro, head.unit), paymentText(head)])
    ),
    table('Withheld', withheld.map(({ operator, reason }) => [operator, reason])),
    list('Not payable yet (`rewards grant` pays epochs that were not audited)', open.map(openText))
  ].join('')
}

function accountText (
  { operator, unit, balanceMicro, dueMicro, paidMicro, next, statements }: AccountJson,
  limit: number
): string {
  const rows = statements.slice(0, limit).map((line) => [
    ...headCells(line),
    `earned ${money(line.earnedMicro, line.unit)}`,
    line.why === '' ? `${money(line.amountMicro, line.unit)} ${paymentText(line)}` : line.why
  ])
  return [
    `Balance of ${operator}: ${money(balanceMicro, unit)}\n`,
    dueMicro === '0' ? '' : `In addition, ${money(dueMicro, unit)} is in statements that are not marked as paid.\n`,
    `Next payment: ${money(next.amountMicro, unit)} so far, with the statement for ${next.month}, from ${
      dateText(next.at)
    }${next.why === '' ? '' : ` (${next.why})`}\n`,
    `Paid in total: ${money(paidMicro, unit)}\n`,
    table('Statements', rows)
  ].join('')
}

export const balanceText = ({ accounts, problems }: BalanceJson, limit = Infinity): string =>
  accounts.map((account) => accountText(account, limit)).join('\n') + list('Problems', problems)
