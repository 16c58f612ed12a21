/** Shows an owner's balance and next payment, and the payer's next statement. */
import type { JSX } from 'preact'
import { clientOf } from '../../../../src/api/client/client-of.ts'
import { statementsApi } from '../../../../src/api/definitions/statements.ts'
import type { AccountJson, StatementHeadJson } from '../../../../src/features/rewards/statements/views.ts'
import { dateText, openText, paymentText, spanText } from '../../../../src/features/rewards/statements/views.ts'
import { money } from '../../../../src/features/rewards/views.ts'
import { type Column, Notice, Panel, Table } from '../../ui/index.ts'
import { Pending, type RewardsProps, usePolled } from './parts.tsx'

type Figure = readonly [name: string, value: string, note: string]

const Figures = ({ all }: { readonly all: readonly Figure[] }): JSX.Element => (
  <dl class="figures">
    {all.map(([name, value, note]) => (
      <div key={name}>
        <dt>{name}</dt>
        <dd>{value}</dd>
        <dd>{note}</dd>
      </div>
    ))}
  </dl>
)

const Problems = ({ all }: { readonly all: readonly string[] }): JSX.Element =>
  <>{all.map((problem) => <Notice key={problem} tone="warning">{problem}</Notice>)}</>

/** A statement, with the amount that it pays and the reason if that is zero. */
type Row = StatementHeadJson & { readonly amountMicro: string, readonly why: string }

const columns: ReadonlyArray<Column<Row>> = [
  { key: 'period', title: 'Period', cell: (row) => row.month || spanText(row) },
  { key: 'amount', title: 'Amount', numeric: true, cell: ({ amountMicro, unit }) => money(amountMicro, unit) },
  { key: 'payment', title: 'Payment', cell: (row) => row.why || paymentText(row) }
]
const shownStatements = 12

const Statements = (
  { caption, rows }: { readonly caption: string, readonly rows: readonly Row[] }
): JSX.Element | null =>
  rows.length === 0
    ? null
    : (
      <Table
        caption={caption}
        columns={columns}
        rows={rows.slice(0, shownStatements)}
        keyOf={({ number }) => String(number)}
      />
    )

function Account ({ operator, unit, balanceMicro, dueMicro, paidMicro, next, statements }: AccountJson): JSX.Element {
  const planned = `With the statement for ${next.month}, from ${dateText(next.at)}`
  return (
    <>
      <Figures
        all={[
          ['Balance', money(balanceMicro, unit), 'Earned, and not yet payable by a statement'],
          dueMicro === '0'
            ? [
              'Next payment',
              money(next.amountMicro, unit),
              next.why === '' ? planned : `${planned}. So far ${next.why}`
            ]
            : ['Next payment', money(dueMicro, unit), 'Due now, in addition to the balance'],
          ['Paid so far', money(paidMicro, unit), `To ${operator}`]
        ]}
      />
      <Statements caption={`Statements for ${operator}`} rows={statements} />
    </>
  )
}

/** Shows nothing for a peer that was never admitted, or if the community pays by daily payout files. */
export function Balance ({ session, peer }: RewardsProps & { readonly peer: string }): JSX.Element | null {
  const [loaded, reload] = usePolled(
    session,
    `balance ${peer}`,
    async (signal) => await clientOf(statementsApi, session.client.json, { signal }).rewardsBalance({ peer })
  )
  if (loaded.kind !== 'loaded') return <Pending loaded={loaded} reload={reload} />
  const { accounts, problems } = loaded.value
  return accounts.length === 0 ? null : (
    <Panel title="Payments">
      {accounts.map((account) => <Account key={account.operator} {...account} />)}
      <Problems all={problems} />
    </Panel>
  )
}

export function NextStatement ({ session }: RewardsProps): JSX.Element | null {
  const [loaded, reload] = usePolled(
    session,
    'statements',
    async (signal) => await clientOf(statementsApi, session.client.json, { signal }).rewardsStatements()
  )
  if (loaded.kind !== 'loaded') return <Pending loaded={loaded} reload={reload} />
  const { terms, next, balanceMicro, statements, open, withheld, problems } = loaded.value
  if (terms === null || next === null) return null
  const { unit, minimumMicro } = terms
  return (
    <Panel title="Statements">
      <Figures
        all={[
          [
            'Next statement',
            money(next.amountMicro, unit),
            `So far, for ${next.month}. Issue it from ${dateText(next.at)}`
          ],
          ['All balances', money(balanceMicro, unit), `The minimum payout is ${money(minimumMicro, unit)}`]
        ]}
      />
      <p class="muted">
        To issue it: <code>pinswarm rewards statement --month {next.month}</code>
      </p>
      <Problems
        all={[
          ...problems,
          ...open.map((epochs) => `Not payable yet: ${openText(epochs)}`),
          ...withheld.map(({ operator, reason }) => `Withheld: ${operator} (${reason})`)
        ]}
      />
      <Statements
        caption="Issued statements"
        rows={statements.map((head) => ({ ...head, amountMicro: head.totalMicro, why: '' }))}
      />
    </Panel>
  )
}
