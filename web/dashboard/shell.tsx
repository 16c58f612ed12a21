/** The layout around every view: the header, the navigation and the offline banner. */
import type { JSX } from 'preact'
import { useEffect, useRef, useState } from 'preact/hooks'
import type { Route } from './route.ts'
import { hrefOf, useRoute } from './route.ts'
import { noMember } from './session/event-stream.ts'
import { mayChange } from './session/permissions.ts'
import type { LiveState, Session } from './session/session.ts'
import type { IconName, Tone } from './ui/index.ts'
import { Badge, Button, ConfirmHost, Empty, Icon, LinkButton, Toasts, useLiveState } from './ui/index.ts'
import { Mark } from './ui/mark.tsx'
import { ActivityView } from './views/activity.tsx'
import { recorderOf } from './views/activity/use-log.ts'
import { AddView } from './views/add/add.tsx'
import { AddDrop } from './views/add/drop.tsx'
import { Uploading, useUploads } from './views/add/uploading.tsx'
import { FullDisks } from './views/full-disks.tsx'
import { InviteDialog } from './views/invite.tsx'
import { PeersView } from './views/peers.tsx'
import { PinView } from './views/pin.tsx'
import { PinsView } from './views/pins.tsx'
import { RewardsView, useHasRewards } from './views/rewards.tsx'
import { SettingsView } from './views/settings.tsx'

const places: ReadonlyArray<readonly [string, string, IconName]> = [
  ['pins', 'Pins', 'pin'],
  ['add', 'Add', 'add'],
  ['peers', 'Peers', 'peers'],
  ['rewards', 'Rewards', 'rewards'],
  ['activity', 'Activity', 'activity'],
  ['settings', 'Settings', 'settings']
]
const titles = new Map(places.map(([name, title]) => [name, title]))

const words: Readonly<Record<LiveState, readonly [Tone, string]>> = {
  connecting: ['busy', 'Connecting'],
  live: ['good', 'Live'],
  offline: ['bad', 'Offline']
}

function View ({ session, route }: { readonly session: Session, readonly route: Route }): JSX.Element {
  const [place, cid] = route.parts
  if (place === 'pins') {
    return cid === undefined ? <PinsView session={session} /> : <PinView key={cid} session={session} cid={cid} />
  }
  if (place === 'add' && mayChange(session)) return <AddView session={session} />
  if (place === 'add') {
    return (
      <Empty
        icon="add"
        title="You follow this cluster"
        action={<LinkButton href={hrefOf('pins')}>Go to the pins</LinkButton>}
      >
        Readers add nothing. Ask who invited you for a link as a member.
      </Empty>
    )
  }
  if (place === 'peers') return <PeersView session={session} />
  if (place === 'rewards') return <RewardsView session={session} route={route} />
  if (place === 'activity') return <ActivityView session={session} />
  if (place === 'settings') return <SettingsView session={session} />
  return (
    <Empty
      icon="search"
      title="Nothing is here"
      action={<LinkButton href={hrefOf('pins')}>Go to the pins</LinkButton>}
    />
  )
}

function Head ({ session, state }: { readonly session: Session, readonly state: LiveState }): JSX.Element {
  const [inviting, setInviting] = useState(false)
  const [tone, word] = words[state]
  return (
    <header class="top">
      <div class="brand">
        <Mark />
        <span class="brand-name" title={session.title}>{session.title}</span>
      </div>
      <a
        class="top-mode"
        href={hrefOf('connect')}
        title="Show another peer"
        aria-label={`${session.mode === 'tab' ? 'Peer in this browser' : 'Remote peer'}: show another peer`}
      >
        <Icon name={session.mode === 'tab' ? 'tab' : 'server'} />
        <span>{session.mode === 'tab' ? 'Peer in this browser' : 'Remote peer'}</span>
      </a>
      <div class="top-end">
        <span role="status" aria-live="polite">
          <Badge tone={tone}>{word}</Badge>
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

function offlineText ({ mode, live: { failure } }: Session): string {
  if (mode === 'remote') return 'The peer does not answer. What you see may be old.'
  return failure === noMember
    ? 'No member is in reach. What you change is shared once one is.'
    : `The peer of this browser has stopped${failure === undefined ? '' : `: ${failure}`}.`
}

function Banner ({ session }: { readonly session: Session }): JSX.Element {
  const { isBusy } = useUploads(session)
  return (
    <div class="banner" role="status">
      <Icon name="offline" />
      <p>{offlineText(session)}{session.mode === 'remote' && isBusy && ' Uploads go on once it does.'}</p>
      {session.live.failure !== noMember && <Button icon="recover" onClick={session.live.retry}>Try now</Button>}
    </div>
  )
}

/** Renders the dashboard for a session. */
export function Shell ({ session }: { readonly session: Session }): JSX.Element {
  const route = useRoute()
  const main = useRef<HTMLElement>(null)
  const place = route.parts[0] ?? 'pins'
  const address = route.parts.join('/')
  const state = useLiveState(session.live)
  const offered: Readonly<Record<string, boolean>> = { add: mayChange(session), rewards: useHasRewards(session) }
  const isFirst = useRef(true)
  // Starts recording events immediately, regardless of the current view.
  useEffect(() => {
    recorderOf(session)
  }, [session])
  useEffect(() => {
    document.title = `${titles.get(place) ?? 'Pin'} · ${session.title} · pinswarm`
    // Moves the focus to the start of a new view, unless the view has focused an element itself. The initial view keeps
    // the browser's default focus.
    if (!isFirst.current && main.current?.contains(document.activeElement) !== true) main.current?.focus()
    isFirst.current = false
  }, [address])
  return (
    <div class="shell">
      <a
        class="skip"
        href="#main"
        onClick={(event) => {
          event.preventDefault()
          main.current?.focus()
        }}
      >
        Skip to content
      </a>
      <Head session={session} state={state} />
      <div class="banners">
        {state === 'offline' ? <Banner session={session} /> : <FullDisks session={session} />}
      </div>
      <nav class="nav" aria-label="Main">
        <ul>
          {places.filter(([name]) => offered[name] ?? true).map(([name, title, icon]) => (
            <li key={name}>
              <a href={hrefOf(name)} aria-current={name === place ? 'page' : undefined}>
                <Icon name={icon} size={18} />
                {title}
                {name === 'add' && <Uploading session={session} isShown={place === 'add'} />}
              </a>
            </li>
          ))}
        </ul>
      </nav>
      <main class="main" id="main" ref={main} tabIndex={-1}>
        <View session={session} route={route} />
      </main>
      {mayChange(session) && <AddDrop />}
      <ConfirmHost />
      <Toasts />
    </div>
  )
}
