/** Hooks that views share. */
import { useCallback, useEffect, useRef, useState } from 'preact/hooks'
import type { Members } from '../session/members.ts'
import { membersOf } from '../session/members.ts'
import type { EventType, Live, LiveState, Session } from '../session/session.ts'

/** The state of the stream, as it changes. */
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

/** Who is in the cluster, as it becomes known. */
export function useMembers (session: Session): Members {
  const members = membersOf(session)
  const [, setRound] = useState(0)
  useEffect(() => {
    void members.known()
    return members.onChange(() => {
      setRound((round) => round + 1)
    })
  }, [members])
  return members
}

export type Loaded<T> =
  | { readonly kind: 'loading' }
  | { readonly kind: 'failed', readonly error: unknown }
  | { readonly kind: 'loaded', readonly value: T }

/**
 * Loads the answer of a call, which `key` identifies. It loads again after an interruption, after these events, and
 * when the returned function is called. The old value stays until the new one is there. Events do not abort a running
 * call. One more call follows it.
 */
export function useLoaded<T> (
  session: Session,
  key: string,
  call: (signal: AbortSignal) => Promise<T>,
  again: readonly EventType[] = []
): readonly [Loaded<T>, () => void] {
  const [loaded, setLoaded] = useState<{ readonly key: string, readonly state: Loaded<T> }>({
    key,
    state: { kind: 'loading' }
  })
  const [round, setRound] = useState(0)
  const asking = useRef<'no' | 'yes' | 'again'>('no')
  const reload = useCallback(() => {
    if (asking.current === 'no') setRound((last) => last + 1)
    else asking.current = 'again'
  }, [])
  useEffect(() => {
    const abort = new AbortController()
    asking.current = 'yes'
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
      if (asking.current === 'again') setRound((last) => last + 1)
      asking.current = 'no'
    })
    return () => {
      abort.abort()
    }
  }, [session, key, round])
  const types = again.join(',')
  useEffect(() => session.live.subscribe(again, reload), [session, types])
  // After an interruption nobody may answer what was asked before it.
  useEffect(() =>
    session.live.subscribe(['events:dropped'], () => {
      setRound((last) => last + 1)
    }), [session])
  return [loaded.key === key ? loaded.state : { kind: 'loading' }, reload]
}
