/** The root component. Shows the connection screens until a session exists, then the dashboard shell. */
import type { JSX } from 'preact'
import { useCallback, useEffect, useState } from 'preact/hooks'
import { errorText } from '../../src/base/component.ts'
import type { WebPeer } from '../web-peer.ts'
import { DriveShell } from './drive-shell.tsx'
import { endPinList } from './pin-list/pin-list.ts'
import { navigate, useRoute } from './route.ts'
import type { RemoteOptions } from './session/remote.ts'
import { remoteSession } from './session/remote.ts'
import { forgetLogin, rememberJoining } from './session/saved-settings.ts'
import type { Session } from './session/session.ts'
import type { Start, TakenLink } from './session/start.ts'
import { decideStart, takeJoinLink, takeToken } from './session/start.ts'
import { tabSession } from './session/tab.ts'
import { endWaitingFiles } from './session/waiting-files.ts'
import { Shell } from './shell.tsx'
import { Loading } from './ui/index.ts'
import { endUploads } from './uploads/uploads.ts'
import { ConnectPage } from './views/connect/connect.tsx'
import { JoinPage } from './views/connect/join.tsx'
import { LoginLinkPage } from './views/connect/login-link.tsx'
import { LoginPage } from './views/connect/login.tsx'
import { ResumePage } from './views/connect/resume.tsx'

type State = Start | { readonly kind: 'deciding' } | { readonly kind: 'session', readonly session: Session }

export function App ({ link }: { readonly link: TakenLink }): JSX.Element {
  const [state, setState] = useState<State>({ kind: 'deciding' })
  const route = useRoute()

  const showConnect = useCallback(() => {
    setState({ kind: 'connect' })
  }, [])
  const openRemote = useCallback((options: RemoteOptions) => {
    const showLogin = (): void => {
      void session.close()
      forgetLogin(options.url)
      setState({ kind: 'login', url: options.url })
    }
    const session = remoteSession(options, { onLeft: showConnect, onRefused: showLogin })
    setState({ kind: 'session', session })
  }, [])
  const openTab = useCallback((peer: WebPeer, keepSecret: boolean) => {
    setState({ kind: 'session', session: tabSession(peer, { keepSecret }, showConnect) })
    if (location.hash.startsWith('#/connect')) navigate('overview')
  }, [])
  const go = useCallback((next: Start) => {
    if (next.kind === 'remote') openRemote(next.options)
    else setState(next)
  }, [])
  /** Closes the current session before starting another. */
  const replace = useCallback(async (next: Start) => {
    // Ignores errors, because a session that fails to close cleanly is replaced anyway.
    if (state.kind === 'session') await state.session.close().catch(() => {})
    navigate('overview')
    go(next)
  }, [state])

  const session = state.kind === 'session' ? state.session : undefined
  useEffect(() =>
    session === undefined ? undefined : () => {
      endPinList(session)
      endUploads(session)
      endWaitingFiles(session)
    }, [session])
  useEffect(() => {
    if (state.kind !== 'deciding' && state.kind !== 'connect') rememberJoining(state.kind === 'join')
  }, [state.kind])
  useEffect(() => {
    const abort = new AbortController()
    decideStart(link, abort.signal).then(go, (error: unknown) => {
      go({ kind: 'connect', problem: errorText(error) })
    })
    return () => {
      abort.abort()
    }
  }, [])
  useEffect(() => {
    // Handles a join link or token URL pasted into the address bar of an open page.
    const onHash = (): void => {
      takeToken()
      if (/^#(join|login)=/.test(location.hash)) {
        void decideStart(takeJoinLink(), AbortSignal.timeout(10_000)).then(replace)
      }
    }
    addEventListener('hashchange', onHash)
    return () => {
      removeEventListener('hashchange', onHash)
    }
  }, [replace])

  switch (state.kind) {
    case 'deciding':
      return <Loading text="Connecting to a machine…" />
    case 'join':
      return <JoinPage link={state.link} onJoined={openTab} onCancel={showConnect} />
    case 'resume':
      return <ResumePage name={state.name} keepSecret={state.keepSecret} onJoined={openTab} onOther={showConnect} />
    case 'login':
      return <LoginPage url={state.url} onOpen={openRemote} onCancel={showConnect} />
    case 'login-link':
      return <LoginLinkPage url={state.url} code={state.code} onStart={go} />
    case 'remote':
      return <Loading />
    case 'connect':
      return <ConnectPage problem={state.problem} onStart={go} />
    case 'session':
      return route.parts[0] === 'connect'
        ? (
          <ConnectPage
            current={state.session}
            onStart={(next) => {
              void replace(next)
            }}
          />
        )
        : state.session.account === undefined
        ? <Shell session={state.session} />
        : <DriveShell session={state.session} account={state.session.account} />
  }
}
