/**
 * Remembers the storage of the servers that announce free space. The `freespace` metric lacks the capacity, so a server
 * is asked once, and again when its metric has moved.
 */
import type { PeerId } from '@libp2p/interface'
import type { AbortOptions, Clock } from '../../base/component.ts'
import { timeSince } from '../../base/component.ts'
import { isAuthorizationError } from '../../cluster/errors.ts'
import { freeSpaceOf } from '../../content/ipfs/disk-space.ts'
import type { RepoStat } from '../../model/blocks/connector.ts'
import { lacksSpace } from './machines.ts'

export interface AnnouncedSpace {
  readonly id: PeerId
  /** In bytes. */
  readonly free: number
}

interface Reading {
  readonly result: RepoStat | 'refused' | 'failed'
  /** The announced free space at the time of the request. */
  readonly free: number
  readonly at: number
}

/** The most requests in one update, however large the cluster is. */
const maxRequests = 8
/** The share of the capacity by which the metric must move to outdate a reading. */
const tolerance = 0.01
/** The time in ms after which a request is repeated in any case, by its result. */
const maxAge = { stat: 24 * 3_600_000, refused: 6 * 3_600_000, failed: 10 * 60_000 }

type Request = (peer: PeerId, options: AbortOptions) => Promise<RepoStat>

export class StorageReadings {
  readonly #clock: Clock
  readonly #request: Request
  readonly #readings = new Map<string, Reading>()

  constructor (clock: Clock, request: Request) {
    this.#clock = clock
    this.#request = request
  }

  /** Returns undefined if the server has not been asked yet. */
  get (peer: string): Reading['result'] | undefined {
    return this.#readings.get(peer)?.result
  }

  /** Renews the oldest of the outdated readings, and forgets the servers that are not in `announced`. */
  async update (announced: ReadonlyMap<string, AnnouncedSpace>, options: AbortOptions): Promise<void> {
    for (const peer of this.#readings.keys()) if (!announced.has(peer)) this.#readings.delete(peer)
    const due = Array.from(announced, ([peer, space]) => ({ peer, ...space, last: this.#readings.get(peer) }))
      .filter(({ last, free }) => last === undefined || this.#isOutdated(last, free))
      .sort((one, other) => (one.last?.at ?? 0) - (other.last?.at ?? 0) || one.free - other.free)
    await Promise.all(
      due.slice(0, maxRequests).map(async ({ peer, id, free }) => {
        const result = await this.#request(id, options)
          .catch((error: unknown) => isAuthorizationError(error) ? 'refused' as const : 'failed' as const)
        this.#readings.set(peer, { result, free, at: this.#clock.now() })
      })
    )
    options.signal?.throwIfAborted()
  }

  #isOutdated ({ result, free, at }: Reading, announced: number): boolean {
    const age = timeSince(this.#clock, at)
    if (typeof result === 'string') return age >= maxAge[result]
    // A server that filled up just before the request may since have freed less than the tolerance.
    if (lacksSpace(Number(freeSpaceOf(result)), Number(result.storageMax))) return true
    return age >= maxAge.stat || Math.abs(announced - free) > Number(result.storageMax) * tolerance
  }
}
