/**
 * Operations of the payer, the peer that manages rewards: setting the terms, admitting peers and closing epochs (reward
 * periods).
 */
import canonicalize from 'canonicalize'
import { checkNewAddress } from './address-check.ts'
import { readAddress } from './address.ts'
import type { RewardsContext } from './context.ts'
import { RewardsError } from './errors.ts'
import { type Body, maxAdmitted } from './ledger/records.ts'
import { newestByPeer } from './ledger/roster.ts'
import { beginOf, epochAt, type Policy, sameCalendar, type Terms } from './policy.ts'
import { adapters } from './settle/payout.ts'
import { makeReport, reportHash } from './settle/report.ts'
import { auditorsOf, isUsable } from './settle/settlement.ts'

/**
 * Returns the next sequence number. It is at least the Unix time, so that a peer that lost its ledger does not reuse a
 * number.
 */
export const nextNumber = (last: number | undefined, now: number): number =>
  Math.max((last ?? 0) + 1, Math.floor(now / 1000))

const nextEpoch = (terms: Terms, now: number): number => Math.max(0, epochAt(terms, now) + 1)

/** Signs the terms if they have changed. They take effect in the next epoch. */
export async function publishTerms ({ ledger, clock, log }: RewardsContext, terms: Terms): Promise<void> {
  const { policies: [newest], admitted } = await ledger.roster()
  const fromEpoch = nextEpoch(terms, clock.now())
  if (newest !== undefined) {
    const { version, fromEpoch: signedFrom } = newest.body
    const isSame = canonicalize({ ...terms, version, fromEpoch: signedFrom }) === canonicalize(newest.body)
    if (isSame && signedFrom <= fromEpoch) return
    if (!sameCalendar(newest.body, terms)) {
      const { start, slots, slotSeconds } = newest.body
      throw new RewardsError(
        `start, slots and slotSeconds cannot be changed in an existing ledger. Set them back to start=${start}, slots=${slots} and slotSeconds=${slotSeconds}`
      )
    }
  }
  for (const { body } of admitted.values()) {
    if (!terms.unpaid.includes(body.peer)) adapters[terms.adapter].validateAddress(body.operator)
  }
  await ledger.put(
    await ledger.sign('policy', { ...terms, version: nextNumber(newest?.body.version, clock.now()), fromEpoch })
  )
  log.info(`signed a new policy, effective from epoch ${fromEpoch}`)
}

/**
 * Admits a peer to earn rewards. If `payTo` is given, it is used instead of the payout address in the peer's claim. Go
 * peers need this, because they cannot send a claim. `renews` signs a new admission even if nothing has changed.
 */
export async function admit (
  context: RewardsContext,
  policy: Policy,
  peer: string,
  payTo: string | undefined,
  renews: boolean
): Promise<Body<'admission'>> {
  const { ledger, clock } = context
  const operator = payTo === undefined
    ? newestByPeer(await ledger.list('claim', peer)).get(peer)?.body.operator
    : readAddress(payTo)
  if (operator === undefined) {
    throw new RewardsError(
      `${peer} has not submitted a claim. If it is a Go peer, pass its payout address with --pay-to`
    )
  }
  adapters[policy.adapter].validateAddress(operator)
  const { admitted, removed } = await ledger.roster()
  const before = admitted.get(peer)?.body
  const fromEpoch = nextEpoch(policy, clock.now())
  if (!renews && before?.operator === operator && before.fromEpoch <= fromEpoch) return before
  checkNewAddress(operator)
  if (before === undefined && admitted.size >= maxAdmitted) {
    throw new RewardsError(`the ledger has reached the limit of ${maxAdmitted} machines`)
  }
  const siblings = [...admitted.values()].flatMap(({ body }) =>
    body.operator === operator && body.peer !== peer ? body.peer : []
  )
  // If the payout address already belongs to an admitted peer, that peer must vouch for the new one. Otherwise a
  // stranger could register with the same address, take over the credit for the owner's content and then fail the
  // audits.
  const isVouched = (await ledger.list('vouch', peer)).some(({ signer, body }) =>
    siblings.includes(signer) && body.operator === operator
  )
  if (payTo === undefined && siblings.length > 0 && !isVouched) {
    throw new RewardsError(
      `${operator} is already the payout address of ${
        siblings[0]
      }. To share the address, its owner must run this command on that machine: pinswarm rewards vouch ${peer}`
    )
  }
  if (auditorsOf(policy, fromEpoch, operator, [peer, ...siblings]).length === 0) {
    throw new RewardsError(
      'an operator cannot audit its own machines, and there is no other auditor: add one to the policy first'
    )
  }
  const body = { peer, operator, seq: nextNumber(before?.seq ?? removed.get(peer)?.body.seq, clock.now()), fromEpoch }
  await ledger.put(await ledger.sign('admission', body))
  return body
}

/**
 * Writes the result of an epoch (a Close record) when it is due. If the result gets too few signatures and an auditor's
 * summary arrives late, writes a second result that includes that summary.
 */
export async function closeEpoch ({ ledger, community, clock, log }: RewardsContext, epoch: number): Promise<void> {
  const roster = await ledger.roster()
  const policy = roster.policyOf(epoch)
  if (policy === undefined || clock.now() < beginOf(policy.body, epoch + 1) + policy.body.closeAfterMs) return
  const before = await ledger.outcomeOf(epoch)
  if (before !== undefined && (before.state !== 'unsigned' || (await ledger.list('close', epoch)).length > 1)) return
  const written = await ledger.list('day', epoch)
  const days = policy.body.auditors.flatMap((auditor) => written.find(({ signer }) => signer === auditor) ?? [])
  if (days.length <= (before?.close.body.days.length ?? 0) || !days.some(({ body }) => isUsable(body, policy.body))) {
    return
  }
  const claims = roster.paidIn(epoch)
  const reportSha256 = reportHash(makeReport(community.clusterName, epoch, { policy, claims, days }))
  const body = {
    epoch,
    policy: policy.cid,
    claims: claims.map(({ cid }) => cid),
    days: days.map(({ cid }) => cid),
    reportSha256
  }
  await ledger.put(await ledger.sign('close', body))
  log.info(`closed epoch ${epoch} with ${days.length} of ${policy.body.auditors.length} audit summaries`)
}
