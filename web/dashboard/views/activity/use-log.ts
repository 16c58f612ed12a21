/** Records events for as long as the page is open, regardless of the current view. */
import { useEffect, useState } from 'preact/hooks'
import type { PinProgress } from '../../../../src/tracker/tracker.ts'
import { subscribeTo } from '../../listeners.ts'
import { membersOf } from '../../session/members.ts'
import type { Session } from '../../session/session.ts'
import type { LogLine } from './log.ts'
import { EventLog, lineOf } from './log.ts'

/** A transfer with no progress for this many ms is considered finished. */
const transferTimeout = 30_000
const maxTransfers = 100

export interface Transfer extends PinProgress {
  readonly time: number
}

class Recorder {
  readonly log = new EventLog()
  readonly transfers = new Map<string, Transfer>()
  readonly #listeners = new Set<() => void>()
  #drawing = false

  constructor (session: Session) {
    const members = membersOf(session)
    session.live.subscribe([
      'pin:added',
      'pin:removed',
      'status:changed',
      'peer:connected',
      'peer:disconnected',
      'alert:raised',
      'member:changed',
      'events:dropped',
      'pin:progressed'
    ], (event) => {
      if (event.type === 'pin:progressed') this.#progressed(event.data)
      else if (event.type === 'status:changed' && event.data.status !== 'pinning') {
        this.transfers.delete(event.data.cid.toString())
      }
      const line = lineOf(event, (id) => members.nameOf(id))
      if (line !== undefined) this.log.add(line, Date.now())
      this.#changed()
    })
  }

  readonly onChange = subscribeTo(this.#listeners)

  #progressed (progress: PinProgress): void {
    const cid = progress.cid.toString()
    this.transfers.delete(cid)
    this.transfers.set(cid, { ...progress, time: Date.now() })
    for (const [key, { time }] of this.transfers) {
      if (this.transfers.size > maxTransfers || Date.now() - time > transferTimeout) this.transfers.delete(key)
    }
  }

  /** Notifies listeners, at most once per frame. */
  #changed (): void {
    if (this.#drawing) return
    this.#drawing = true
    requestAnimationFrame(() => {
      this.#drawing = false
      for (const listener of this.#listeners) listener()
    })
  }
}

const recorders = new WeakMap<Session, Recorder>()

/**
 * Returns the session's event recorder, and starts recording on the first call. The `Shell` component makes that call.
 */
export function recorderOf (session: Session): Recorder {
  const recorder = recorders.get(session) ?? new Recorder(session)
  recorders.set(session, recorder)
  return recorder
}

export function useLog (
  session: Session,
  paused: boolean
): { readonly lines: readonly LogLine[], readonly transfers: readonly Transfer[], readonly clear: () => void } {
  const recorder = recorderOf(session)
  const [, setRound] = useState(0)
  const [shown, setShown] = useState(recorder.log.lines)
  useEffect(() => {
    if (paused) return undefined
    setShown(recorder.log.lines)
    return recorder.onChange(() => {
      setShown(recorder.log.lines)
      setRound((round) => round + 1)
    })
  }, [recorder, paused])
  return {
    lines: shown,
    transfers: [...recorder.transfers.values()].toReversed(),
    clear: () => {
      recorder.log.clear()
      setShown([])
    }
  }
}
