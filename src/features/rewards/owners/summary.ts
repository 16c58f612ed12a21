/** Computes the figures that a community can publish. They contain no payout address. */
import { sum } from '../amounts.ts'
import type { RewardsContext } from '../context.ts'
import { beginOf, epochAt, type Policy } from '../policy.ts'
import { linesOf } from '../settle/lines.ts'
import { type SummaryJson, terabyte } from '../views.ts'

/** The maximum number of epochs that are read for one month. It covers epochs as short as an hour. */
const maxEpochs = 31 * 24

interface Totals {
  readonly epoch: number
  readonly bytes: bigint
  readonly credited: bigint
  readonly amount: bigint
}

/** Returns the totals of the agreed epochs that begin in a span of time, oldest first. */
async function totalsIn ({ ledger }: RewardsContext, policy: Policy, begin: number, end: number): Promise<Totals[]> {
  const last = epochAt(policy, end - 1)
  const totals: Totals[] = []
  for (let epoch = Math.max(0, epochAt(policy, begin - 1) + 1, last - maxEpochs + 1); epoch <= last; epoch++) {
    const { state, report } = await ledger.outcomeOf(epoch) ?? {}
    if (state !== 'agreed' || report?.policy.unit !== policy.unit) continue
    const lines = linesOf(report)
    totals.push({
      epoch,
      bytes: sum(lines.map(({ heldBytes, bytes }) => BigInt(heldBytes ?? bytes))),
      credited: sum(lines.map(({ bytes }) => BigInt(bytes))),
      amount: sum(lines.map(({ amountMicro }) => BigInt(amountMicro)))
    })
  }
  return totals
}

function earnedIn (policy: Policy, totals: readonly Totals[]): SummaryJson['earned'] {
  const stored = totals.filter(({ bytes }) => bytes > 0n)
  const [first, last] = [stored[0], stored.at(-1)]
  return first === undefined || last === undefined ? null : {
    begin: beginOf(policy, first.epoch),
    end: beginOf(policy, last.epoch + 1),
    epochs: stored.length,
    microPerTB: String(sum(stored.map(({ amount, bytes }) => amount * terabyte / bytes)))
  }
}

export async function summaryOf (context: RewardsContext, newest: Policy): Promise<SummaryJson> {
  const { ledger, monitor, clock, community } = context
  const now = clock.now()
  const monthStart = (offset: number): number =>
    Date.UTC(new Date(now).getUTCFullYear(), new Date(now).getUTCMonth() + offset)
  const lastMonth = await totalsIn(context, newest, monthStart(-1), monthStart(0))
  const thisMonth = await totalsIn(context, newest, monthStart(0), now)
  const admitted = new Set((await ledger.roster()).paidIn(Infinity).map(({ body }) => body.peer))
  // Peers report their own free space. The limit keeps a kubo without StorageMax from offering 2^63 bytes.
  const free = monitor.latestValid('freespace').filter(({ peer }) => admitted.has(peer.toString()))
    .map(({ weight }) => Math.max(0, Math.min(Number(weight), newest.operatorMaxBytes)))
  const latest = thisMonth.at(-1) ?? lastMonth.at(-1)
  const storedBytes = Number(latest?.bytes ?? 0)
  return {
    ...community,
    at: now,
    terms: newest,
    minimumMicro: newest.statements?.minimumMicro ?? null,
    peers: admitted.size,
    storedBytes,
    creditedBytes: Number(latest?.credited ?? 0),
    offeredBytes: free.reduce((total, bytes) => total + bytes, storedBytes),
    earned: earnedIn(newest, lastMonth) ?? earnedIn(newest, thisMonth)
  }
}
