/** Keeps the statuses of pins current. It lists busy and failed pins, asks for the visible ones, and follows events. */
import type { PinInfoShort } from '../../../src/pin/pin-info.ts'
import { parseStatusFilter } from '../../../src/pin/status.ts'
import type { PinProgress } from '../../../src/tracker/tracker.ts'
import { tallyOf, wantedOf } from '../copies.ts'
import type { Members } from '../session/members.ts'
import type { Session } from '../session/session.ts'
import type { PinTable } from './pin-table.ts'

const unsettled = parseStatusFilter('error,queued,pinning,unpinning,unexpectedly_unpinned')
const perQuestion = 60
/** Other peers' work is not announced here: what is in sight and unsettled is asked for again, ever more rarely. */
const againAfter: readonly number[] = [1_000, 2_000, 4_000, 8_000]
const rarely = 15_000

export class StatusFeed {
  readonly progress = new Map<string, PinProgress>()
  readonly #session: Session
  readonly #members: Members
  readonly #table: () => PinTable
  readonly #changed: () => void
  readonly #abort = new AbortController()
  #calls = new AbortController()
  #sight: readonly string[] = []
  #asking: Promise<void> | undefined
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

  /** Nobody may answer what was asked until now. */
  interrupted (): void {
    this.#calls.abort()
    this.#calls = new AbortController()
  }

  /** Marks every pin that somebody works on or failed, and no other. */
  async listUnsettled (): Promise<void> {
    const { signal } = this.#calls
    const listing = ++this.#listings
    const before = new Set(this.#marked())
    for await (const { cid, peerMap } of this.#session.client.statusAll({ filter: unsettled, signal })) {
      before.delete(cid.toString())
      this.#mark(cid.toString(), peerMap)
    }
    // A later listing knows better.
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
    // Its copies have changed, too.
    this.forget(cid)
    this.#changed()
  }

  /** These rows are in sight now. @default those that were */
  look (cids: readonly string[] = this.#sight): void {
    this.#sight = cids
    this.#round = 0
    this.#schedule(120)
  }

  /** A peer says something new of this pin. */
  forget (cid: string): void {
    const table = this.#table()
    const row = table.row(cid)
    if (row === undefined) return
    table.expire(row)
    if (this.#sight.includes(cid)) {
      this.#round = 0
      this.#schedule(120)
    }
  }

  /** Other members are there, or none of them: which copies count is to be seen anew. */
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
    if (this.#asking !== undefined) return this.#schedule(100)
    this.#asking = this.#ask().catch(() => {
      this.#schedule(rarely)
    }).finally(() => {
      this.#asking = undefined
    })
  }

  async #ask (): Promise<void> {
    const table = this.#table()
    const isOpen = (cid: string, row: number): boolean => {
      return table.knowledge(row) !== 'asked' || this.progress.has(cid) || (this.#round > 0 && this.#isUnsettled(row))
    }
    const open = this.#sight.filter((cid) => {
      const row = table.row(cid)
      return row !== undefined && isOpen(cid, row)
    }).slice(0, perQuestion)
    if (open.length > 0 && this.#session.live.state !== 'offline') await this.#askFor(open)
    const wait = document.hidden ? rarely : againAfter[this.#round++] ?? rarely
    const left = this.#sight.some((cid) => {
      const row = table.row(cid)
      return row !== undefined && (table.knowledge(row) !== 'asked' || this.#isUnsettled(row))
    })
    if (left) this.#schedule(wait)
  }

  /** Somebody works on it, or some of those who are to hold it have not heard of it yet. */
  #isUnsettled (row: number): boolean {
    const table = this.#table()
    const { durable, busy, failed, away } = table.tally(row)
    return busy > 0 || (failed === 0 && durable + away < wantedOf(table.wanted[row] ?? 0, this.#members))
  }

  async #askFor (cids: readonly string[]): Promise<void> {
    // Who is a tab decides which copies count.
    await this.#members.known()
    for await (const { cid, peerMap } of this.#session.client.statusAll({ cids, signal: this.#calls.signal })) {
      const row = this.#table().row(cid.toString())
      if (row === undefined) continue
      this.#count(row, peerMap, 'asked')
      this.#changed()
    }
  }

  #count (row: number, peerMap: ReadonlyMap<string, PinInfoShort>, knowledge: 'listed' | 'asked'): void {
    const table = this.#table()
    const tally = tallyOf(peerMap, table.wanted[row] ?? 0, this.#members)
    if (knowledge === 'asked') table.setTally(row, tally, knowledge)
    else {
      // What else is known of it stays.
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
