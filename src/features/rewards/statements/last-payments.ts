/**
 * Pays the balance of an owner who has left, even below the minimum payout. Such a statement links to a copy of the
 * policy without a minimum, and withholds the other small balances. It therefore follows the ordinary arithmetic, and
 * every release that knows statements can verify it.
 */
import type { Body } from '../ledger/records.ts'
import type { Chain } from './book.ts'
import { linesIn } from './judge.ts'
import type { WithholdingJson } from './views.ts'

/** The reason with which such a statement withholds a balance. */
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
 * Takes a statement that applies the minimum payout, and returns the addresses that the same statement must withhold
 * under the policy without a minimum. Returns undefined if no last payment is due. A last payment is due to an address
 * that no admitted peer uses after the statement's period.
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
