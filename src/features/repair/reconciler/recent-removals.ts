/**
 * Remembers the holders that were removed from pins during the last day. They are not added to those pins again: a
 * holder that has not applied its removal yet would confirm the new replica, and then unpin it.
 */
import { forEachConcurrently } from '../../../base/async/concurrently.ts'
import type { AbortOptions } from '../../../base/component.ts'
import type { Timing } from '../../../cluster/holders/timing.ts'
import type { ReconcilerHost } from './host.ts'
import { concurrentRequests } from './status-log.ts'

interface Removal {
  readonly cid: string
  readonly peer: string
  readonly at: number
  /** True if the replica had failed for a reason other than lack of space, so that it would probably fail again. */
  readonly hadFailed: boolean
}

type Host = Pick<ReconcilerHost, 'monotonic' | 'statuses'>

export class RecentRemovals {
  readonly #host: Host
  readonly #timing: Timing
  /** Oldest first. The key is the CID followed by the peer ID. */
  readonly #removals = new Map<string, Removal>()

  constructor (host: Host, timing: Timing) {
    this.#host = host
    this.#timing = timing
  }

  has (cid: string, peer: string): boolean {
    return this.#removals.size > 0 && this.#removals.has(cid + peer)
  }

  add (cid: string, peer: string, hadFailed: boolean): void {
    this.#removals.delete(cid + peer)
    this.#removals.set(cid + peer, { cid, peer, at: this.#host.monotonic(), hadFailed })
  }

  /** Forgets the removals that are a day old. */
  expire (): void {
    const now = this.#host.monotonic()
    for (const [key, { at }] of this.#removals) {
      if (now - at < this.#timing.day) break
      this.#removals.delete(key)
    }
  }

  /** Asks the former holders whether they have applied their removals, and forgets those that they have. */
  async forgetApplied (isOnline: (peer: string) => boolean, options: AbortOptions): Promise<void> {
    // The delay lets an unpin end, because a Go peer reports `remote` as soon as it starts one.
    const latest = this.#host.monotonic() - this.#timing.pause
    const due = [...this.#removals.values()].filter(({ peer, at, hadFailed }) =>
      !hadFailed && at <= latest && isOnline(peer)
    )
    await forEachConcurrently(Map.groupBy(due, ({ peer }) => peer), concurrentRequests, async ([peer, removals]) => {
      const cids = new Set(removals.map(({ cid }) => cid))
      const response = await this.#host.statuses(peer, [...cids], options)
      for (const { cid, status, allocations } of typeof response === 'string' ? [] : response) {
        const isApplied = status === 'remote' && allocations?.includes(peer) !== true
        if (isApplied && cids.has(cid)) this.#removals.delete(cid + peer)
      }
    })
  }
}
