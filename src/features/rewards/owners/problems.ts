/** Finds the problems that would leave an owner unpaid. */
import { listText } from '../../../base/format-list.ts'
import { addressProblem } from '../address-check.ts'
import type { RewardsContext } from '../context.ts'
import { beginOf, recentEpochs } from '../policy.ts'
import type { OwnerJson } from '../views.ts'

const maxListed = 10

/** Warns about addresses that entered the ledger before they were checked. The payer sees those of all owners. */
export function addressWarnings (
  { self, community: { payer } }: RewardsContext,
  owners: readonly OwnerJson[]
): readonly string[] {
  const warnings = owners.filter(({ peer }) => self === payer || peer === self).flatMap((owner) =>
    [owner.state === 'admitted' ? owner.operator : '', owner.claimed].flatMap((address) => {
      const problem = address === '' ? undefined : addressProblem(address)
      return problem === undefined
        ? []
        : `the payout address ${address} of ${owner.peer} is not valid: ${problem}. Its owner must correct rewards.pay_to`
    })
  )
  const more = warnings.length - maxListed
  return more > 1 ? [...warnings.slice(0, maxListed), `${more} more payout addresses are not valid`] : warnings
}

/** Reports the recent epochs that the payer closed without this peer, although it was admitted. */
export async function omissions ({ self, ledger, clock }: RewardsContext): Promise<readonly string[]> {
  const roster = await ledger.roster()
  const policy = roster.policies[0]?.body
  if (policy === undefined || !roster.everAdmitted.has(self)) return []
  const missing: string[] = []
  for (const epoch of recentEpochs(policy, clock.now())) {
    const claims = (await ledger.outcomeOf(epoch))?.report?.claims
    if (claims === undefined || claims.some(({ peer }) => peer === self)) continue
    if (!roster.paidIn(epoch).some(({ body }) => body.peer === self)) continue
    missing.unshift(`${new Date(beginOf(policy, epoch)).toISOString().slice(0, 10)} (epoch ${epoch})`)
  }
  return missing.length === 0 ? [] : [
    `this machine was admitted, but is missing from the payer's result for ${
      listText(missing.slice(0, 3), missing.length)
    }, so it earned nothing then. Contact the payer, whose ledger may be incomplete`
  ]
}
