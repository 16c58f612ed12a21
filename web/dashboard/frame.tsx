/** The layout around every view, and the views that customers share with the dashboard of a machine. */
import type { ComponentChildren, JSX } from 'preact'
import { useEffect, useLayoutEffect, useRef } from 'preact/hooks'
import { hrefOf, type Route, useRoute } from './route.ts'
import { mayChange } from './session/permissions.ts'
import type { Session } from './session/session.ts'
import { ConfirmHost, Empty, Icon, type IconName, LinkButton, Toasts, useLiveState } from './ui/index.ts'
import { lazy, preloadViews } from './ui/lazy.tsx'
import { AddDrop } from './views/add/drop.tsx'
import { Uploading } from './views/add/uploading.tsx'
import { PinsView } from './views/pins.tsx'

const PinView = lazy(async () => (await import('./views/pin.tsx')).PinView)
const NameView = lazy(async () => (await import('./views/name.tsx')).NameView)
const AddView = lazy(async () => (await import('./views/add/add.tsx')).AddView)

const navItems: ReadonlyArray<readonly [string, string, IconName]> = [
  ['overview', 'Overview', 'overview'],
  ['pins', 'Files', 'folder'],
  ['add', 'Add', 'add'],
  ['rewards', 'Rewards', 'rewards'],
  ['settings', 'Settings', 'settings']
]
const titles = new Map(navItems.map(([name, title]) => [name, title]))
/** Returns the item of the navigation to which a route belongs. */
export const sectionOf = ({ parts: [view = 'overview'] }: Route): string => view === 'names' ? 'pins' : view

/** Shows the list of files, one of them, or the Add view. */
export function FilesView ({ session, route }: { readonly session: Session, readonly route: Route }): JSX.Element {
  const [view, id] = route.parts
  if (view === 'pins') {
    return id === undefined ? <PinsView session={session} /> : <PinView key={id} session={session} cid={id} />
  }
  if (view === 'names' && id !== undefined) return <NameView key={id} session={session} name={id} />
  if (view === 'add' && mayChange(session)) return <AddView session={session} />
  if (view === 'add') {
    return (
      <Empty
        icon="add"
        title="You have read-only access"
        action={<LinkButton href={hrefOf('pins')}>Browse files</LinkButton>}
      >
        Readers cannot add files. Ask the person who invited you for a link with the Member role.
      </Empty>
    )
  }
  return (
    <Empty icon="search" title="Page not found" action={<LinkButton href={hrefOf('pins')}>Browse files</LinkButton>} />
  )
}

interface Props {
  readonly session: Session
  /** Names the machine or the account in the title of the page. */
  readonly place: string
  readonly sections: readonly string[]
  readonly head: JSX.Element
  readonly banners: JSX.Element
  readonly children: ComponentChildren
}

export function Frame ({ session, place, sections, head, banners, children }: Props): JSX.Element {
  const route = useRoute()
  const [view, address] = [sectionOf(route), route.parts.join('/')]
  const main = useRef<HTMLElement>(null)
  const isFirst = useRef(true)
  const state = useLiveState(session.live)
  useEffect(() => {
    if (state === 'live') void preloadViews()
  }, [state])
  useEffect(() => {
    document.title = `${titles.get(view) ?? 'Page not found'} · ${place} · pinswarm`
  }, [view, place])
  useLayoutEffect(() => void main.current?.scrollTo(0, 0), [
    address,
    ...['view', 'version', 'path'].map((key) => route.query[key])
  ])
  useEffect(() => {
    // Moves the focus to the start of a new view, unless the view has focused an element itself. The initial view keeps
    // the browser's default focus.
    if (!isFirst.current && main.current?.contains(document.activeElement) !== true) main.current?.focus()
    isFirst.current = false
  }, [address])
  const offered = navItems.filter(([name]) => sections.includes(name) && (name !== 'add' || mayChange(session)))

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
      {head}
      <div class="banners">{banners}</div>
      <nav class="nav" aria-label="Main">
        <ul>
          {offered.map(([name, title, icon]) => (
            <li key={name}>
              <a href={hrefOf(name)} aria-current={name === view ? 'page' : undefined}>
                <Icon name={icon} size={18} />
                {title}
                {name === 'add' && <Uploading session={session} isShown={view === 'add'} />}
              </a>
            </li>
          ))}
        </ul>
      </nav>
      <main class="main" id="main" ref={main} tabIndex={-1}>{children}</main>
      {mayChange(session) && <AddDrop />}
      <ConfirmHost />
      <Toasts />
    </div>
  )
}
