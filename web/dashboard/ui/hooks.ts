/** Hooks shared by the views. */
import { useCallback, useEffect, useRef, useState } from 'preact/hooks'
import type { Members } from '../session/members.ts'
import { membersOf } from '../session/members.ts'
import type { EventType, Live, LiveState, Session } from '../session/session.ts'

/** Returns the state of the event stream and re-renders when it changes. */
export function useLiveState (live: Live): LiveState {
  const [state, setState] = useState(live.state)
  useEffect(() => {
    setState(live.state)
    return live.onState(() => {
      setState(live.state)
    })
  }, [live])
  return state
}

/** Returns `source` and re-renders when it changes. */
export function useChanges<T extends { readonly onChange: (listener: () => void) => () => void }> (source: T): T {
  const [, setRound] = useState(0)
  useEffect(() => source.onChange(() => setRound((round) => round + 1)), [source])
  return source
}

/** Returns the cluster's peer list and re-renders when it changes. */
export function useMembers (session: Session): Members {
  const members = useChanges(membersOf(session))
  useEffect(() => {
    void members.known()
  }, [members])
  return members
}

/** Calls `callback` every `interval` ms while the page is visible. Does nothing if `interval` is undefined. */
export function useInterval (callback: () => void, interval: number | undefined): void {
  useEffect(() => {
    if (interval === undefined) return undefined
    const timer = setInterval(() => {
      if (!document.hidden) callback()
    }, interval)
    return () => {
      clearInterval(timer)
    }
  }, [callback, interval])
}

export type Loaded<T> =
  | { readonly kind: 'loading' }
  | { readonly kind: 'failed', readonly error: unknown }
  | { readonly kind: 'loaded', readonly value: T }

/** Returns the loaded value, or undefined while it is loading or if it failed. */
export const valueOf = <T>(loaded: Loaded<T>): T | undefined => loaded.kind === 'loaded' ? loaded.value : undefined

/**
 * A hook that runs `call` and returns its result together with a reload function. `key` identifies the data being
 * loaded. The data is also reloaded after the event stream is interrupted, and on each event in `reloadOn`. If such an
 * event arrives during a call, one more call follows when it finishes. The previous value is kept while reloading.
 */
export function useLoaded<T> (
  session: Session,
  key: string,
  call: (signal: AbortSignal) => Promise<T>,
  reloadOn: readonly EventType[] = []
): readonly [Loaded<T>, () => void] {
  const [loaded, setLoaded] = useState<{ readonly key: string, readonly state: Loaded<T> }>({
    key,
    state: { kind: 'loading' }
  })
  const [round, setRound] = useState(0)
  const inFlight = useRef<'no' | 'yes' | 'again'>('no')
  const reload = useCallback(() => {
    if (inFlight.current === 'no') setRound((last) => last + 1)
    else inFlight.current = 'again'
  }, [])
  useEffect(() => {
    const abort = new AbortController()
    inFlight.current = 'yes'
    call(abort.signal).then(
      (value) => {
        if (!abort.signal.aborted) setLoaded({ key, state: { kind: 'loaded', value } })
      },
      (error: unknown) => {
        if (!abort.signal.aborted) {
          setLoaded((last) =>
            last.key === key && last.state.kind === 'loaded' ? last : { key, state: { kind: 'failed', error } }
          )
        }
      }
    ).finally(() => {
      if (abort.signal.aborted) return
      if (inFlight.current === 'again') setRound((last) => last + 1)
      inFlight.current = 'no'
    })
    return () => {
      abort.abort()
    }
  }, [session, key, round])
  const types = reloadOn.join(',')
  useEffect(
    () =>
      session.live.subscribe(
        reloadOn,
        ({ type }) => type === 'member:changed' ? membersOf(session).react(reload) : reload()
      ),
    [session, types]
  )
  // After the event stream is interrupted, reload without waiting for the pending request, because that request may
  // never be answered.
  useEffect(() =>
    session.live.subscribe(['events:dropped'], () => {
      setRound((last) => last + 1)
    }), [session])
  return [loaded.key === key ? loaded.state : { kind: 'loading' }, reload]
}

/** Returns whether an action is running, its last error, and a function that runs one. */
export function useAction (): readonly [boolean, unknown, (action: () => Promise<unknown>) => void] {
  const [isBusy, setBusy] = useState(false)
  const [error, setError] = useState<unknown>()
  return [isBusy, error, (action) => {
    setBusy(true)
    setError(undefined)
    action().catch(setError).finally(() => setBusy(false))
  }]
}

/** Returns the reason why names cannot be changed now, or undefined if they can. */
export function useWhyOffline ({ peer, live }: Session): string | undefined {
  const state = useLiveState(live)
  const [isReachable, setReachable] = useState(peer?.serverReachable)
  useEffect(() => {
    const update = (): void => setReachable(peer?.serverReachable)
    update()
    peer?.addEventListener('reachability:changed', update)
    return () => peer?.removeEventListener('reachability:changed', update)
  }, [peer])
  return (isReachable ?? state !== 'offline') ? undefined : 'This needs a server, and none is reachable.'
}
