/** Finds out whether an online server has every change of the pinset, and every file that it should hold. */
import type { PeerId } from '@libp2p/interface'
import { type AbortOptions, monotonicTime } from '../../../base/component.ts'
import type { PeerContext } from '../../../cluster/components.ts'
import { statusRequests } from '../../../cluster/holders/status-requests.ts'
import { restAfter, timingFor } from '../../../cluster/holders/timing.ts'
import { positionOf } from '../../../cluster/members/known-changes.ts'
import { Positions } from '../lag/positions.ts'

export class Completeness {
  readonly #components: PeerContext
  readonly #positions: Positions
  /** The number of changes that each server must have applied. In a busy cluster, it never has the very latest. */
  readonly #goals = new Map<string, number>()
  /** The monotonic time before which each server is not asked again. */
  readonly #restsUntil = new Map<string, number>()

  constructor (components: PeerContext) {
    this.#components = components
    this.#positions = new Positions(components)
  }

  /** Call it while a server is offline, so that it is checked at its return, against the changes known by then. */
  forget (id: string): void {
    this.#goals.delete(id)
    this.#restsUntil.delete(id)
  }

  /** Returns true if the server has just shown that it is complete. Returns false while no check is due. */
  async check (peer: PeerId, abort: AbortOptions): Promise<boolean> {
    const { clock, options, scale } = this.#components
    const [id, started] = [peer.toString(), monotonicTime(clock)]
    if (started < (this.#restsUntil.get(id) ?? -Infinity) || !await this.#hasChanges(peer, abort)) return false
    // A follower may not ask for statuses, and in a large cluster only the hubs do.
    const unfinished = options.followerMode || !scale.pollsMembers
      ? []
      : await statusRequests(this.#components).unfinished(id, abort)
    const isComplete = typeof unfinished !== 'string' && unfinished.length === 0 && !('isPartial' in unfinished)
    const now = monotonicTime(clock)
    this.#restsUntil.set(
      id,
      now + (isComplete ? timingFor(options.replicationGracePeriod).scan : restAfter(now - started))
    )
    return isComplete
  }

  /** A server does not list a pin as unfinished before it has received the pin, so its position is compared first. */
  async #hasChanges (peer: PeerId, abort: AbortOptions): Promise<boolean> {
    const { monitor, consensus } = this.#components
    const { position, lag, storageFailed } = monitor.latestPing(peer) ?? {}
    if (position?.log !== positionOf(consensus).log || lag !== undefined || storageFailed === true) return false
    // The numbers of changes are comparable only once this server has those that the other made while they were apart.
    if (!await this.#positions.hasReached(position, abort)) return false
    const goal = this.#goals.get(peer.toString()) ?? positionOf(consensus).applied
    if (position.applied >= goal) this.#goals.delete(peer.toString())
    else this.#goals.set(peer.toString(), goal)
    return position.applied >= goal
  }
}
