/** Shows the copies that the cluster is making, or waiting to make. */
import type { JSX } from 'preact'
import { activitiesOf } from '../../../../src/api/overview/activities.ts'
import type { Inventory } from '../../../../src/features/repair/inventory/report.ts'
import type { ReplicationReport } from '../../../../src/features/repair/reconciler/report.ts'
import { formatCount, Panel, Progress } from '../../ui/index.ts'

const maxShown = 8

export function Repairs (
  { inventory, report, merges }: {
    readonly inventory: Inventory,
    readonly report: ReplicationReport | undefined,
    readonly merges: boolean
  }
): JSX.Element | null {
  const activities = activitiesOf(inventory, report, 'item', merges)
  if (activities.length === 0) return null
  const [safe, total] = [inventory.states.safe.files, inventory.files]
  return (
    <Panel title="Repair and copying">
      {safe < total && (
        <Progress
          label="Items with enough copies"
          value={safe / total}
          text={`${formatCount(safe)} of ${formatCount(total)} have enough copies`}
        />
      )}
      <ul class="activities">{activities.slice(0, maxShown).map((text) => <li key={text}>{text}</li>)}</ul>
      {merges && activities.length > maxShown && <p class="muted">And {activities.length - maxShown} more.</p>}
    </Panel>
  )
}
