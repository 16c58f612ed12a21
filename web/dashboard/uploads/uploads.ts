/** The upload queue. Uploads continue while other views are shown and resume after a peer restart. */
import type { AddCallOptions, PinRequest, UploadEntry } from '../../../src/api/client.ts'
import { pauseFor, withTimeout } from '../../../src/base/async/signals.ts'
import { systemClock } from '../../../src/base/component.ts'
import { errorCodeOf } from '../../../src/base/error-codes.ts'
import type { ExistingPin } from '../../../src/content/adder/adder.ts'
import type { WebPeer } from '../../web-peer.ts'
import { confirmUnload } from '../before-unload.ts'
import { subscribeTo } from '../listeners.ts'
import { pinListOf } from '../pin-list/pin-list.ts'
import { isOutOfSpace, isUnreachable, problemText } from '../problem.ts'
import type { Session } from '../session/session.ts'
import { waitingFilesOf } from '../session/waiting-files.ts'

/**
 * The state of an upload. `paused` means that the upload was interrupted and will be resent once the peer responds.
 */
export type UploadState =
  | { readonly kind: 'waiting' | 'sending' | 'paused' | 'cancelled' }
  /**
   * `existing` is set if the content was already pinned. For a version of a name, `cid` is empty, and `skipped` is the
   * number of files that the folder already had.
   */
  | {
    readonly kind: 'done',
    readonly cid: string,
    readonly existing?: ExistingPin | undefined,
    readonly skipped?: number
  }
  | { readonly kind: 'failed', readonly error: string, readonly canRetry: boolean }

/** An upload that results in one pin: a file, a folder, or several items combined. */
export interface Upload {
  readonly id: number
  readonly title: string
  readonly isFolder: boolean
  /** The name under which the upload is published as a new version, if any. */
  readonly publishedAs?: string | undefined
  readonly totalBytes: number
  readonly entries: number
  readonly sentBytes: number
  readonly addedEntries: number
  readonly state: UploadState
}

/** A file or folder that was dropped or selected. */
export interface UploadItem {
  readonly title: string
  readonly isFolder: boolean
  readonly bytes: number
  readonly entries: readonly UploadEntry[]
}

/** Returns true if the upload is queued, in progress or waiting to be resent. */
export const isActive = ({ state: { kind } }: Upload): boolean =>
  kind === 'waiting' || kind === 'sending' || kind === 'paused'

/** Returns true if an upload has ended, and all of its content was stored before. */
export const isRepeated = ({ state, entries }: Upload): boolean =>
  state.kind === 'done' && (state.existing !== undefined || (entries > 0 && state.skipped === entries))

/**
 * Maximum number of consecutive attempts to send an upload, if its connection keeps dropping while the peer is still
 * responsive.
 */
const maxTries = 4
/** Interval in ms for checking whether an unreachable peer responds again. */
const pollInterval = 1_000
const probeTimeout = 5_000

const isInterruption = (error: unknown): boolean =>
  ['peer_unreachable', 'outcome_unknown', 'stopping'].includes(errorCodeOf(error) ?? '')

/** Publishes an upload as a new version of `name`. `publish` must be safe to call again after a failure. */
interface Publisher {
  readonly name: string
  readonly publish: (options: Pick<AddCallOptions, 'signal' | 'onUpload'>) => Promise<{ readonly skipped: number }>
}

interface Task extends Upload {
  readonly item: UploadItem
  readonly request: Publisher | PinRequest & { readonly wrapWithDirectory?: boolean }
  readonly abort: AbortController
}

export class Uploads {
  readonly #session: Session
  readonly #listeners = new Set<() => void>()
  #tasks: readonly Task[] = []
  #next = 1
  #isRunning = false
  #isNotifying = false
  /** ID of the first upload since the queue was last idle. */
  #first = 0

  constructor (session: Session) {
    this.#session = session
  }

  get all (): readonly Upload[] {
    return this.#tasks
  }
  /** The uploads started since the queue was last idle. */
  get latest (): readonly Upload[] {
    return this.#tasks.filter(({ id, state }) => id >= this.#first && state.kind !== 'cancelled')
  }
  get isBusy (): boolean {
    return this.#tasks.some(isActive)
  }

  readonly onChange = subscribeTo(this.#listeners)

  /** Queues an upload. Uploads run sequentially. */
  add (item: UploadItem, request: Task['request']): void {
    const id = this.#next++
    if (!this.isBusy) this.#first = id
    const entries = item.entries.filter(({ kind }) => kind === 'file').length
    this.#tasks = [...this.#tasks, {
      id,
      title: item.title,
      isFolder: item.isFolder,
      publishedAs: 'publish' in request ? request.name : undefined,
      totalBytes: item.bytes,
      entries,
      sentBytes: 0,
      addedEntries: 0,
      state: { kind: 'waiting' },
      item,
      request,
      abort: new AbortController()
    }]
    this.#notify()
    void this.#run()
  }

  cancel (id: number): void {
    this.#tasks.find((task) => task.id === id)?.abort.abort(new Error('cancelled'))
    this.#set(id, { state: { kind: 'cancelled' } })
  }

  retry (id: number): void {
    const task = this.#tasks.find((known) => known.id === id)
    if (task === undefined) return
    this.#tasks = this.#tasks.filter((known) => known.id !== id)
    this.add(task.item, task.request)
  }

  end (): void {
    for (const { id } of this.#tasks.filter(isActive)) this.cancel(id)
  }

  /** Removes finished uploads from the list. */
  clear (): void {
    this.#tasks = this.#tasks.filter(isActive)
    this.#notify()
  }

  async #run (): Promise<void> {
    if (this.#isRunning) return
    this.#isRunning = true
    for (let task = this.#waiting(); task !== undefined; task = this.#waiting()) await this.#send(task)
    this.#isRunning = false
  }

  #waiting (): Task | undefined {
    return this.#tasks.find(({ state }) => state.kind === 'waiting')
  }

  async #send (task: Task): Promise<void> {
    const { id, abort: { signal } } = task
    const server = 'publish' in task.request ? this.#session.peer : undefined
    if (server?.serverReachable === false) return void this.#postpone(task, server)
    for (let tries = 1; !signal.aborted; tries++) {
      this.#set(id, { state: { kind: 'sending' }, sentBytes: 0, addedEntries: 0 })
      try {
        return this.#set(id, { state: await this.#upload(task) })
      } catch (error) {
        if (signal.aborted) return
        if (server !== undefined && isInterruption(error)) return void this.#postpone(task, server)
        if (errorCodeOf(error) === 'heads_changed') {
          // Two errors have this code. HeadsChangedError means that the upload lost a race with another change, so
          // offer a retry. The other error means that the name has changed since the user confirmed the upload, so a
          // retry would be refused again.
          return this.#fail(id, problemText(error), error instanceof Error && error.name === 'HeadsChangedError')
        }
        if (!isUnreachable(error) || tries === maxTries) {
          return this.#fail(id, problemText(error), !isOutOfSpace(error))
        }
        this.#set(id, { state: { kind: 'paused' } })
        // If the peer was down, reset the attempt count, because the limit applies only to failures while the peer is
        // responsive.
        if (await this.#waitForPeer(signal)) tries = 0
      }
    }
  }

  /** Queues an upload of a tab again once it reaches a server. Other uploads continue, because the tab can store them. */
  async #postpone ({ id, abort: { signal } }: Task, tab: WebPeer): Promise<void> {
    this.#set(id, { state: { kind: 'paused' } })
    do await pauseFor(systemClock, pollInterval, signal)
    while (!signal.aborted && !tab.serverReachable)
    if (signal.aborted) return
    this.#set(id, { state: { kind: 'waiting' } })
    await this.#run()
  }

  /** Resolves once the peer responds. Returns true if at least one check failed first. */
  async #waitForPeer (signal: AbortSignal): Promise<boolean> {
    for (let hasMissed = false; !signal.aborted; hasMissed = true) {
      await pauseFor(systemClock, pollInterval, signal)
      try {
        await withTimeout(
          systemClock,
          probeTimeout,
          { signal },
          async (options) => await this.#session.client.version(options)
        )
        return hasMissed
      } catch (error) {
        if (!isUnreachable(error)) return hasMissed
      }
    }
    return false
  }

  /** Sends the upload and returns its final state. */
  async #upload ({ id, item, request, abort }: Task): Promise<UploadState> {
    let existing: ExistingPin | undefined
    let cid = ''
    let addedEntries = 0
    let size: number | undefined
    const onUpload = (sentBytes: number): void => {
      this.#set(id, { sentBytes })
    }
    if ('publish' in request) {
      const { skipped } = await request.publish({ onUpload, signal: abort.signal })
      return { kind: 'done', cid, skipped }
    }
    const options: AddCallOptions = {
      ...request,
      cidVersion: 1,
      size: item.bytes,
      keepOptions: true,
      keepName: true,
      keepCopies: true,
      onExisting: (pin) => void (existing = pin),
      onUpload,
      signal: abort.signal
    }
    const { client, peer } = this.#session
    let isWaiting = peer?.serverReachable === false
    try {
      for await (const added of client.add(item.entries, options)) {
        if (added.cid === undefined) continue
        cid = added.cid.toString()
        size = added.size
        this.#set(id, { addedEntries: ++addedEntries })
      }
    } catch (error) {
      // A tab keeps a file whose transfer was interrupted, and a server fetches it later.
      isWaiting = peer !== undefined && cid !== '' && errorCodeOf(error) === 'fewer_copies'
      if (!isWaiting) throw error
    }
    if (isWaiting) waitingFilesOf(this.#session).expect({ cid, name: request.name ?? '' })
    if (size !== undefined) pinListOf(this.#session).estimateSize(cid, size)
    return { kind: 'done', cid, existing }
  }

  #fail (id: number, error: string, canRetry = true): void {
    this.#set(id, { state: { kind: 'failed', error, canRetry } })
  }

  #set (id: number, change: Partial<Upload>): void {
    this.#tasks = this.#tasks.map((task) => task.id === id ? { ...task, ...change } : task)
    this.#notify()
  }

  #notify (): void {
    confirmUnload(this, this.isBusy)
    if (this.#isNotifying) return
    this.#isNotifying = true
    setTimeout(() => {
      this.#isNotifying = false
      for (const listener of this.#listeners) listener()
    }, 60)
  }
}

const known = new WeakMap<Session, Uploads>()

export function uploadsOf (session: Session): Uploads {
  const uploads = known.get(session) ?? new Uploads(session)
  known.set(session, uploads)
  return uploads
}

/** Cancels the uploads of a closed tab session, because its peer has stopped. */
export function endUploads (session: Session): void {
  if (session.mode === 'tab') known.get(session)?.end()
}
