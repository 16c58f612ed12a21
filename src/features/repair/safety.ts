/** Decides whether a replication report shows that the files are safe. Pure. */
import { plural } from '../../base/encoding/counts.ts'
import { timingFor } from '../../cluster/holders/timing.ts'
import { itemsOf, type ReplicationCaveat, type ReplicationReport } from './reconciler/report.ts'

/** The most specific caveat comes first. */
const caveatReasons: Readonly<Record<ReplicationCaveat, string>> = {
  pinset_lost: 'the pinset has lost changes',
  behind: 'this machine is behind the other servers',
  catching_up: 'this machine lacks changes of the pinset',
  isolated: 'no other server is online, so this machine may be cut off',
  starting: 'this machine has just started',
  syncing: 'the pinset is still being synchronized'
}

/** The difference between two clocks that raises no alert, in ms. Another server may have dated the report. */
const allowedSkew = 60_000

export const caveatReason = (caveats: readonly string[]): string | undefined =>
  Object.entries(caveatReasons).find(([caveat]) => caveats.includes(caveat))?.[1]

/**
 * Returns the reason not to believe a server that counts enough copies. A server is often `syncing` for a moment, and
 * has another caveat if it lacks changes for longer. While it is `starting`, it can only count too few copies.
 */
export const doubtOf = (caveats: readonly ReplicationCaveat[]): string | undefined =>
  caveatReason(caveats.filter((caveat) => caveat !== 'syncing' && caveat !== 'starting'))

/**
 * Counts the items that lack copies, without those that are just being fetched, which a busy cluster always has. Such
 * items do count after the grace period, and if they may have lost a copy with an offline holder. The items that wait
 * for a portable server do not count.
 */
function shortItems (report: ReplicationReport): number {
  const [{ counts, offline, transfers }, { total, states, overdue, waiting = 0 }] = [report, itemsOf(report)]
  const mayBeLoss = offline.some(({ away }) => (transfers.length > 0 && away !== true) || counts.unavailable > 0)
  return Math.max(overdue, total - states.safe - waiting - (mayBeLoss ? 0 : states.pending))
}

/** Returns why the report does not show that the files are safe at the Unix time `now`, or undefined if it does. */
export function whyNotSafe (report: ReplicationReport, now: number): string | undefined {
  const reason = doubtOf(report.caveats)
  if (reason !== undefined) return reason
  if ((report.missingChanges ?? 0) > 0) return 'a change of the pinset is missing'
  if (report.basis === 'pings') return 'only a trusted server can check the copies'
  if (Math.abs(now - report.scannedAt) > 3 * timingFor(report.gracePeriod).scan + allowedSkew) {
    return 'the last count of the copies is too old, or a clock is wrong'
  }
  const short = shortItems(report)
  return short === 0 ? undefined : `${plural(short, 'item has', 'items have')} too few copies`
}
