/** Tracks the files that exist only in this browser. While there are any, the browser asks before the page closes. */
import { clientOf } from '../../../src/api/client/client-of.ts'
import { pauseFor } from '../../../src/base/async/signals.ts'
import { toArray } from '../../../src/base/async/to-array.ts'
import { systemClock } from '../../../src/base/component.ts'
import type { Infer } from '../../../src/base/encoding/json-codec.ts'
import { parseErrorCode } from '../../../src/base/error-codes.ts'
import { tabApi } from '../../features/tab-api.ts'
import { confirmUnload } from '../before-unload.ts'
import { subscribeTo } from '../listeners.ts'
import { explainError } from '../problem.ts'
import type { Session } from './session.ts'

export type WaitingFile = Infer<typeof tabApi.waitingFiles.lines>

/** Returns the reason why the cluster has not taken a file, or undefined if it only waits for a server. */
export const refusalOf = ({ error, errorCode }: WaitingFile): string | undefined =>
  error && explainError(error, parseErrorCode(errorCode))

/** The time between two requests, in ms. */
const pollInterval = 1000

export class WaitingFiles {
  /** The files by CID. It stays empty unless the session is a tab. */
  files: ReadonlyMap<string, WaitingFile> = new Map()
  readonly #session: Session
  readonly #listeners = new Set<() => void>()
  readonly #end = new AbortController()
  /** The files that were uploaded since the running request began, which its response may lack. */
  readonly #expected = new Map<string, WaitingFile>()
  #isStale = false
  #isPolling = false

  constructor (session: Session) {
    this.#session = session
    if (session.peer === undefined) return
    session.live.subscribe(['pin:added', 'status:changed', 'events:dropped'], () => this.#refresh())
    this.#refresh()
  }

  readonly onChange = subscribeTo(this.#listeners)

  /** Lists a file that has just been added without a server. */
  expect (file: WaitingFile): void {
    this.#expected.set(file.cid, file)
    this.#set([...this.files.values()])
    this.#refresh()
  }

  stop (): void {
    this.#end.abort()
    confirmUnload(this, false)
  }

  #refresh (): void {
    this.#isStale = true
    if (!this.#isPolling) void this.#poll()
  }

  async #poll (): Promise<void> {
    const { signal } = this.#end
    this.#isPolling = true
    while (!signal.aborted && (this.#isStale || this.files.size > 0)) {
      this.#isStale = false
      this.#expected.clear()
      // The known files stay listed after a failure.
      await toArray(clientOf(tabApi, this.#session.client.json, { signal }).waitingFiles({}))
        .then((files) => this.#set(files), () => {})
      await pauseFor(systemClock, pollInterval, signal)
    }
    this.#isPolling = false
  }

  #set (listed: readonly WaitingFile[]): void {
    const files = new Map([...this.#expected, ...listed.map((file) => [file.cid, file] as const)])
    if (this.#end.signal.aborted || JSON.stringify([...files]) === JSON.stringify([...this.files])) return
    this.files = files
    confirmUnload(this, files.size > 0)
    for (const listener of this.#listeners) listener()
  }
}

const known = new WeakMap<Session, WaitingFiles>()

export function waitingFilesOf (session: Session): WaitingFiles {
  const waiting = known.get(session) ?? new WaitingFiles(session)
  known.set(session, waiting)
  return waiting
}

export const endWaitingFiles = (session: Session): void => known.get(session)?.stop()
