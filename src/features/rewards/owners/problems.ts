/** Finds the problems that would leave an owner unpaid. */
import { listText, shortList } from '../../../base/format-list.ts'
import { machineName } from '../../../cluster/members/machine-name.ts'
import { versionPrefix } from '../../../model/pin/versions.ts'
import { addressProblem } from '../address-check.ts'
import type { RewardsContext } from '../context.ts'
import { beginOf, recentEpochs } from '../policy.ts'
import type { DeclinedJson, OwnerJson } from '../views.ts'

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

/** Tells an owner and the payer about the declined files that no other machine has taken. */
export const declineProblems = (
  self: string,
  declined: ReadonlyMap<string, readonly DeclinedJson[]>,
  nameOf: (peer: string) => string | undefined
): readonly string[] =>
  [...declined].flatMap(([peer, files]) => {
    const staying = files.filter(({ state }) => state === 'stays')
      .map(({ cid, name }) => name.replace(versionPrefix, '') || cid)
    if (staying.length === 0) return []
    const who = peer === self ? 'this machine' : machineName(peer, nameOf(peer) ?? '')
    return `${who} has declined ${
      shortList(staying)
    }, but still stores that without pay, because no other machine has taken it. The payer must admit another machine, or set fewer copies`
  })
