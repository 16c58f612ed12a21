/**
 * The model behind the pin list. Streams in the pinset, keeps it up to date and determines which rows are shown. In a tab
 * with a partial pinset, it holds only the pages that the user has requested.
 */
import { checkFiles } from '../../../src/api/client/verdict.ts'
import type { ApiEvent } from '../../../src/api/events.ts'
import { backoffTime } from '../../../src/base/async/backoff.ts'
import { mapped } from '../../../src/base/async/mapped.ts'
import { toArray } from '../../../src/base/async/to-array.ts'
import type { PinProgress } from '../../../src/cluster/tracker/tracker.ts'
import { pinToJson } from '../../../src/model/pin/pin-json.ts'
import { subscribeTo } from '../listeners.ts'
import { hrefOf, hrefWith } from '../route.ts'
import type { Members } from '../session/members.ts'
import { membersOf } from '../session/members.ts'
import type { Session } from '../session/session.ts'
import { waitingFilesOf } from '../session/waiting-files.ts'
import { accountRows, checkVersions } from './account-rows.ts'
import { CheckFeed } from './check-feed.ts'
import { allPins, type Criteria, queryOf } from './criteria.ts'
import type { FileType } from './file-types.ts'
import { type Health, localHealth } from './health.ts'
import { InventoryFeed } from './inventory-feed.ts'
import { LinkFeed } from './link-feed.ts'
import { Pacer } from './pacer.ts'
import { emptyListing, type Listing, listingOf, type RowSource, type Sharing } from './pin-order.ts'
import { firstPage, type PagePosition, pageSize, readPage, readVersions } from './pin-pages.ts'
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
/** The pause in typing, in ms, after which a server is asked to search. */
const searchDelay = 300
/** The number of rows that events may add to a paged list, so that a bulk import does not fill it. */
const maxLiveRows = 1_000

/** Changes by CID. The value is the added pin, or undefined for a removed pin. */
type Changes = Map<string, PinRow | undefined>

function apply (changes: Changes, table: PinTable): void {
  for (const [cid, pin] of changes) {
    if (pin === undefined) table.remove(cid)
    else table.put(pin)
  }
}

export class PinList implements RowSource {
  readonly members: Members
  readonly account: Session['account']
  readonly inventory: InventoryFeed
  readonly links: LinkFeed
  load: LoadState = { kind: 'loading' }
  /** Set if the list is read page by page from a server. */
  position: PagePosition | undefined
  /** The state of the last `loadMore`. */
  more: LoadState = { kind: 'loaded' }
  table = new PinTable()
  listing: Listing = emptyListing
  /** False until `listing` reflects the loaded pinset and the current criteria. */
  isCurrent = false
  /** False until `listing` reflects the health of the pins. */
  isCounted = false
  criteria: Criteria = allPins
  /** The progress of the pins that the connected peer is fetching. */
  readonly progress = new Map<string, PinProgress>()
  /** The scroll position, active row and keyboard focus, restored when the user returns to the list. */
  scrollTop = 0
  active = 0
  hadFocus = false
  readonly #session: Session
  readonly #listeners = new Set<() => void>()
  readonly #unsubscribe: Array<() => void> = []
  /** Runs only while the inventory is unavailable. */
  #statuses: StatusFeed | undefined
  /** Runs only while the list is paged, and for a customer. */
  #checks: CheckFeed | undefined
  /** The number of rows that events have added, or tried to add, to a paged list. */
  #liveRows = 0
  /** The files that events have added to a paged list. They stay listed after a search, unless events were missed. */
  readonly #recent: Changes = new Map()
  #visible: readonly string[] = []
  #loading = new AbortController()
  #retryTimer: ReturnType<typeof setTimeout> | undefined
  /** Number of consecutive load failures. */
  #failures = 0
  /** For each running request, the changes that have arrived since it began. They override its pins, which may be older. */
  readonly #changesDuringLoads = new Set<Changes>()
  #ordering = new AbortController()
  #isNotifying = false
  #orderTimer: ReturnType<typeof setTimeout> | undefined
  #orderTook = 0

  constructor (session: Session) {
    this.#session = session
    this.members = membersOf(session)
    this.account = session.account
    this.inventory = new InventoryFeed(session, () => this.#inventoryChanged())
    this.links = new LinkFeed(session, () => this.#healthChanged())
    this.#unsubscribe.push(
      session.live.subscribe(['pin:added', 'pin:removed', 'status:changed', 'pin:progressed'], (event) => {
        this.#onEvent(event)
      }),
      session.live.subscribe(['events:dropped'], () => {
        this.#recent.clear()
        this.inventory.interrupted()
        this.#statuses?.interrupted()
        this.reload()
      }),
      session.live.subscribe(['sync:progressed'], () => void this.#checkMode()),
      () => session.peer?.removeEventListener('reachability:changed', this.#reachabilityChanged),
      this.members.onChange(() => this.#healthChanged()),
      waitingFilesOf(session).onChange(() => this.#healthChanged())
    )
    session.peer?.addEventListener('reachability:changed', this.#reachabilityChanged)
    void this.members.known()
    this.reload()
  }

  readonly onChange = subscribeTo(this.#listeners)

  /** Row indexes into `table`, in display order. */
  get rows (): Uint32Array {
    return this.listing.rows
  }

  /** True if pins that match the search may be missing from `table`. */
  get hasMore (): boolean {
    return this.position !== undefined && (this.position.hasMore || this.#liveRows > maxLiveRows)
  }

  /** Pin sizes in bytes, by CID. */
  get sizes (): ReadonlyMap<string, number> {
    return this.inventory.sizes
  }

  /** The link to the list with its current criteria. */
  get href (): string {
    return hrefWith(['pins'], queryOf(this.criteria))
  }

  /** Records the DAG size from an upload or a progress event, for pins whose size the inventory lacks. */
  estimateSize (cid: string, bytes: number): void {
    if (!this.sizes.has(cid)) this.inventory.sizes.set(cid, bytes)
  }

  typeOf (row: number): FileType {
    return this.inventory.folders.has(this.table.cids[row] ?? '') ? 'folder' : this.table.types[row] ?? 'other'
  }

  sharingOf (row: number): Sharing {
    const [cid = '', name = ''] = [this.table.cids[row], this.table.names[row]]
    return this.table.isShared(row) ? 'Public' : this.links.of({ cid, name }).length > 0 ? 'Private link' : ''
  }

  sizeOf (row: number): number | undefined {
    return this.sizes.get(this.table.cids[row] ?? '') ?? this.table.nameAt(row)?.current.size
  }

  /** Returns the link to the page of a row. */
  hrefAt (row: number): string {
    const name = this.table.nameAt(row)?.name
    return name === undefined ? hrefOf('pins', this.table.cids[row] ?? '') : hrefOf('names', name)
  }

  /** Returns undefined until the peer has reported on the pin. */
  healthOf (row: number): Health | undefined {
    const [cid = '', layout] = [this.table.cids[row], this.table.layouts[row]]
    const waiting = waitingFilesOf(this.#session).files.get(cid)
    if (waiting !== undefined) return localHealth(waiting, layout?.minimum ?? 1)
    return this.#statuses === undefined
      ? this.inventory.health.get(cid)
      : layout && this.#statuses.healthOf(cid, layout)
  }

  clearSelection (): void {
    for (let row = 0; row < this.table.length; row++) this.table.select(row, false)
    this.notify()
  }

  setVisible (cids: readonly string[]): void {
    this.#statuses?.setVisible(cids)
    this.#visible = cids
    this.#checks?.refresh()
  }

  /** Asks the peer for the health of the pins soon, because changes on other peers emit no local events. */
  refreshHealth (): void {
    this.inventory.watch.refresh()
    this.#statuses?.refresh()
    this.#checks?.refresh(this.#visible)
  }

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
    if (hrefWith(['pins'], queryOf(criteria)) === this.href) return
    this.criteria = criteria
    this.isCurrent = false
    this.scrollTop = this.active = 0
    if (this.position !== undefined && this.position.search !== criteria.search.trim()) {
      this.position = firstPage(criteria.search.trim())
      this.load = { kind: 'loading' }
      this.#loading.abort()
      clearTimeout(this.#retryTimer)
      this.#retryTimer = setTimeout(this.reload, searchDelay)
    }
    this.notify()
    this.#reorder(0)
  }

  /** Reloads the pinset. The current rows stay visible until the new listing is complete. */
  readonly reload = (): void => {
    if (this.load.kind === 'failed') this.load = { kind: 'loading' }
    this.notify()
    this.#retry()
  }

  /** Adds the next page to a paged list. */
  readonly loadMore = (): void => {
    const { position, table } = this
    if (position === undefined || this.load.kind !== 'loaded' || this.more.kind === 'loading') return
    this.more = { kind: 'loading' }
    this.notify()
    // Pins that were added since the list was loaded can be on any page.
    if (this.#liveRows > maxLiveRows) return this.#retry()
    const { signal } = this.#loading
    void this.#extend(signal, async () => {
      const knowsName = (name: string): boolean => table.hasVersionsOf(name)
      const page = await readPage(this.#session.client.json, position, pageSize, { knowsName, signal })
      signal.throwIfAborted()
      this.position = page.position
      return page.rows
    }).then((): LoadState => ({ kind: 'loaded' }), (error: unknown): LoadState => ({ kind: 'failed', error }))
      .then((more) => {
        if (!signal.aborted) this.more = more
        this.notify()
      })
  }

  stop (): void {
    this.#loading.abort()
    this.#ordering.abort()
    clearTimeout(this.#orderTimer)
    clearTimeout(this.#retryTimer)
    this.inventory.stop()
    this.#statuses?.stop()
    this.#checks?.stop()
    for (const unsubscribe of this.#unsubscribe) unsubscribe()
  }

  /** Loads the pinset, and shows the current rows or error meanwhile. */
  #retry (): void {
    clearTimeout(this.#retryTimer)
    this.#loading.abort()
    const { signal } = this.#loading = new AbortController()
    // The next page must wait, because it would be added to the table that is being replaced.
    this.more = { kind: 'loading' }
    const wasLoaded = this.load.kind === 'loaded'
    this.#recording(async (changes) => await this.#load(changes, signal)).then(
      () => {
        if (signal.aborted) return
        this.#failures = 0
        this.#loaded({ kind: 'loaded' })
      },
      (error: unknown) => {
        if (signal.aborted) return
        const isPaged = this.position !== undefined
        this.#loaded(wasLoaded && !isPaged ? { kind: 'loaded' } : { kind: 'failed', error })
        // Retries automatically if the old rows stay on screen without an error, or if no server was reachable.
        if (wasLoaded || isPaged) {
          this.#retryTimer = setTimeout(() => this.#retry(), backoffTime(++this.#failures, firstRetry, longestRetry))
        }
      }
    )
  }

  #loaded (load: LoadState): void {
    this.load = load
    this.more = { kind: 'loaded' }
    this.#checks?.refresh()
    this.#reorder(0)
    this.notify()
  }

  /** Runs `work` with a map that collects the changes that arrive meanwhile. */
  async #recording (work: (changes: Changes) => Promise<void>): Promise<void> {
    const changes: Changes = new Map()
    this.#changesDuringLoads.add(changes)
    try {
      await work(changes)
    } finally {
      this.#changesDuringLoads.delete(changes)
    }
  }

  /** Adds the rows that `read` returns to a paged list. */
  async #extend (signal: AbortSignal, read: () => Promise<readonly PinRow[]>): Promise<void> {
    await this.#recording(async (changes) => {
      const rows = await read()
      signal.throwIfAborted()
      for (const pin of rows) if (!changes.has(pin.cid)) this.#put(pin)
      this.#checks?.refresh()
    })
  }

  async #isPartial (signal: AbortSignal): Promise<boolean> {
    return this.#session.mode === 'tab' && (await this.#session.client.sync({ signal })).partial === true
  }

  /** Loads the whole list if the tab has started to sync the whole pinset. */
  async #checkMode (): Promise<void> {
    const { signal } = this.#loading
    if (this.position === undefined || await this.#isPartial(signal).catch(() => true) || signal.aborted) return
    this.#setPaged(false)
    this.load = { kind: 'loading' }
    this.reload()
  }

  #setPaged (isPaged: boolean): void {
    const checksRows = isPaged || this.account !== undefined
    this.inventory.follow(!checksRows)
    this.position = isPaged ? this.position ?? firstPage(this.criteria.search.trim()) : undefined
    if (!checksRows) {
      this.#checks?.stop()
      this.#checks = undefined
      return
    }
    this.#checks ??= new CheckFeed({
      check: async (cids, signal) => {
        const { table } = this
        if (this.account === undefined) {
          return (await checkFiles(this.#session.client.json, { cids, sizes: true }, { signal }))?.files
        }
        const versions = cids.flatMap((cid) => table.nameAt(table.row(cid) ?? -1)?.current ?? [])
        return await checkVersions(this.#session, versions, { signal })
      },
      all: () => this.table.cids.filter((_, row) => !this.table.isGone(row)),
      visible: () => this.#visible,
      healthOf: (cid) => this.inventory.health.get(cid),
      onChecked: (cids, files) => {
        const { table } = this
        this.inventory.setChecked(cids, files, (cid) => Math.max(1, table.layouts[table.row(cid) ?? -1]?.minimum ?? 1))
        this.#healthChanged()
      }
    })
  }

  readonly #reachabilityChanged = (): void => {
    if (this.position !== undefined && this.#session.peer?.serverReachable === true) this.reload()
    this.notify()
  }

  #inventoryChanged (): void {
    if (this.#loading.signal.aborted) return
    // The start of a sync emits no event if there is nothing to receive.
    void this.#checkMode()
    if (!this.inventory.isUnavailable) {
      this.#statuses?.stop()
      this.#statuses = undefined
      if (!this.inventory.isLoading) this.links.refresh(this.#loading.signal)
    } else if (this.#statuses === undefined) {
      this.#statuses = new StatusFeed(this.#session, this.members, () => this.#healthChanged())
      this.#statuses.setVisible(this.#visible)
    }
    this.#healthChanged()
  }

  #healthChanged (): void {
    this.notify()
    this.#reorder(50)
  }

  async #load (changes: Changes, signal: AbortSignal): Promise<void> {
    let isPartial = await this.#isPartial(signal)
    if (!isPartial && this.#session.mode === 'tab') {
      // A new tab may be about to stay partial, and must not list all pins then. Any listing waits for that decision.
      await toArray(this.#session.client.json.allocations({ limit: 1, signal }))
      isPartial = await this.#isPartial(signal)
    }
    signal.throwIfAborted()
    this.#setPaged(isPartial)
    const table = this.table.size === 0 ? this.table : new PinTable()
    await (this.position === undefined ? this.#loadAll(table, signal) : this.#loadPages(table, this.position, signal))
    signal.throwIfAborted()
    apply(changes, table)
    if (table !== this.table) this.#carryOver(table)
  }

  async #loadAll (table: PinTable, signal: AbortSignal): Promise<void> {
    const pacer = new Pacer()
    if (this.account?.state.canShare === true) this.links.refresh(signal)
    const pins = this.account === undefined
      ? mapped(this.#session.client.json.allocations({ signal }), rowOf)
      : accountRows(this.#session, { signal })
    for await (const pin of pins) {
      if (pin !== undefined) table.put(pin)
      if (!pacer.isDue()) continue
      if (table === this.table) {
        this.notify()
        this.#reorder(refreshEvery)
      }
      await pacer.pause()
    }
  }

  /** Loads as many pins as were loaded before, and at least one page. */
  async #loadPages (table: PinTable, { search, count }: PagePosition, signal: AbortSignal): Promise<void> {
    this.#liveRows = 0
    const page = await readPage(this.#session.client.json, firstPage(search), Math.max(count, pageSize), { signal })
    signal.throwIfAborted()
    apply(this.#recent, table)
    for (const pin of page.rows) table.put(pin)
    this.position = page.position
    this.links.refresh(signal)
    // A new tab decides on its mode when it first reaches a server.
    void this.#checkMode()
  }

  /** Replaces the old table with the new one, carrying over the selection. */
  #carryOver (table: PinTable): void {
    const old = this.table
    for (let row = 0; row < old.length; row++) {
      const now = old.isGone(row) ? undefined : table.row(old.cids[row] ?? '')
      if (now !== undefined) table.select(now, old.isSelected(row))
    }
    this.table = table
    // Translate the displayed row numbers to the new table, so that the list keeps its rows until the next sort.
    // Clearing the rows would reset the scroll position.
    const rows = Uint32Array.from([...this.rows].flatMap((row) => table.row(old.cids[row] ?? '') ?? []))
    this.listing = { ...this.listing, rows }
  }

  #onEvent (event: ApiEvent): void {
    switch (event.type) {
      case 'pin:added':
        return this.#added(rowOf({ ...pinToJson(event.data) }))
      case 'pin:removed':
        return this.#removed(event.data)
      case 'pin:progressed':
        this.progress.set(event.data.cid.toString(), event.data)
        if (event.data.totalBytes !== undefined) this.estimateSize(event.data.cid.toString(), event.data.totalBytes)
        return this.notify()
      case 'status:changed':
        if (event.data.status !== 'pinning') this.progress.delete(event.data.cid.toString())
        if (this.#visible.includes(event.data.cid.toString())) this.#statuses?.refresh()
    }
  }

  #added (pin: PinRow | undefined): void {
    if (pin === undefined) return
    if (this.position === undefined) return this.#put(pin)
    const isKnown = pin.version === undefined
      ? this.table.row(pin.cid) !== undefined
      : this.table.hasVersionsOf(pin.name)
    if (!isKnown && ++this.#liveRows > maxLiveRows) return this.notify()
    this.#recent.delete(pin.cid)
    if (pin.version === undefined && this.#recent.size < maxLiveRows) this.#recent.set(pin.cid, pin)
    this.#checks?.refresh([pin.cid])
    // The row of a name needs all of its versions, and a table that is still loading may not get them.
    if (pin.version === undefined || (isKnown && this.more.kind !== 'loading')) return this.#put(pin)
    const { signal } = this.#loading
    this.#extend(signal, async () => [...await readVersions(this.#session.client.json, pin.name, signal), pin])
      .catch(() => signal.aborted || this.#retry())
  }

  #put (pin: PinRow): void {
    this.table.put(pin)
    for (const changes of this.#changesDuringLoads) changes.set(pin.cid, pin)
    this.#reorder(50)
  }

  #removed (cid: string): void {
    if (this.table.remove(cid)) this.#reorder(50)
    for (const changes of this.#changesDuringLoads) changes.set(cid, undefined)
    this.#recent.delete(cid)
    this.progress.delete(cid)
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
      const { table, criteria } = this
      const begin = performance.now()
      const unsorted = this.load.kind === 'loading'
      const isCounted = !unsorted && !this.inventory.isLoading
      listingOf(this, criteria, { unsorted, signal }).then((listing) => {
        if (signal.aborted || table !== this.table) return
        this.#orderTook = performance.now() - begin
        this.listing = listing
        this.isCounted = isCounted
        this.isCurrent = !unsorted && criteria === this.criteria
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
