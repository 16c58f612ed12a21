/** Records completed repairs in the history. Every server learns of them from the reconciler's report. */
import { type Clock, timeSince } from '../../base/component.ts'
import { plural } from '../../base/encoding/counts.ts'
import type { ReplicationReport } from '../repair/reconciler/report.ts'
import type { History } from './history.ts'
import type { HistoryEntry } from './types.ts'

/** Repairs within this period, in ms, are merged into one history entry. */
const mergeTime = 3_600_000

/** Returns a function that records the repairs since the previous report. */
export function repairRecorder (
  { history, clock }: { readonly history: History, readonly clock: Clock }
): (report: Pick<ReplicationReport, 'reconciler' | 'repaired'>) => void {
  const totals = new Map<string, number>()
  let last: HistoryEntry | undefined
  return ({ reconciler, repaired }) => {
    if (reconciler === undefined || repaired === undefined) return
    // The first total from a reconciler is only a baseline, because it may include repairs that this peer recorded
    // before it restarted.
    const before = totals.get(reconciler.id) ?? repaired
    totals.set(reconciler.id, repaired)
    // A lower total means that the reconciler has restarted.
    const added = repaired < before ? repaired : repaired - before
    if (added === 0) return
    if (last !== undefined && timeSince(clock, Date.parse(last.time)) > mergeTime) last = undefined
    const count = (last?.count ?? 0) + added
    const text = `Repaired ${plural(count, 'missing copy', 'missing copies')}`
    last = history.add({ kind: 'pins:changed', text, count }, last)
  }
}
