/**
 * Derives the health of rows from pin statuses, for a peer that has no inventory. The member list and one listing of the
 * unfinished pins reveal the problems of all rows. Only the visible rows are confirmed, so the others stay unknown.
 */
import { pauseFor } from '../../../src/base/async/signals.ts'
import { TaskGroup } from '../../../src/base/async/task-group.ts'
import { systemClock } from '../../../src/base/component.ts'
import { parseStatusFilter } from '../../../src/model/pin/status.ts'
import type { Members } from '../session/members.ts'
import type { Session } from '../session/session.ts'
import { assessStatuses, type Statuses } from './assess-statuses.ts'
import type { Health } from './health.ts'
import type { Layout } from './pin-table.ts'

const unfinished = parseStatusFilter('pin_error,pin_queued,pinning,unexpectedly_unpinned')
/** Polling is needed, because changes on other peers emit no local events. The intervals are in ms. */
const intervals = { afterChange: 120, visible: 3_000, listing: 30_000 }

export class StatusFeed {
  readonly #session: Session
  readonly #members: Members
  readonly #onChange: () => void
  readonly #tasks = new TaskGroup()
  #round = new AbortController()
  #pause = new AbortController()
  #visible: readonly string[] = []
  #statuses = new Map<string, Statuses>()
  #listedAt = -Infinity
  /** The health of the pins whose statuses are not known. It depends only on their layout and the members. */
  #byLayout = new WeakMap<Layout, Health>()
  readonly #unsubscribe: () => void

  constructor (session: Session, members: Members, onChange: () => void) {
    this.#session = session
    this.#members = members
    this.#onChange = onChange
    this.#unsubscribe = members.onChange(() => {
      this.#byLayout = new WeakMap()
      this.refresh()
    })
    void this.#run()
  }

  healthOf (cid: string, layout: Layout): Health {
    const statuses = this.#statuses.get(cid)
    if (statuses !== undefined) return assessStatuses(layout, statuses, this.#members)
    const health = this.#byLayout.get(layout) ?? assessStatuses(layout, new Map(), this.#members)
    this.#byLayout.set(layout, health)
    return health
  }

  setVisible (cids: readonly string[]): void {
    this.#visible = cids
    this.refresh()
  }

  /** Queries the visible pins soon. */
  refresh (): void {
    this.#pause.abort()
  }

  /** Starts over, because a pending request may never be answered after an interruption. */
  interrupted (): void {
    this.#listedAt = -Infinity
    this.#round.abort()
    this.refresh()
  }

  stop (): void {
    this.#tasks.abort()
    this.#unsubscribe()
    this.interrupted()
  }

  async #run (): Promise<void> {
    const { signal: stopped } = this.#tasks
    while (!stopped.aborted) {
      this.#pause = new AbortController()
      this.#round = new AbortController()
      // After a failure, the next round tries again.
      if (!document.hidden) await this.#poll(this.#round.signal).catch(() => {})
      await pauseFor(systemClock, intervals.visible, this.#pause.signal)
      await pauseFor(systemClock, intervals.afterChange, stopped)
    }
  }

  async #poll (signal: AbortSignal): Promise<void> {
    const { client } = this.#session
    await this.#members.known()
    // These listings query every member. A pinswarm peer of a large cluster is left to recover its inventory instead.
    if (this.#members.isLarge && !this.#members.isLegacy) return
    const cids = this.#visible
    if (cids.length > 0) {
      for await (const { cid, peerMap } of client.statusAll({ cids, signal })) this.#statuses.set(String(cid), peerMap)
      this.#onChange()
    }
    if (performance.now() - this.#listedAt < intervals.listing) return
    const listed = new Map<string, Statuses>()
    for await (const { cid, peerMap } of client.statusAll({ filter: unfinished, signal })) {
      listed.set(String(cid), peerMap)
    }
    // The listing replaces all earlier statuses, except those of the visible pins, which were just requested in full.
    for (const cid of cids) listed.set(cid, this.#statuses.get(cid) ?? new Map())
    this.#statuses = listed
    this.#listedAt = performance.now()
    this.#onChange()
  }
}
