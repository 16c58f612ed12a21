/** Describes the copies that the cluster is making, or waiting to make. */
import { timingFor } from '../../cluster/holders/timing.ts'
import { machineName } from '../../cluster/members/machine-name.ts'
import { maxNamed } from '../../features/alerts/groups.ts'
import type { Inventory } from '../../features/repair/inventory/report.ts'
import type { OfflineHolder, ReplicationReport } from '../../features/repair/reconciler/report.ts'
import { plural } from './format.ts'
import { files, type Noun } from './phrases.ts'

/**
 * Formats the time range in which a repair will start, such as `in 9 to 14 minutes`. The repair becomes due in `wait`
 * ms, and starts with the next scan after that. Scans run every `scan` ms.
 */
function startText (wait: number, scan: number): string {
  const latest = Math.max(0, wait) + scan
  const [unit, size] = latest < 120_000
    ? ['second', 1000]
    : latest < 7_200_000
    ? ['minute', 60_000]
    : ['hour', 3_600_000]
  const [from, to] = [Math.floor(wait / size), plural(Math.ceil(latest / size), unit)]
  return from > 0 ? `in ${from} to ${to}` : `within ${to}`
}

/**
 * Describes when the repair of each offline holder's copies starts, by peer ID. Files with only one copy left have a
 * shorter grace period.
 */
export function repairStarts (inventory: Inventory, report: ReplicationReport): ReadonlyMap<string, string> {
  const { peers, states, single_copy: single } = inventory
  const needed = new Map(peers.filter((peer) => peer.at_risk.files > 0).map((peer) => [peer.id, peer]))
  for (const { id } of report.draining) needed.delete(id)
  // Only copies that are allocated to a peer, and that have a source, can be replaced.
  const awaited = report.offline.filter(({ id, pins }) => pins > 0 && needed.has(id))
  if (report.reconciler === undefined || report.counts.blocked >= report.counts.under_replicated) return new Map()
  const { grace, shortGrace, scan } = timingFor(report.gracePeriod)
  const urgent = peers.reduce((sum, peer) => sum + peer.only_copy.files, -single)
  // Earlier releases do not report `downtime`, so it defaults to the time since the holder was last seen.
  const startOf = (
    { id, lastSeen = report.scannedAt, downtime = report.scannedAt - lastSeen }: OfflineHolder
  ): string => {
    if (report.caveats.includes('isolated')) return 'Repair cannot start until a second machine is online.'
    if (downtime >= (urgent < states.at_risk.files ? grace : shortGrace) && report.transfers.length > 0) return ''
    if (needed.get(id)?.replaceable === 0) return 'No other machine can take its copies.'
    const [soon, later] = [startText(shortGrace - downtime, scan), startText(grace - downtime, scan)]
    const when = urgent >= states.at_risk.files
      ? soon
      : urgent <= 0 || soon === later
      ? later
      : `${soon} for files with one copy left, and ${later} for the others`
    return `Unless it returns, repair starts ${when}.`
  }
  return new Map(awaited.map((holder) => [holder.id, startOf(holder)]))
}

/**
 * Returns one sentence for each thing that is in progress. With `merges`, the machines that fetch copies share one if
 * they are many.
 */
export function activitiesOf (
  inventory: Inventory,
  report: ReplicationReport | undefined,
  noun: Noun = 'item',
  merges = false
): readonly string[] {
  const fetchers = inventory.peers.filter((peer) => peer.fetching > 0)
  const copies = fetchers.reduce((sum, peer) => sum + peer.fetching, 0)
  const fetching = merges && fetchers.length > maxNamed
    ? [`${plural(fetchers.length, 'machine')} are fetching ${plural(copies, 'copy', 'copies')}.`]
    : fetchers.map(({ id, peername, fetching }) =>
      `${machineName(id, peername)} is fetching ${plural(fetching, noun)}.`
    )
  if (report?.reconciler === undefined) return fetching
  const { queued, draining } = report
  // A file without a reachable copy has no source from which it could move.
  const moves = draining.map(({ id, name, pins }) => {
    const peer = inventory.peers.find((each) => each.id === id)
    const count = peer === undefined || peer.unavailable.files === 0 ? pins : peer.files - peer.unavailable.files
    return { name: machineName(id, name || peer?.peername), count: Math.min(count, pins) }
  })
  return [
    ...fetching,
    ...queued > 0 ? [`${files(queued, 'is', 'are', noun)} about to be assigned to another machine.`] : [],
    ...moves.filter(({ count }) => count > 0)
      .map(({ name, count }) => `${files(count, 'has', 'have', noun)} yet to move off ${name}.`)
  ]
}
