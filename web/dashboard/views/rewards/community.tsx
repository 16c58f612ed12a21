/** Lists all reward epochs and the owners of storage peers. */
import type { JSX } from 'preact'
import { ownerCriteria } from '../../../../src/api/overview/criteria.ts'
import { money, type OverviewJson, type OwnerJson } from '../../../../src/features/rewards/views.ts'
import { hrefOf } from '../../route.ts'
import { type Column, formatBytes, formatTime, Panel, Table } from '../../ui/index.ts'
import { Shortlist } from '../../ui/shortlist.tsx'
import { epochColumn, HeldChart, nameIn, type RewardsProps, StateBadge } from './parts.tsx'

const epochColumns: ReadonlyArray<Column<OverviewJson['epochs'][number]>> = [
  epochColumn,
  { key: 'begin', title: 'Start', wideOnly: true, cell: ({ begin }) => formatTime(begin) },
  { key: 'state', title: 'State', cell: (head) => <StateBadge {...head} /> },
  { key: 'bytes', title: 'Stored', numeric: true, cell: ({ bytes }) => formatBytes(bytes) },
  { key: 'amount', title: 'Earned', numeric: true, cell: ({ amountMicro, unit }) => money(amountMicro, unit) }
]

export function Community ({ overview }: RewardsProps): JSX.Element {
  const { epochs, owners } = overview
  const nameOf = nameIn(overview)
  const ownerColumns: ReadonlyArray<Column<OwnerJson>> = [
    {
      key: 'peer',
      title: 'Machine',
      cell: ({ peer }) => <a href={hrefOf('rewards', 'peers', peer)}>{nameOf(peer)}</a>
    },
    { key: 'address', title: 'Payout address', wideOnly: true, cell: ({ operator, claimed }) => operator || claimed },
    { key: 'standing', title: 'Status', cell: ({ standing }) => standing }
  ]
  return (
    <>
      <Panel title="Community">
        {epochs.length === 0 ? <p class="muted">No epochs have closed yet.</p> : <HeldChart epochs={epochs} />}
        {epochs.length > 0 && (
          <Table caption="Epochs" columns={epochColumns} rows={epochs} keyOf={({ epoch }) => String(epoch)} />
        )}
      </Panel>
      <Panel title="Peer owners">
        {owners.length === 0
          ? (
            <p class="muted">
              No owners have requested payment yet. To request it, join with <code>--pay-to</code>.
            </p>
          )
          : (
            <Shortlist all={owners} criteria={ownerCriteria} textOf={({ peer, name }) => `${name} ${peer}`}>
              {(shown) => (
                <Table caption="Peer owners" columns={ownerColumns} rows={shown} keyOf={({ peer }) => peer} />
              )}
            </Shortlist>
          )}
      </Panel>
    </>
  )
}
