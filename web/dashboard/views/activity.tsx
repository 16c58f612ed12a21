/** The Activity view: pinset sync progress, transfers, alerts and recent events. */
import type { JSX } from 'preact'
import { useEffect, useState } from 'preact/hooks'
import '../styles/activity.css'
import type { SyncState } from '../../../src/cluster/types.ts'
import { pinListOf } from '../pin-list/pin-list.ts'
import { allPins } from '../pin-list/pin-order.ts'
import { hrefOf } from '../route.ts'
import type { Session } from '../session/session.ts'
import {
  Badge,
  Button,
  Empty,
  ErrorState,
  Facts,
  formatAge,
  formatCount,
  formatProgress,
  formatTime,
  Loading,
  MiddleText,
  Panel,
  plural,
  Progress,
  shorten,
  useLoaded,
  useMembers,
  ViewHead
} from '../ui/index.ts'
import { shownAlerts } from './activity/log.ts'
import type { Transfer } from './activity/use-log.ts'
import { useLog } from './activity/use-log.ts'
import { StoragePanel } from './storage.tsx'

/** Fetches the sync state once and then updates it from events. */
function useSync (session: Session): readonly [SyncState | undefined, unknown, () => void] {
  const [loaded, reload] = useLoaded(session, 'sync', async (signal) => await session.client.sync({ signal }), [
    'peer:connected'
  ])
  const [pushed, setPushed] = useState<SyncState>()
  useEffect(() => {
    setPushed(undefined)
  }, [loaded])
  useEffect(() =>
    session.live.subscribe(['sync:progressed'], (event) => {
      if (event.type === 'sync:progressed') setPushed(event.data)
    }), [session])
  return [
    pushed ?? (loaded.kind === 'loaded' ? loaded.value : undefined),
    loaded.kind === 'failed' ? loaded.error : undefined,
    reload
  ]
}

function SyncPanel ({ session }: { readonly session: Session }): JSX.Element {
  const [state, error, reload] = useSync(session)
  if (error !== undefined) {
    return (
      <Panel title="Pinset">
        <ErrorState title="Could not load the sync status" error={error} onRetry={reload} />
      </Panel>
    )
  }
  if (state === undefined) {
    return (
      <Panel title="Pinset">
        <Loading />
      </Panel>
    )
  }
  const { synced, known, heads, height, pins, pinQueued, pinning, pinError } = state
  const isSynced = synced >= known
  return (
    <Panel
      title="Pinset"
      aside={
        <span role="status">
          {isSynced
            ? <Badge tone="good">in sync</Badge>
            : <Badge tone="busy">{plural(known - synced, 'change')} behind</Badge>}
        </span>
      }
    >
      <Progress
        label="Pinset changes synced to this peer"
        value={known === 0 ? 1 : synced / known}
        text={`${formatCount(synced)} of ${plural(known, 'change')}`}
      />
      <Facts
        items={[
          ['Pins', <span key="pins" class="num">{formatCount(pins)}</span>],
          ['Heads', <span key="heads" class="num">{formatCount(heads)}</span>],
          ['Height', <span key="height" class="num">{formatCount(height)}</span>],
          [
            'Pin queue',
            <span key="queue" class="num">{formatCount(pinQueued)} queued, {formatCount(pinning)} pinning</span>
          ],
          [
            'Errors',
            pinError === 0 ? '0' : (
              <a
                key="errors"
                href={hrefOf('pins')}
                onClick={() => {
                  pinListOf(session).show({ ...allPins, status: 'failed' })
                }}
              >
                {formatCount(pinError)}
              </a>
            )
          ]
        ]}
      />
    </Panel>
  )
}

function TransferRow ({ transfer }: { readonly transfer: Transfer }): JSX.Element {
  const { cid, bytes, totalBytes } = transfer
  const id = cid.toString()
  const amount = formatProgress(transfer)
  const share = bytes === undefined || totalBytes === undefined || totalBytes === 0 ? undefined : bytes / totalBytes
  return (
    <li>
      <a href={hrefOf('pins', id)}>
        <MiddleText text={id} />
      </a>
      <Progress
        label={`Progress of ${shorten(id)}`}
        value={share}
        text={share === undefined ? amount : `${Math.round(Math.min(1, share) * 100)} %, ${amount}`}
      />
    </li>
  )
}

function AlertsPanel ({ session }: { readonly session: Session }): JSX.Element {
  const members = useMembers(session)
  const [loaded, reload] = useLoaded(session, 'alerts', async (signal) => await session.client.alerts({ signal }), [
    'alert:raised'
  ])
  /**
   * The timestamp of the newest alert that the user has marked as seen, according to the peer's clock. Alerts up to
   * this time are hidden.
   */
  const [seen, setSeen] = useState(0)
  if (loaded.kind === 'loading') {
    return (
      <Panel title="Alerts">
        <Loading />
      </Panel>
    )
  }
  if (loaded.kind === 'failed') {
    return (
      <Panel title="Alerts">
        <ErrorState title="Could not load alerts" error={loaded.error} onRetry={reload} />
      </Panel>
    )
  }
  const alerts = shownAlerts(
    loaded.value.filter(({ triggeredAt }) => triggeredAt > seen),
    (id) => members.nameOf(id),
    (id) => members.isTab(id)
  )
  return (
    <Panel
      title="Alerts"
      aside={alerts.length > 0 && (
        <Button
          tone="quiet"
          icon="check"
          onClick={() => {
            setSeen(alerts[0]?.triggeredAt ?? 0)
          }}
        >
          Mark as seen
        </Button>
      )}
    >
      {alerts.length === 0
        ? <p class="muted">No alerts. An alert is raised when a peer stops reporting its metrics.</p>
        : (
          <ul class="lines">
            {alerts.map(({ peer, name, triggeredAt, text }) => (
              <li key={`${peer.toString()} ${name} ${triggeredAt}`}>
                <Badge tone="bad">{text}</Badge>
                <time class="num muted" title={formatTime(triggeredAt)}>{formatAge(triggeredAt)}</time>
              </li>
            ))}
          </ul>
        )}
    </Panel>
  )
}

export function ActivityView ({ session }: { readonly session: Session }): JSX.Element {
  const [paused, setPaused] = useState(false)
  const { lines, transfers, clear } = useLog(session, paused)
  return (
    <div class="view">
      <ViewHead title="Activity" />
      <div class="activity-columns">
        <div class="activity-column">
          <SyncPanel session={session} />
          <StoragePanel session={session} />
        </div>
        <div class="activity-column">
          <Panel title="Transfers">
            {transfers.length === 0
              ? <p class="muted">No transfers in progress.</p>
              : (
                <ul class="transfers">
                  {transfers.map((transfer) => <TransferRow key={transfer.cid.toString()} transfer={transfer} />)}
                </ul>
              )}
          </Panel>
          <AlertsPanel session={session} />
          <Panel
            title="Events"
            aside={
              <span class="view-actions">
                <Button
                  tone="quiet"
                  pressed={paused}
                  onClick={() => {
                    setPaused(!paused)
                  }}
                >
                  {paused ? 'Resume' : 'Pause'}
                </Button>
                <Button tone="quiet" disabled={lines.length === 0} onClick={clear}>Clear</Button>
              </span>
            }
          >
            {lines.length === 0
              ? (
                <Empty icon="activity" title="No events yet">
                  Events from this peer appear here while the dashboard is open.
                </Empty>
              )
              : (
                <ol class="lines log" tabIndex={0} aria-label="Events, newest first">
                  {lines.map(({ key, time, tone, text, cid }) => (
                    <li key={key}>
                      <Badge tone={tone}>{cid === undefined ? text : <a href={hrefOf('pins', cid)}>{text}</a>}</Badge>
                      <time class="num muted" title={formatTime(time)}>
                        {new Date(time).toLocaleTimeString('en', { hourCycle: 'h23' })}
                      </time>
                    </li>
                  ))}
                </ol>
              )}
          </Panel>
        </div>
      </div>
    </div>
  )
}
