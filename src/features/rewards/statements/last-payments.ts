/**
 * Pays the balance of an owner who has left, even if it is below the minimum payout. This is called a last payment. A
 * statement that makes one links to a copy of the policy without a minimum, and explicitly withholds all other balances
 * below the minimum. Verifying such a statement needs no special rule, so every release that supports statements can do
 * it.
 */
import type { Body } from '../ledger/records.ts'
import type { Chain } from './book.ts'
import { linesIn } from './judge.ts'
import type { WithholdingJson } from './views.ts'

/** The reason recorded for each balance below the minimum that is withheld in a statement with last payments. */
export const belowMinimum = 'below the minimum payout'

/**
 * Returns a copy of the policy without a minimum payout. The copy never applies to an epoch, because the original has a
 * higher version.
 */
export const withoutMinimum = ({ policy: { body }, terms }: Chain): Body<'policy'> => ({
  ...body,
  version: body.version - 1,
  statements: { ...terms, minimumMicro: 0 }
})

export const paysBelowMinimum = ({ terms }: Chain, body: Body<'statement'>): boolean =>
  linesIn(body).some(({ amount }) => amount > 0n && amount < terms.minimumMicro)

/**
 * Returns the payout addresses whose balances must be withheld in a statement with last payments, or undefined if no
 * last payment is due. `body` is the ordinary statement, which applies the minimum payout; the caller then recomputes
 * it without the minimum. A last payment is due to an address that no admitted peer uses after the statement's period.
 */
export function withheldForLastPayments (
  { roster, terms }: Chain,
  body: Body<'statement'>
): WithholdingJson[] | undefined {
  const inUse = new Set(
    [...roster.admitted.values(), ...roster.paidIn(body.through + 1)].map((each) => each.body.operator)
  )
  const withheld = new Set(body.withheld.map(({ operator }) => operator))
  const small = linesIn(body).filter(({ operator, amount }) => amount === 0n && !withheld.has(operator))
  const waiting = small.filter(({ operator, carried }) => inUse.has(operator) || carried < 10 ** (6 - terms.decimals))
  if (waiting.length === small.length) return undefined
  return [...body.withheld, ...waiting.map(({ operator }) => ({ operator, reason: belowMinimum }))]
}
