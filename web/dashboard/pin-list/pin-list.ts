/** The model behind the pin list. Streams in the pinset, keeps it up to date and determines which rows are shown. */
import type { ApiEvent } from '../../../src/api/events.ts'
import { backoffTime } from '../../../src/async/backoff.ts'
import type { Pin } from '../../../src/pin/pin.ts'
import { isEverywhere, pinTypes } from '../../../src/pin/pin.ts'
import { kindOf } from '../copies.ts'
import { subscribeTo } from '../listeners.ts'
import type { Members } from '../session/members.ts'
import { membersOf } from '../session/members.ts'
import type { Session } from '../session/session.ts'
import { Pacer } from './pacer.ts'
import type { Criteria } from './pin-order.ts'
import { allPins, orderOf } from './pin-order.ts'
import type { PinRow } from './pin-table.ts'
import { PinTable, rowOf } from './pin-table.ts'
import { StatusFeed } from './status-feed.ts'

export type LoadState = { readonly kind: 'loading' } | { readonly kind: 'loaded' } | {
  readonly kind: 'failed',
  readonly error: unknown
}

const refreshEvery = 300
/** Initial delay in ms before retrying a failed pinset load. The delay doubles with each failure. */
const firstRetry = 1_000
const longestRetry = 60_000

export class PinList {
  readonly members: Members
  readonly feed: StatusFeed
  load: LoadState = { kind: 'loading' }
  table = new PinTable()
  /** Row indexes into `table`, in display order. */
  rows: Uint32Array = new Uint32Array(0)
  criteria: Criteria = allPins
  /** Pin sizes in bytes, if known from an add or a progress event. */
  readonly sizes = new Map<string, number>()
  /** The scroll position, active row and keyboard focus, restored when the user returns to the list. */
  scrollTop = 0
  active = 0
  hadFocus = false
  readonly #session: Session
  readonly #listeners = new Set<() => void>()
  readonly #unsubscribe: Array<() => void> = []
  #loading = new AbortController()
  #retryTimer: ReturnType<typeof setTimeout> | undefined
  /** Number of consecutive load failures. */
  #failures = 0
  /**
   * The pin changes that arrive while the pinset is loading, keyed by CID. The value is the added pin, or undefined for
   * a removed pin. These changes override the loaded pins, which may be older.
   */
  #changesDuringLoad: Map<string, PinRow | undefined> | undefined
  #ordering = new AbortController()
  #isNotifying = false
  #orderTimer: ReturnType<typeof setTimeout> | undefined
  #orderTook = 0

  constructor (session: Session) {
    this.#session = session
    this.members = membersOf(session)
    this.feed = new StatusFeed(session, this.members, () => this.table, () => {
      this.notify()
    })
    this.#unsubscribe.push(
      session.live.subscribe(['pin:added', 'pin:removed', 'status:changed', 'pin:progressed'], (event) => {
        this.#onEvent(event)
      }),
      session.live.subscribe(['events:dropped'], () => {
        this.feed.interrupted()
        this.reload()
      }),
      this.members.onChange(() => {
        this.feed.recount()
        this.notify()
      })
    )
    this.reload()
  }

  readonly onChange = subscribeTo(this.#listeners)

  /** Notifies listeners, at most once per frame. */
  notify (): void {
    if (this.#isNotifying) return
    this.#isNotifying = true
    const notify = (): void => {
      this.#isNotifying = false
      for (const listener of this.#listeners) listener()
    }
    if (document.hidden) setTimeout(notify, 200)
    else requestAnimationFrame(notify)
  }

  show (criteria: Criteria): void {
    const isNew = criteria.status !== this.criteria.status
    this.criteria = criteria
    this.notify()
    this.#reorder(0)
    // Fetches the failed and in-progress pins when the status filter changes, because status changes on other peers
    // emit no local events.
    if (isNew && criteria.status !== 'any') this.#listUnsettled()
  }

  #listUnsettled (): void {
    // Ignores errors, because the previous counts stay visible until the next reload or filter change.
    this.feed.listUnsettled().then(() => {
      this.#reorder(0)
    }, () => {})
  }

  /** Reloads the pinset. The current rows stay visible until the new listing is complete. */
  readonly reload = (): void => {
    clearTimeout(this.#retryTimer)
    this.#loading.abort()
    this.#loading = new AbortController()
    const { signal } = this.#loading
    this.#changesDuringLoad = new Map()
    // True if the whole pinset has been loaded before.
    const isKnown = this.load.kind === 'loaded'
    if (!isKnown) this.load = { kind: 'loading' }
    this.notify()
    this.#load(signal).then(
      () => {
        if (signal.aborted) return
        this.#failures = 0
        this.#loaded({ kind: 'loaded' })
      },
      (error: unknown) => {
        if (signal.aborted) return
        this.#loaded(isKnown ? { kind: 'loaded' } : { kind: 'failed', error })
        // Retries a failed reload automatically, because the old rows stay on screen and the user sees no error.
        if (isKnown) {
          this.#retryTimer = setTimeout(this.reload, backoffTime(++this.#failures, firstRetry, longestRetry))
        }
      }
    )
  }

  stop (): void {
    this.#loading.abort()
    this.#ordering.abort()
    clearTimeout(this.#orderTimer)
    clearTimeout(this.#retryTimer)
    this.feed.stop()
    for (const unsubscribe of this.#unsubscribe) unsubscribe()
  }

  #loaded (load: LoadState): void {
    this.load = load
    this.#changesDuringLoad = undefined
    this.#reorder(0)
    this.notify()
    this.feed.setVisible()
    this.#listUnsettled()
  }

  async #load (signal: AbortSignal): Promise<void> {
    await this.members.selfKnown()
    const isFirst = this.table.size === 0
    const table = isFirst ? this.table : new PinTable()
    const pacer = new Pacer()
    for await (const line of this.#session.client.json.allocations({ signal })) {
      const pin = rowOf(line, this.members.self)
      if (pin !== undefined) table.put(pin)
      if (!pacer.isDue()) continue
      if (isFirst) {
        this.notify()
        this.#reorder(refreshEvery)
      }
      await pacer.pause()
    }
    signal.throwIfAborted()
    for (const [cid, pin] of this.#changesDuringLoad ?? []) {
      if (pin === undefined) table.remove(cid)
      else table.put(pin)
    }
    if (!isFirst) this.#carryOver(table)
  }

  /** Replaces the old table with the new one, carrying over the selection and the known statuses. */
  #carryOver (table: PinTable): void {
    const old = this.table
    for (let row = 0; row < old.length; row++) {
      const now = old.isGone(row) ? undefined : table.row(old.cids[row] ?? '')
      if (now === undefined) continue
      table.select(now, old.isSelected(row))
      if (old.knowledge(row) === 'none') continue
      table.setTally(now, old.tally(row), old.knowledge(row))
      table.expire(now)
    }
    this.table = table
    // Translate the displayed row numbers to the new table, so that the list keeps its rows until the next sort.
    // Clearing the rows would reset the scroll position.
    this.rows = Uint32Array.from([...this.rows].flatMap((row) => table.row(old.cids[row] ?? '') ?? []))
  }

  #onEvent (event: ApiEvent): void {
    switch (event.type) {
      case 'pin:added':
        return this.#added(event.data)
      case 'pin:removed':
        return this.#removed(event.data)
      case 'pin:progressed':
        this.feed.progress.set(event.data.cid.toString(), event.data)
        if (event.data.totalBytes !== undefined) this.sizes.set(event.data.cid.toString(), event.data.totalBytes)
        return this.notify()
      case 'status:changed': {
        const { cid, peer, status } = event.data
        const row = this.table.row(cid.toString())
        if (row === undefined) return
        const id = peer.toString()
        const kind = kindOf(status, { isTab: this.members.isTab(id), isSilent: this.members.isSilent(id) })
        const busy = kind === 'busy' ? 1 : 0
        if (!this.members.isTab(id)) {
          this.table.setTally(
            row,
            { ...this.table.tally(row), busy, failed: kind === 'failed' ? 1 : 0 },
            this.table.knowledge(row)
          )
        }
        this.feed.invalidate(cid.toString())
        if (busy === 0) this.feed.progress.delete(cid.toString())
        if (this.criteria.status !== 'any') this.#reorder(refreshEvery)
        return this.notify()
      }
    }
  }

  #added (pin: Pin): void {
    const everywhere = isEverywhere(pin)
    const cid = pin.cid.toString()
    const row: PinRow = {
      cid,
      name: pin.name,
      created: pin.timestamp ?? Date.now(),
      type: pinTypes.indexOf(pin.type),
      wanted: everywhere ? -1 : pin.allocations.length,
      isMine: everywhere || pin.allocations.some((peer) => peer.toString() === this.members.self)
    }
    this.table.put(row)
    this.#changesDuringLoad?.set(cid, row)
    this.feed.invalidate(cid)
    this.#reorder(50)
  }

  #removed (cid: string): void {
    if (this.table.remove(cid)) this.#reorder(50)
    this.#changesDuringLoad?.set(cid, undefined)
    this.feed.progress.delete(cid)
  }

  /** Schedules filtering and sorting of the rows. Calls made before it runs are coalesced. */
  #reorder (wait: number): void {
    if (this.#orderTimer !== undefined && wait > 0) return
    clearTimeout(this.#orderTimer)
    // Waits at least twice as long as the previous sort took, so that sorting uses at most a third of the time while
    // thousands of pins arrive.
    this.#orderTimer = setTimeout(() => {
      this.#orderTimer = undefined
      this.#ordering.abort()
      this.#ordering = new AbortController()
      const { signal } = this.#ordering
      const { table } = this
      const begin = performance.now()
      orderOf(table, this.criteria, { unsorted: this.load.kind === 'loading', signal }).then((rows) => {
        if (signal.aborted || table !== this.table) return
        this.#orderTook = performance.now() - begin
        this.rows = rows
        this.notify()
      }, () => {
        // This sort was aborted by a newer one. Record how long it ran, because the delay between sorts is based on how
        // long a sort takes.
        this.#orderTook = Math.max(this.#orderTook, performance.now() - begin)
      })
    }, wait === 0 ? 0 : Math.max(wait, 2 * this.#orderTook))
  }
}

const lists = new WeakMap<Session, PinList>()

/** Returns the session's pin list, which persists while other views are shown. */
export function pinListOf (session: Session): PinList {
  const list = lists.get(session) ?? new PinList(session)
  lists.set(session, list)
  return list
}

/** Stops the pin list of a closed session, so that it sends no more requests. */
export const endPinList = (session: Session): void => {
  lists.get(session)?.stop()
}
