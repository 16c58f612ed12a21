/**
 * Writes the two records that an auditor signs after an epoch (reward period): a summary of its audits, and its verdict
 * on the payer's result.
 */
import type { RewardsContext } from '../context.ts'
import { type LedgerRecord, ofType } from '../ledger/records.ts'
import type { Roster } from '../ledger/roster.ts'
import { hasLatestRules } from '../rules.ts'
import { judgeClose } from '../settle/outcome.ts'
import type { Journal } from './journal.ts'

export async function writeDay ({ self, ledger, log }: RewardsContext, journal: Journal, epoch: number): Promise<void> {
  if ((await ledger.list('day', epoch)).some(({ signer }) => signer === self)) return
  const day = await journal.dayOf(epoch, hasLatestRules((await ledger.roster()).policyOf(epoch)?.body))
  if (day.slots === 0) return
  await ledger.put(await ledger.sign('day', day))
  log.info(`wrote the audit summary for epoch ${epoch}: ${day.slots} slots, ${Object.keys(day.rows).length} peers`)
}

/**
 * Recomputes each Close record (the payer's result) of an epoch, and signs a verdict on whether it is correct. An
 * auditor approves at most one Close record per epoch.
 */
export async function checkCloses ({ self, ledger, community, log }: RewardsContext, epoch: number): Promise<void> {
  const own = (await ledger.list('check', epoch)).filter(({ signer }) => signer === self)
  if (own.some(({ body }) => body.differs === '')) return
  for (const close of await ledger.list('close', epoch)) {
    if (own.some(({ body }) => body.close.equals(close.cid))) continue
    const records = await ledger.recordsOf(epoch)
    const { state, remarks } = judgeClose(community, close, records)
    if (state === 'incomplete') continue
    const days = ofType(records, 'day').filter(({ signer }) => signer === self)
    const differs = state === 'wrong' ? remarks.join(' ') : omissionOf(close, await ledger.roster(), days)
    await ledger.put(await ledger.sign('check', { epoch, close: close.cid, differs }))
    if (differs === '') return
    log.warn(`refusing to sign the result of epoch ${epoch}:`, differs)
  }
}

/**
 * Checks that the payer's result (a Close record) is based on the right inputs: the epoch's policy, all admitted peers
 * and this auditor's summary. Recomputing the result cannot detect wrong inputs, because it uses the same ones. Returns
 * a description of the discrepancy, or an empty string.
 */
function omissionOf (
  { body }: LedgerRecord<'close'>,
  roster: Roster,
  ownDays: ReadonlyArray<LedgerRecord<'day'>>
): string {
  if (!body.policy.equals(roster.policyOf(body.epoch)?.cid)) return 'The result uses the wrong policy for this epoch.'
  const paid = roster.paidIn(body.epoch).map(({ cid }) => cid.toString())
  if (body.claims.map(String).sort().join() !== paid.sort().join()) {
    return 'The peers in the result differ from the admitted peers.'
  }
  const isNamed = ownDays.length === 0 || ownDays.some(({ cid }) => body.days.some((named) => named.equals(cid)))
  return isNamed ? '' : 'The result omits the audits of this auditor.'
}
