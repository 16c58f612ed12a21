/** The dashboard of a machine: its header, its banners and its views. */
import type { JSX } from 'preact'
import { useEffect, useState } from 'preact/hooks'
import type { Headline } from '../../src/api/overview/headline.ts'
import { deniedAccess, whyBlocked } from '../transport/webrtc-direct.ts'
import { capitalized } from './format.ts'
import { FilesView, Frame, sectionOf } from './frame.tsx'
import type { Route } from './route.ts'
import { hrefOf, redirect, useRoute } from './route.ts'
import type { LiveState, Session } from './session/session.ts'
import type { Tone } from './ui/index.ts'
import { Badge, Button, Icon, useLiveState } from './ui/index.ts'
import { lazy } from './ui/lazy.tsx'
import { Mark } from './ui/mark.tsx'
import { type Names, useNames } from './use-names.ts'
import { useUploads } from './views/add/uploading.tsx'
import { OverviewView } from './views/overview.tsx'
import { FullDisks, ShortSummary } from './views/overview/summary.tsx'
import { type Health, useHealth } from './views/overview/use-health.ts'
import { RewardsView, useHasRewards } from './views/rewards.tsx'
import { WaitingBanner } from './views/waiting-files.tsx'

const SettingsView = lazy(async () => (await import('./views/settings.tsx')).SettingsView)
const InviteDialog = lazy(async () => (await import('./views/invite.tsx')).InviteDialog)

/** The views of earlier releases that are now part of the overview. */
const movedViews = new Map([['peers', '#/overview?details=1'], ['activity', '#/overview']])

/**
 * `blocked`: the peer in this browser is offline, and the browser may be unable to dial the addresses of its join link.
 * `revoked`: the peer has lost its access to the cluster.
 */
type ConnectionState = LiveState | 'blocked' | 'revoked'

function useConnectionState ({ live, peer }: Session, { situation }: Health): ConnectionState {
  const state = useLiveState(live)
  const [isBlocked, setBlocked] = useState(false)
  useEffect(() => {
    void whyBlocked(peer?.joined.addresses ?? []).then((error) => setBlocked(error !== undefined))
  }, [peer, state])
  if (situation?.kind === 'revoked') return 'revoked'
  return state === 'offline' && live.isIsolated && isBlocked ? 'blocked' : state
}

const liveLabels: Readonly<Record<ConnectionState, readonly [Tone, string]>> = {
  connecting: ['busy', 'Connecting'],
  live: ['good', 'Live'],
  offline: ['bad', 'Offline'],
  blocked: ['bad', 'Cannot connect'],
  revoked: ['bad', 'No access']
}

function View (
  { session, route, health }: { readonly session: Session, readonly route: Route, readonly health: Health }
): JSX.Element {
  const [view = ''] = route.parts
  if (view === 'overview' || movedViews.has(view)) {
    return <OverviewView session={session} health={health} showsDetails={route.query['details'] === '1'} />
  }
  if (view === 'rewards') return <RewardsView session={session} route={route} />
  return view === 'settings' ? <SettingsView session={session} /> : <FilesView session={session} route={route} />
}

function Head (
  { session, names, state, headline }: {
    readonly session: Session,
    readonly names: Names,
    readonly state: ConnectionState,
    readonly headline: Headline | undefined
  }
): JSX.Element {
  const [inviting, setInviting] = useState(false)
  const [tone, label] = liveLabels[state]
  return (
    <header class="top">
      <div class="brand">
        <Mark />
        <span class="brand-name">pinswarm</span>
        <div class="place">
          {names.cluster !== undefined && <bdi class="place-cluster" title="Cluster">{names.cluster}</bdi>}
          <a href={hrefOf('connect')} title="Switch machine" aria-label={`${names.machine}: switch machine`}>
            <Icon name={session.mode === 'tab' ? 'tab' : 'server'} />
            <bdi>{names.machine}</bdi>
          </a>
        </div>
      </div>
      {headline !== undefined && <ShortSummary headline={headline} />}
      <div class="top-end">
        <span role="status" aria-live="polite">
          <Badge tone={tone}>{label}</Badge>
        </span>
        <Button
          icon="invite"
          onClick={() => {
            setInviting(true)
          }}
        >
          Invite
        </Button>
      </div>
      {inviting && (
        <InviteDialog
          session={session}
          onClose={() => {
            setInviting(false)
          }}
        />
      )}
    </header>
  )
}

function offlineText ({ mode, live: { failure, isIsolated } }: Session): string {
  if (mode === 'remote') return 'The machine is not responding. The data shown may be out of date.'
  return isIsolated
    ? 'No other machine is reachable. Uploads wait until one is. Folders cannot be changed in other ways.'
    : `pinswarm has stopped in this browser${failure === undefined ? '' : `: ${failure}`}.`
}

function Banner ({ session }: { readonly session: Session }): JSX.Element {
  const { isBusy } = useUploads(session)
  return (
    <div class="banner" role="status">
      <Icon name="offline" />
      <p>{offlineText(session)}{session.mode === 'remote' && isBusy && ' Uploads will resume automatically.'}</p>
      {!session.live.isIsolated && <Button icon="recover" onClick={session.live.retry}>Retry now</Button>}
    </div>
  )
}

function BlockedBanner ({ session: { peer } }: { readonly session: Session }): JSX.Element {
  const [denial, setDenial] = useState<string>()
  useEffect(() => void deniedAccess(peer?.joined.addresses ?? []).then(setDenial), [peer])
  return (
    <div class="banner" role="status">
      <Icon name="offline" />
      {denial !== undefined
        ? <p>{capitalized(denial)}. Until then, your changes stay in this browser.</p>
        : 'RTCPeerConnection' in globalThis
        ? (
          <p>
            This browser needs version 2 of WebRTC Direct, and no server has responded to it. Ask the cluster’s operator
            to upgrade the server to pinswarm 0.7.0 or later, and to check that it is running and reachable. Until then,
            your changes stay in this browser.
          </p>
        )
        : (
          <p>
            This browser does not support WebRTC Direct, which your join link needs. Open the link in another browser,
            or ask the cluster’s operator for a link with a secure WebSocket address (<code>/tls/ws</code>). Until then,
            your changes stay in this browser.
          </p>
        )}
    </div>
  )
}

/** Renders the dashboard for a session. */
export function Shell ({ session }: { readonly session: Session }): JSX.Element {
  const route = useRoute()
  const view = sectionOf(route)
  const health = useHealth(session)
  const state = useConnectionState(session, health)
  const hasRewards = useHasRewards(session)
  const names = useNames(session)
  useEffect(() => {
    const moved = movedViews.get(view)
    if (moved !== undefined) redirect(moved)
  }, [view])
  return (
    <Frame
      session={session}
      place={names.machine}
      sections={['overview', 'pins', 'add', ...hasRewards ? ['rewards'] : [], 'settings']}
      head={
        <Head
          session={session}
          names={names}
          state={state}
          headline={view === 'overview' || state === 'offline' ? undefined : health.headline}
        />
      }
      banners={
        <>
          {state === 'blocked' && <BlockedBanner session={session} />}
          {state === 'offline' && (view !== 'overview' || health.situation === undefined) && (
            <Banner session={session} />
          )}
          <WaitingBanner session={session} />
          {view !== 'overview' && <FullDisks machines={health.machines} />}
        </>
      }
    >
      <View session={session} route={route} health={health} />
    </Frame>
  )
}
