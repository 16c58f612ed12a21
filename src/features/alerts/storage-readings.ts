/**
 * Caches the `RepoStat` of each server that announces its free space. The `freespace` metric does not include the
 * capacity, so each server is queried once, and again when its metric has changed.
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

/** The maximum number of requests in one update, regardless of the cluster size. */
const maxRequests = 8
/** A reading is outdated once the metric has changed by more than this fraction of the capacity. */
const tolerance = 0.01
/** The maximum age of a reading in ms, for each kind of result. An older reading is requested again. */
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

  /** Returns the latest result for a server, or undefined if the server has not been queried yet. */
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
    // Always renew a reading that shows a full server, because the `tolerance` test can miss its recovery. If the
    // server filled up just before the request and then freed a little space, its metric has hardly changed.
    if (lacksSpace(Number(freeSpaceOf(result)), Number(result.storageMax))) return true
    return age >= maxAge.stat || Math.abs(announced - free) > Number(result.storageMax) * tolerance
  }
}
