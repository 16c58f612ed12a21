/**
 * Pays the balance of an owner who has left, even if it is below the minimum payout. A statement with such a last
 * payment links to a copy of the policy that has no minimum, and explicitly withholds all other balances below the
 * minimum. It therefore needs no special rule, and every release that supports statements can verify it.
 */
import type { Body } from '../ledger/records.ts'
import type { Chain } from './book.ts'
import { linesIn } from './judge.ts'
import type { WithholdingJson } from './views.ts'

/** The reason that a statement with last payments gives for withholding the other balances below the minimum. */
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
 * Returns the addresses to withhold when `body`, a statement that applies the minimum payout, is recomputed without the
 * minimum in order to make last payments. A last payment is due to an address that no admitted peer uses after the
 * statement's period. Returns undefined if none is due.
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
