/** Shows the copies that the cluster is making, or waiting to make. */
import type { JSX } from 'preact'
import { machineName } from '../../../../src/history/machines.ts'
import type { Inventory } from '../../../../src/replication/inventory/report.ts'
import type { ReplicationReport } from '../../../../src/replication/report.ts'
import { formatDuration } from '../../format.ts'
import { formatCount, Panel, plural, Progress } from '../../ui/index.ts'
import { files, machinesAre } from './phrases.ts'

/** Returns one sentence for each thing that is in progress. */
function activitiesOf ({ peers }: Inventory, report: ReplicationReport | undefined): readonly string[] {
  const fetching = peers.filter((peer) => peer.fetching > 0)
    .map(({ id, peername, fetching }) => `${machineName(id, peername)} is fetching ${plural(fetching, 'file')}.`)
  if (report?.reconciler === undefined) return fetching
  const { queued, draining, gracePeriod } = report
  const leaving = draining.filter(({ pins }) => pins > 0)
  // Only copies that are allocated to a peer, and that have a source, can be replaced.
  const awaited = report.offline.filter(({ id, pins }) =>
    pins > 0 && !leaving.some((peer) => peer.id === id)
    && peers.some((peer) => peer.id === id && peer.at_risk.files > 0)
  ).map(({ id, name }) => machineName(id, name))
  return [
    ...fetching,
    ...queued > 0 ? [`${files(queued, 'is', 'are')} about to be assigned to another machine.`] : [],
    ...leaving.map(({ id, name, pins }) => `${files(pins, 'has', 'have')} yet to move off ${machineName(id, name)}.`),
    ...awaited.length === 0 ? [] : [
      `${machinesAre(awaited)} offline. Repair waits up to ${
        formatDuration(gracePeriod)
      } for a machine to return, and then replaces its copies.`
    ]
  ]
}

const maxShown = 8

export function Repairs (
  { inventory, report }: { readonly inventory: Inventory, readonly report: ReplicationReport | undefined }
): JSX.Element | null {
  const activities = activitiesOf(inventory, report)
  if (activities.length === 0) return null
  const [safe, total] = [inventory.states.safe.files, inventory.files]
  return (
    <Panel title="Repair and copying">
      {safe < total && (
        <Progress
          label="Files with enough copies"
          value={safe / total}
          text={`${formatCount(safe)} of ${formatCount(total)} have enough copies`}
        />
      )}
      <ul class="activities">{activities.slice(0, maxShown).map((text) => <li key={text}>{text}</li>)}</ul>
    </Panel>
  )
}
