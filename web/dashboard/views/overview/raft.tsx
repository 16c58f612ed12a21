/** Shows the Raft leader, the term and each voter's log position. Not shown if the cluster does not use Raft. */
import type { JSX } from 'preact'
import { raftSummary } from '../../../../src/api/client/raft-summary.ts'
import { raftApi } from '../../../../src/api/definitions/raft.ts'
import type { RaftJson, RaftVoterJson } from '../../../../src/api/json/raft.ts'
import { optionalFeature } from '../../session/optional-route.ts'
import type { Session } from '../../session/session.ts'
import type { Column } from '../../ui/index.ts'
import {
  Badge,
  formatCount,
  Notice,
  Panel,
  shorten,
  Table,
  useInterval,
  useLiveState,
  useLoaded,
  valueOf
} from '../../ui/index.ts'

/** Polling interval in ms. Polling is needed because changes of log position emit no events. */
const interval = 2000

/** Returns the Raft status, or undefined while it is unknown or if the cluster uses CRDT consensus. */
export function useRaft (session: Session): RaftJson | undefined {
  const [loaded, reload] = useLoaded(
    session,
    'raft',
    async (signal) => await optionalFeature(session, raftApi.raft, signal)
  )
  const raft = valueOf(loaded)
  useInterval(reload, raft !== undefined || loaded.kind === 'failed' ? interval : undefined)
  return useLiveState(session.live) === 'offline' ? undefined : raft
}

const figure = (value: number | null): string => value === null ? '–' : formatCount(value)

const columns = (leader: string): ReadonlyArray<Column<RaftVoterJson>> => [
  { key: 'name', title: 'Voter', cell: ({ id, peername }) => peername === '' ? shorten(id, 0, 8) : peername },
  {
    key: 'role',
    title: 'Role',
    cell: ({ id, term }) => {
      if (term === null) return <Badge tone="bad">unreachable</Badge>
      return id === leader ? <Badge tone="good">leader</Badge> : <Badge tone="idle">follower</Badge>
    }
  },
  { key: 'term', title: 'Term', numeric: true, wideOnly: true, cell: ({ term }) => figure(term) },
  {
    key: 'last-term',
    title: 'Log term',
    numeric: true,
    wideOnly: true,
    cell: ({ last_term: term }) => figure(term ?? null)
  },
  { key: 'log', title: 'Log index', numeric: true, cell: ({ last_index: last }) => figure(last) },
  { key: 'lag', title: 'Lag', numeric: true, cell: ({ lag }) => figure(lag) }
]

export function RaftPanel ({ raft }: { readonly raft: RaftJson }): JSX.Element {
  const aside = <span class="muted">term {formatCount(raft.term)}, commit index {formatCount(raft.commit_index)}</span>
  return (
    <Panel title="Raft" aside={aside}>
      {raft.leader === ''
        ? <Notice tone="error">{raftSummary(raft)}</Notice>
        : <p class="muted">{raftSummary(raft)}</p>}
      <Table caption="Voters" columns={columns(raft.leader)} rows={raft.voters} keyOf={({ id }) => id} />
    </Panel>
  )
}
