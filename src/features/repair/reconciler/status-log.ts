/** Sends status requests to holders, and remembers the replicas that are not in order. Stores nothing about the rest. */
import { forEachConcurrently } from '../../../base/async/concurrently.ts'
import type { AbortOptions } from '../../../base/component.ts'
import type { HolderStatus, StatusRequests, StatusResponse } from '../../../cluster/holders/holder-status.ts'
import { type PinJson, timeOfPinJson } from '../../../model/pin/pin-json.ts'
import type { ReportHost } from './host.ts'

export interface Problem {
  /**
   * `absent` means that the pin has not reached the holder. `outdated` means that the holder has the content, but
   * reported a different timestamp or different allocations for the pin.
   */
  readonly kind: 'fetching' | 'absent' | 'error' | 'full' | 'outdated'
  /** When the replica was first seen incomplete, or last made progress. Retries do not reset this time. */
  readonly since: number
  /**
   * When the replica was first seen as `absent` or `error` after its last progress. Infinity if that has not happened.
   */
  readonly erredAt: number
  /** True if an attempt has failed since the replica last made progress. */
  readonly hasFailed: boolean
  /** The highest progress that the holder has reported. A retry counts as progress only once it exceeds this value. */
  readonly progress: number | undefined
  /** True if the replica waits in the holder's queue. */
  readonly isQueued: boolean
  /** The number of the poll that last listed the replica, or -1. */
  readonly poll: number
}

/** The peers that responded to one round of requests, by CID. */
export type Responders = ReadonlyMap<string, ReadonlySet<string>>

/** The number of peers that are asked for statuses concurrently. */
export const concurrentRequests = 128

function kindOf ({ status, outOfSpace }: HolderStatus): Problem['kind'] {
  if (status === 'pinning' || status === 'pin_queued') return 'fetching'
  return outOfSpace ? 'full' : status === 'unpinned' || status === 'remote' ? 'absent' : 'error'
}

/** A holder reports an arbitrary time for a pin without a timestamp, such as one from an old Go release. */
const isSameVersion = (status: HolderStatus, pin: PinJson): boolean =>
  (status.timestamp === pin.timestamp || timeOfPinJson(pin) === undefined)
  && (status.allocations ?? []).join() === (pin.allocations ?? []).join()

export class StatusLog {
  readonly #host: Pick<ReportHost, 'monotonic'>
  /** The problems by CID and holder. */
  readonly #problems = new Map<string, Map<string, Problem>>()
  /** The CIDs with problems that the current scan has not found in the pinset yet. */
  #unseen = new Set<string>()
  #polls = 0
  /** The peers whose last request failed. */
  readonly failures = new Map<string, 'refused' | 'silent'>()
  /** The peers whose last list of unfinished pins was incomplete or missing. They may lack any pin. */
  readonly incomplete = new Set<string>()
  /** When a transfer to each peer last made progress or completed. */
  readonly #activeAt = new Map<string, number>()

  constructor (host: Pick<ReportHost, 'monotonic'>) {
    this.#host = host
  }

  get hasProblems (): boolean {
    return this.#problems.size > 0
  }

  problemsOf (cid: string): ReadonlyMap<string, Problem> | undefined {
    return this.#problems.get(cid)
  }

  /**
   * Returns the time since which a fetch has made no progress. For a queued fetch that has not failed, progress of
   * other transfers to the same holder counts too.
   */
  stalledSince (peer: string, { since, isQueued, hasFailed }: Problem): number {
    return isQueued && !hasFailed ? Math.max(since, this.#activeAt.get(peer) ?? since) : since
  }

  /** Starts a scan by requesting the unfinished pins of each peer. */
  async poll (
    requests: StatusRequests,
    peers: readonly string[],
    options: AbortOptions,
    withSkipped: (peer: string) => boolean = () => false
  ): Promise<void> {
    const poll = ++this.#polls
    const polled = new Set(peers)
    for (const known of [this.failures, this.incomplete, this.#activeAt]) {
      for (const peer of known.keys()) if (!polled.has(peer)) known.delete(peer)
    }
    await forEachConcurrently(peers, concurrentRequests, async (peer) => {
      const response = await requests.unfinished(peer, options, withSkipped(peer))
      if (typeof response === 'string' || response.isPartial === true) this.incomplete.add(peer)
      else this.incomplete.delete(peer)
      this.failures.delete(peer)
      for (const status of this.#accept(peer, response)) this.note(status.cid, peer, kindOf(status), poll, status)
    })
    this.#unseen = new Set(this.#problems.keys())
  }

  /**
   * Records that the scan found a pin, and forgets the problems of its former holders. Returns true if the last poll
   * omitted a known problem of the pin. An omission does not prove that the problem is solved, so the pin then needs a
   * `check`. `servers` lists the holders of the pins with factor -1.
   */
  visit ({ cid, allocations, replication_factor_min: min }: PinJson, servers: readonly string[]): boolean {
    const problems = this.#problems.get(cid)
    if (problems === undefined) return false
    this.#unseen.delete(cid)
    for (const peer of problems.keys()) {
      if ((min < 0 ? servers : allocations)?.includes(peer) !== true) this.forget(cid, peer)
    }
    return [...problems.values()].some(({ poll }) => poll !== this.#polls)
  }

  /** Ends a scan by forgetting the pins that it did not find. */
  sweep (): void {
    for (const cid of this.#unseen) this.#problems.delete(cid)
    this.#unseen.clear()
  }

  /** Requests the status of these replicas, with one request per holder. */
  async check (
    requests: StatusRequests,
    replicas: ReadonlyArray<{ readonly pin: PinJson, readonly peer: string }>,
    options: AbortOptions
  ): Promise<Responders> {
    const responders = new Map<string, Set<string>>()
    await forEachConcurrently(Map.groupBy(replicas, ({ peer }) => peer), concurrentRequests, async ([peer, held]) => {
      const pins = new Map(held.map(({ pin }) => [pin.cid, pin]))
      for (const status of this.#accept(peer, await requests.statuses(peer, [...pins.keys()], options))) {
        const pin = pins.get(status.cid)
        if (pin === undefined) continue
        responders.set(pin.cid, (responders.get(pin.cid) ?? new Set<string>()).add(peer))
        const wasFetching = this.#problems.get(pin.cid)?.get(peer)?.kind === 'fetching'
        if (wasFetching && status.status === 'pinned') this.#activeAt.set(peer, this.#host.monotonic())
        if (status.status !== 'pinned') this.note(pin.cid, peer, kindOf(status), -1, status)
        else if (isSameVersion(status, pin)) this.forget(pin.cid, peer)
        else this.note(pin.cid, peer, 'outdated')
      }
    })
    return responders
  }

  note (cid: string, peer: string, kind: Problem['kind'], poll = -1, status?: HolderStatus): void {
    const now = this.#host.monotonic()
    const problems = this.#problems.get(cid) ?? new Map<string, Problem>()
    const known = problems.get(peer)
    const hasProgressed = (status?.progress ?? -Infinity) > (known?.progress ?? Infinity)
    const { since = now, erredAt = Infinity, hasFailed = false } = known?.kind === 'outdated' || hasProgressed
      ? {}
      : known ?? {}
    if (hasProgressed) this.#activeAt.set(peer, now)
    problems.set(peer, {
      kind,
      since,
      erredAt: kind === 'error' || kind === 'absent' ? Math.min(erredAt, now) : erredAt,
      hasFailed: hasFailed || status?.status === 'pin_error',
      progress: hasProgressed ? status?.progress : known?.progress ?? status?.progress,
      isQueued: status?.status === 'pin_queued',
      poll
    })
    this.#problems.set(cid, problems)
  }

  forget (cid: string, peer: string): void {
    const problems = this.#problems.get(cid)
    if (problems?.delete(peer) === true && problems.size === 0) this.#problems.delete(cid)
  }

  clear (): void {
    this.#problems.clear()
    this.failures.clear()
    this.incomplete.clear()
  }

  #accept (peer: string, response: StatusResponse): readonly HolderStatus[] {
    if (typeof response === 'string') {
      this.failures.set(peer, response)
      return []
    }
    // A Go peer whose kubo is down fails the poll, but reports `cluster_error` for single pins. It has not recovered.
    if (response.some(({ status }) => status !== 'cluster_error')) this.failures.delete(peer)
    return response
  }
}
