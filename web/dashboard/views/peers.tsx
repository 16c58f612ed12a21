/** The Peers view: the cluster's peers with their connections, free space and queue lengths. */
import type { JSX } from 'preact'
import { useCallback, useEffect, useState } from 'preact/hooks'
import type { PeerInfo } from '../../../src/rpc/methods.ts'
import { RaftPanel, useRaft } from './network/raft.tsx'
import '../styles/peers.css'
import { explainError } from '../problem.ts'
import { mayChange } from '../session/permissions.ts'
import type { Session } from '../session/session.ts'
import type { Column } from '../ui/index.ts'
import {
  Badge,
  Button,
  confirm,
  CopyText,
  Dialog,
  Empty,
  ErrorState,
  Facts,
  formatAge,
  formatBytes,
  formatCount,
  formatTime,
  Loading,
  MiddleText,
  Panel,
  plural,
  shorten,
  Table,
  Tag,
  toast,
  toastError,
  useLoaded,
  useMembers,
  ViewHead
} from '../ui/index.ts'
import { NetworkGraph } from './network/graph.tsx'
import type { PeerRow } from './network/peer-rows.ts'
import { loadInfos, loadMetrics, rowsOf } from './network/peer-rows.ts'

/** Polling interval in ms, matching how often peers publish metrics. Free space and queue lengths emit no events. */
const metricsInterval = 15_000

const nameOf = ({ id, name }: PeerRow): string => name === '' ? shorten(id, 0, 8) : name

/**
 * Shows a peer's state. A server that has stopped sending pings is shown as offline without waiting for a request to it
 * to fail.
 */
function State ({ state, seen, error, version, ipfs }: PeerRow): JSX.Element {
  if (state === 'awaited') {
    return (
      <Badge tone="idle" title="The dashboard’s peer just started and has not heard from this peer yet">
        waiting for ping
      </Badge>
    )
  }
  if (state === 'silent') {
    return (
      <Badge tone="bad" title={error}>
        {seen === undefined ? 'offline' : `offline, last seen ${formatAge(seen)} ago`}
      </Badge>
    )
  }
  if (error !== '') return <Badge tone="bad" title={error}>unreachable</Badge>
  if (ipfs !== undefined && ipfs.error !== '') return <Badge tone="busy" title={ipfs.error}>IPFS down</Badge>
  return <Badge tone={version === '' ? 'idle' : 'good'}>{version === '' ? 'online, loading…' : 'online'}</Badge>
}

const columns = (open: (row: PeerRow) => void): ReadonlyArray<Column<PeerRow>> => [
  {
    key: 'name',
    title: 'Peer',
    cell: (row) => (
      <span class="peer-name">
        <button
          type="button"
          class="link"
          onClick={() => {
            open(row)
          }}
        >
          {nameOf(row)}
        </button>
        {row.isTab && <Tag>tab</Tag>}
        {row.isSelf && <Tag>this peer</Tag>}
      </span>
    )
  },
  { key: 'state', title: 'State', cell: (row) => <State {...row} /> },
  { key: 'links', title: 'Connections', numeric: true, wideOnly: true, cell: ({ links }) => formatCount(links.length) },
  { key: 'free', title: 'Free space', numeric: true, cell: ({ free }) => free === undefined ? '–' : formatBytes(free) },
  {
    key: 'queue',
    title: 'Pin queue',
    numeric: true,
    wideOnly: true,
    cell: ({ queue }) => queue === undefined ? '–' : formatCount(queue)
  },
  { key: 'version', title: 'Version', wideOnly: true, cell: ({ version }) => version === '' ? '–' : version },
  {
    key: 'seen',
    title: 'Last ping',
    numeric: true,
    wideOnly: true,
    cell: ({ seen }) => <time title={formatTime(seen)}>{formatAge(seen)}</time>
  }
]

async function removePeer (session: Session, row: PeerRow, isVoter: boolean, done: () => void): Promise<void> {
  const afterwards = isVoter
    ? 'The peer will lose its Raft vote and shut down. To return, it must join the cluster again.'
    : 'A running peer stays a member until you stop it.'
  const isConfirmed = await confirm({
    title: `Remove ${nameOf(row)}?`,
    text:
      `If the peer is offline and repair is enabled, other peers take over its pins. If it is running and pins depend on it, first run “ipfs-cluster-ctl peers drain” with its ID. ${afterwards}`,
    action: 'Remove',
    danger: true
  })
  if (!isConfirmed) return
  try {
    await session.client.peerRemove(row.id)
    toast({ text: `Removed ${nameOf(row)}` })
    done()
  } catch (error) {
    toastError(`Could not remove ${nameOf(row)}`, error)
  }
}

function PeerDialog (
  { session, row, rows, isVoter, onClose, onRemoved }: {
    readonly session: Session,
    readonly row: PeerRow,
    readonly rows: readonly PeerRow[],
    readonly isVoter: boolean,
    readonly onClose: () => void,
    readonly onRemoved: () => void
  }
): JSX.Element {
  const linked = row.links.map((id) => rows.find((other) => other.id === id) ?? id)
  return (
    <Dialog
      title={nameOf(row)}
      wide
      onClose={onClose}
      actions={
        <>
          {!row.isSelf && mayChange(session) && (
            <Button
              tone="danger"
              icon="trash"
              onClick={() => {
                onClose()
                void removePeer(session, row, isVoter, onRemoved)
              }}
            >
              Remove from the cluster
            </Button>
          )}
          <Button onClick={onClose}>Close</Button>
        </>
      }
    >
      <Facts
        items={[
          ['Peer ID', <CopyText key="id" text={row.id} label="Copy the peer ID" />],
          [
            'Type',
            row.isTab
              ? 'Light peer (browser tab). It can close at any time, so its copies do not count as durable.'
              : 'Full peer (server or desktop)'
          ],
          ...row.error === ''
            ? []
            : [['Error', <span key="error" title={row.error}>{explainError(row.error)}</span>] as const],
          ['Version', row.version === '' ? '–' : row.version],
          [
            'IPFS',
            row.ipfs === undefined
              ? '–'
              : row.ipfs.error === ''
              ? <MiddleText key="ipfs" text={row.ipfs.id} />
              : explainError(row.ipfs.error)
          ],
          ['Free space', row.free === undefined ? 'not reported' : formatBytes(row.free)],
          [
            'Connected to',
            linked.length === 0
              ? 'no connections reported'
              : linked.map((other) => typeof other === 'string' ? shorten(other, 0, 8) : nameOf(other)).join(', ')
          ]
        ]}
      />
      <h3>Addresses</h3>
      {row.addresses.length === 0
        ? <p class="muted">This peer announces no addresses.</p>
        : (
          <ul class="addresses">
            {row.addresses.map((address) => (
              <li key={address}>
                <CopyText text={address} label="Copy the address" tail={16} />
              </li>
            ))}
          </ul>
        )}
    </Dialog>
  )
}

const noGraph = { clusterLinks: new Map(), idToPeerName: new Map() }

export function PeersView ({ session }: { readonly session: Session }): JSX.Element {
  const members = useMembers(session)
  const raft = useRaft(session)
  const [infos, setInfos] = useState<readonly PeerInfo[]>([])
  const [peers, readPeers] = useLoaded(session, 'peers', async (signal) =>
    await loadInfos(session, signal, (some) => {
      setInfos((last) => some.length > last.length ? some : last)
    }), ['member:changed'])
  const [metrics, readMetrics] = useLoaded(session, 'metrics', async (signal) => await loadMetrics(session, signal), [
    'member:changed'
  ])
  const [links, readLinks] = useLoaded(session, 'graph', async (signal) => await session.client.graph({ signal }), [
    'member:changed',
    'peer:connected',
    'peer:disconnected'
  ])
  const [open, setOpen] = useState<string>()
  const reload = useCallback(() => {
    readPeers()
    readMetrics()
    readLinks()
  }, [readPeers, readMetrics, readLinks])
  useEffect(() => {
    const timer = setInterval(() => {
      if (document.visibilityState === 'visible') reload()
    }, metricsInterval)
    return () => {
      clearInterval(timer)
    }
  }, [reload])
  if (peers.kind === 'failed') {
    return (
      <div class="view">
        <ViewHead title="Peers" />
        <ErrorState title="Could not load peers" error={peers.error} onRetry={reload} />
      </div>
    )
  }
  if (members.all.length === 0 || metrics.kind === 'loading') {
    return (
      <div class="view">
        <ViewHead title="Peers" />
        <Loading text="Loading peers…" />
      </div>
    )
  }
  const graph = links.kind === 'loaded' ? links.value : noGraph
  const rows = rowsOf({
    self: members.self,
    members: members.all,
    infos: peers.kind === 'loaded' ? peers.value : infos,
    metrics: metrics.kind === 'loaded' ? metrics.value : { freespace: [], pinqueue: [] },
    graph
  })
  const [tabs, silent] = [
    rows.filter(({ isTab }) => isTab).length,
    rows.filter(({ state }) => state === 'silent').length
  ]
  const chosen = rows.find(({ id }) => id === open)
  return (
    <div class="view">
      <ViewHead
        title="Peers"
        note={`${plural(rows.length - tabs, 'peer')}${tabs > 0 ? ` and ${plural(tabs, 'browser tab')}` : ''}${
          silent > 0 ? `, ${silent} offline` : ''
        }`}
      />
      {raft !== undefined && <RaftPanel raft={raft} />}
      <Panel title="Network">
        {rows.length < 2
          ? <Empty icon="peers" title="No other peers yet">To add a peer, click Invite at the top of the page.</Empty>
          : links.kind === 'loading'
          ? <Loading text="Loading connections…" />
          : <NetworkGraph graph={graph} rows={rows} />}
      </Panel>
      <Panel title="Cluster peers">
        <Table
          caption="Cluster peers"
          columns={columns(({ id }) => {
            setOpen(id)
          })}
          rows={rows}
          keyOf={({ id }) => id}
        />
      </Panel>
      {chosen !== undefined && (
        <PeerDialog
          session={session}
          row={chosen}
          isVoter={raft !== undefined}
          rows={rows}
          onClose={() => {
            setOpen(undefined)
          }}
          onRemoved={reload}
        />
      )}
    </div>
  )
}
