/**
 * Lists all reward epochs and the owners of storage peers. On the peer that pays the rewards, it also lets the user
 * admit new owners.
 */
import type { JSX } from 'preact'
import { rewardsCalls } from '../../../../src/api/client/rewards-calls.ts'
import { money, type OverviewJson, type OwnerJson } from '../../../../src/rewards/views.ts'
import { hrefOf } from '../../route.ts'
import { type Column, confirm, formatBytes, formatTime, Panel, Table } from '../../ui/index.ts'
import { Action, epochColumn, HeldChart, nameIn, type RewardsProps, StateBadge } from './parts.tsx'

const epochColumns: ReadonlyArray<Column<OverviewJson['epochs'][number]>> = [
  epochColumn,
  { key: 'begin', title: 'Start', wideOnly: true, cell: ({ begin }) => formatTime(begin) },
  { key: 'state', title: 'State', cell: (head) => <StateBadge {...head} /> },
  { key: 'bytes', title: 'Stored', numeric: true, cell: ({ bytes }) => formatBytes(bytes) },
  { key: 'amount', title: 'Earned', numeric: true, cell: ({ amountMicro, unit }) => money(amountMicro, unit) }
]

export function Community ({ session, overview, reload }: RewardsProps): JSX.Element {
  const { self, payer, epochs, owners } = overview
  const nameOf = nameIn(overview)
  const admit = async ({ peer, claimed }: OwnerJson): Promise<void> => {
    const text =
      `From the next epoch, this peer’s rewards are paid to ${claimed}. Peer names are not verified, so check the peer ID: ${peer}`
    if (await confirm({ title: `Admit ${nameOf(peer)}?`, text, action: 'Admit' })) {
      await rewardsCalls(session.client.json).admit(peer)
    }
    reload()
  }
  const ownerColumns: ReadonlyArray<Column<OwnerJson>> = [
    { key: 'peer', title: 'Peer', cell: ({ peer }) => <a href={hrefOf('rewards', 'peers', peer)}>{nameOf(peer)}</a> },
    { key: 'address', title: 'Payout address', wideOnly: true, cell: ({ operator, claimed }) => claimed || operator },
    {
      key: 'standing',
      title: 'Status',
      cell: (owner) =>
        self === payer && owner.claimed !== ''
          ? <Action title="Admit" run={async () => await admit(owner)} />
          : owner.standing
    }
  ]
  const waitingFirst = owners.toSorted((one, other) => Number(one.claimed === '') - Number(other.claimed === ''))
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
          : <Table caption="Peer owners" columns={ownerColumns} rows={waitingFirst} keyOf={({ peer }) => peer} />}
      </Panel>
    </>
  )
}
