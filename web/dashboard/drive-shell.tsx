/** The dashboard of a customer. It shows their files and their usage, and nothing about machines. */
import type { JSX } from 'preact'
import { useEffect } from 'preact/hooks'
import { FilesView, Frame } from './frame.tsx'
import { hrefOf, redirect, useRoute } from './route.ts'
import type { CustomerAccount, Session } from './session/session.ts'
import { formatBytes, Icon, Meter, useChanges, useLiveState } from './ui/index.ts'
import { lazy } from './ui/lazy.tsx'
import { Mark } from './ui/mark.tsx'

const AccountView = lazy(async () => (await import('./views/account.tsx')).AccountView)

const Banner = ({ text }: { readonly text: string }): JSX.Element => (
  <div class="banner" role="status">
    <Icon name="warning" />
    <p>{text}</p>
  </div>
)

export function DriveShell (
  { session, account }: { readonly session: Session, readonly account: CustomerAccount }
): JSX.Element {
  const route = useRoute()
  const { owner, bytes, maxBytes, suspended } = useChanges(account).state
  const isOffline = useLiveState(session.live) === 'offline'
  const [view, id] = route.parts
  const isKnown = view === 'pins' ? id === undefined : ['names', 'add', 'settings'].includes(view ?? '')
  useEffect(() => {
    if (!isKnown) redirect(hrefOf('pins'))
  }, [isKnown])
  return (
    <Frame
      session={session}
      place={owner}
      sections={['pins', 'add', 'settings']}
      head={
        <header class="top">
          <div class="brand">
            <Mark />
            <span class="brand-name">pinswarm</span>
            <div class="place">
              <bdi>{owner}</bdi>
            </div>
          </div>
          <div class="top-end usage">
            <Meter
              label="Storage used"
              value={bytes / maxBytes}
              text={`${formatBytes(bytes)} of ${formatBytes(maxBytes)}`}
            />
          </div>
        </header>
      }
      banners={
        <>
          {isOffline && <Banner text="The service is not responding. Uploads continue once it does." />}
          {suspended === true && (
            <Banner text="Your account is suspended. You can download and remove files, but not add any, and your links do not open." />
          )}
        </>
      }
    >
      {view === 'settings'
        ? <AccountView session={session} account={account} />
        : isKnown && <FilesView session={session} route={route} />}
    </Frame>
  )
}
