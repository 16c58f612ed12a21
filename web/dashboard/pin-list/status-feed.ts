/**
 * Keeps pin statuses up to date. It lists all in-progress and failed pins, queries the status of the visible pins, and
 * follows events.
 */
import type { PinInfoShort } from '../../../src/pin/pin-info.ts'
import { parseStatusFilter } from '../../../src/pin/status.ts'
import type { PinProgress } from '../../../src/tracker/tracker.ts'
import { tallyOf, wantedOf } from '../copies.ts'
import type { Members } from '../session/members.ts'
import type { Session } from '../session/session.ts'
import type { PinTable } from './pin-table.ts'

const unsettled = parseStatusFilter('error,queued,pinning,unpinning,unexpectedly_unpinned')
/**
 * Backoff delays in ms for polling the visible pins that lack a copy. Polling is needed because work on
 * other peers emits no local events.
 */
const pollDelays: readonly number[] = [1_000, 2_000, 4_000, 8_000]
const slowPoll = 15_000

export class StatusFeed {
  readonly progress = new Map<string, PinProgress>()
  readonly #session: Session
  readonly #members: Members
  readonly #table: () => PinTable
  readonly #changed: () => void
  readonly #abort = new AbortController()
  #calls = new AbortController()
  #visible: readonly string[] = []
  #polling: Promise<void> | undefined
  #timer: ReturnType<typeof setTimeout> | undefined
  #round = 0
  #listings = 0

  constructor (session: Session, members: Members, table: () => PinTable, changed: () => void) {
    this.#session = session
    this.#members = members
    this.#table = table
    this.#changed = changed
  }

  stop (): void {
    this.#abort.abort()
    this.interrupted()
    clearTimeout(this.#timer)
  }

  /** Aborts pending requests, which may never be answered after an interruption. */
  interrupted (): void {
    this.#calls.abort()
    this.#calls = new AbortController()
  }

  /**
   * Fetches the pins that are in progress or failed on some peer and updates their counts. Resets the busy and failed
   * counts of all other pins.
   */
  async listUnsettled (): Promise<void> {
    const { signal } = this.#calls
    const listing = ++this.#listings
    const before = new Set(this.#marked())
    for await (const { cid, peerMap } of this.#session.client.statusAll({ filter: unsettled, signal })) {
      before.delete(cid.toString())
      this.#mark(cid.toString(), peerMap)
    }
    // Discards this result if a newer listing has started.
    if (listing !== this.#listings) return
    for (const cid of before) this.#mark(cid, new Map())
  }

  #marked (): readonly string[] {
    const table = this.#table()
    return table.cids.filter((_, row) => {
      const { busy, failed } = table.tally(row)
      return !table.isGone(row) && busy + failed > 0
    })
  }

  #mark (cid: string, peerMap: ReadonlyMap<string, PinInfoShort>): void {
    const table = this.#table()
    const row = table.row(cid)
    if (row === undefined) return
    const { busy, failed } = table.tally(row)
    this.#count(row, peerMap, 'listed')
    const now = table.tally(row)
    if (now.busy === busy && now.failed === failed) return
    // The busy or failed count has changed, so the number of replicas has changed too. Invalidate the cached status.
    this.invalidate(cid)
    this.#changed()
  }

  /** Sets the visible rows and schedules a status query. Defaults to the previously visible rows. */
  setVisible (cids: readonly string[] = this.#visible): void {
    this.#visible = cids
    this.#round = 0
    this.#schedule(120)
  }

  /** Invalidates a pin's cached status, and refetches it if the pin is visible. */
  invalidate (cid: string): void {
    const table = this.#table()
    const row = table.row(cid)
    if (row === undefined) return
    table.expire(row)
    if (this.#visible.includes(cid)) {
      this.#round = 0
      this.#schedule(120)
    }
  }

  /**
   * Invalidates the status counts of all pins. Called when peers join or leave, which changes which copies are counted.
   */
  recount (): void {
    const table = this.#table()
    for (let row = 0; row < table.length; row++) table.expire(row)
    this.#round = 0
    this.#schedule(0)
  }

  #schedule (wait: number): void {
    clearTimeout(this.#timer)
    if (!this.#abort.signal.aborted) {
      this.#timer = setTimeout(() => {
        this.#run()
      }, wait)
    }
  }

  #run (): void {
    if (this.#polling !== undefined) return this.#schedule(100)
    this.#polling = this.#poll().catch(() => {
      this.#schedule(slowPoll)
    }).finally(() => {
      this.#polling = undefined
    })
  }

  async #poll (): Promise<void> {
    const table = this.#table()
    const isOpen = (cid: string, row: number): boolean => {
      return table.knowledge(row) !== 'queried' || this.progress.has(cid) || (this.#round > 0 && this.#isUnsettled(row))
    }
    const open = this.#visible.filter((cid) => {
      const row = table.row(cid)
      return row !== undefined && isOpen(cid, row)
    })
    if (open.length > 0 && this.#session.live.state !== 'offline') await this.#query(open)
    const wait = document.hidden ? slowPoll : pollDelays[this.#round++] ?? slowPoll
    const left = this.#visible.some((cid) => {
      const row = table.row(cid)
      return row !== undefined && (table.knowledge(row) !== 'queried' || this.#isUnsettled(row))
    })
    if (left) this.#schedule(wait)
  }

  /**
   * Returns true if the status can change without an event. That applies to every missing copy, except those of offline
   * servers, whose return is announced.
   */
  #isUnsettled (row: number): boolean {
    const table = this.#table()
    const { durable, busy, failed, unreachable } = table.tally(row)
    return busy + failed > 0 || unreachable > this.#members.silentCount
      || durable + unreachable < wantedOf(table.wanted[row] ?? 0, this.#members)
  }

  async #query (cids: readonly string[]): Promise<void> {
    // Load the peer list first, because browser peers and servers are counted differently.
    await this.#members.known()
    for await (const { cid, peerMap } of this.#session.client.statusAll({ cids, signal: this.#calls.signal })) {
      const row = this.#table().row(cid.toString())
      if (row === undefined) continue
      this.#count(row, peerMap, 'queried')
      this.#changed()
    }
  }

  #count (row: number, peerMap: ReadonlyMap<string, PinInfoShort>, knowledge: 'listed' | 'queried'): void {
    const table = this.#table()
    const tally = tallyOf(peerMap, table.wanted[row] ?? 0, this.#members)
    if (knowledge === 'queried') table.setTally(row, tally, knowledge)
    else {
      // Updates only the busy and failed counts.
      const known = table.knowledge(row)
      table.setTally(
        row,
        { ...table.tally(row), busy: tally.busy, failed: tally.failed },
        known === 'none' ? knowledge : known
      )
    }
    if (tally.busy === 0) this.progress.delete(table.cids[row] ?? '')
  }
}
