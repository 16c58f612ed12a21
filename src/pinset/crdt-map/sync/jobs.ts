/**
 * Tracks the missing blocks as fetch jobs, and decides which to fetch next. The peer that announces a head is the
 * "owner" of the jobs for that head and its ancestors. Owners are served round-robin, so that one peer with many or
 * slow blocks does not delay the others.
 */
import type { PeerId } from '@libp2p/interface'
import type { CID } from 'multiformats/cid'
import type { DeltaBlock } from '../../crdt/block.ts'
import { multihashKey } from '../../crdt/names.ts'

export interface Job {
  readonly cid: CID
  readonly id: string
  from: PeerId[]
  /** ID of the peer whose announced head led to this block. Empty if the block was already known to be missing. */
  owner: string
  /**
   * True for an announced head, which is dropped if no peer has it. Any other block is required, because a known block
   * links to it.
   */
  readonly isHead: boolean
  /**
   * The number of bulk syncs that had started when this job was created. If that number has grown since, a bulk sync
   * may already have delivered the block.
   */
  readonly foundIn: number
  attempts: number
  /** The time at which the current fetch started. */
  since: number
  abort: AbortController | undefined
  /** The block, once it has been fetched. */
  block: DeltaBlock | undefined
  /** IDs of the unmerged ancestors that the block waits for. */
  readonly below: Set<string>
  /** True if the block is queued for merging or being merged. */
  ready: boolean
}

/** Maximum number of jobs in memory. Further missing blocks are reloaded from the store later. */
const maxJobs = 10_000
/**
 * Maximum number of pending heads per announcing peer. The oldest heads are dropped first, because they are reachable
 * from newer heads.
 */
const maxHeadsOfOwner = 2048
/** Number of parallel fetches that each announcing peer is allowed even when the overall limit is reached. */
const minSlots = 4
/** Maximum number of parallel fetches for one announcing peer while jobs of other peers are waiting. */
const fairSlots = 16
/**
 * Fraction of the parallel fetch limit that may be used for one peer's announcements when no other peer's blocks are
 * queued.
 */
const loneFraction = 0.8

export class SyncJobs {
  readonly #parallel: number
  readonly #all = new Map<string, Job>()
  /**
   * The fetch queue of each announcing peer, in round-robin order. A peer moves to the end when one of its jobs is
   * taken.
   */
  readonly #queues = new Map<string, Job[]>()
  readonly #heads = new Tally()
  readonly #fetches = new Tally()
  readonly #fetching = new Set<Job>()
  #queued = 0

  /** @param parallel the number of concurrent fetches */
  constructor (parallel: number) {
    this.#parallel = parallel
  }

  get size (): number {
    return this.#all.size
  }
  get queued (): number {
    return this.#queued
  }
  get fetching (): ReadonlySet<Job> {
    return this.#fetching
  }
  get ids (): Iterable<string> {
    return this.#all.keys()
  }

  get (id: string): Job | undefined {
    return this.#all.get(id)
  }

  /** Adds a job to the end of its owner's queue. Returns undefined if there are too many jobs. */
  add (what: Pick<Job, 'cid' | 'from' | 'owner' | 'isHead' | 'foundIn'>): Job | undefined {
    if (this.#all.size >= maxJobs) return undefined
    const job: Job = {
      ...what,
      id: multihashKey(what.cid),
      attempts: 0,
      since: 0,
      abort: undefined,
      block: undefined,
      below: new Set(),
      ready: false
    }
    this.#all.set(job.id, job)
    if (job.isHead) this.#heads.add(job.owner, 1)
    this.#enqueue(job)
    return job
  }

  drop (job: Job): void {
    if (this.#all.delete(job.id) && job.isHead) this.#heads.add(job.owner, -1)
  }

  /**
   * Makes room in the queue for one more head from the peer `owner`. If necessary, drops that peer's oldest queued head
   * that no fetched block depends on. Returns false if no head can be dropped.
   */
  freeSlot (owner: string, isNeeded: (id: string) => boolean): boolean {
    if (this.#heads.of(owner) < maxHeadsOfOwner && this.#all.size < maxJobs) return true
    const queue = this.#queues.get(owner) ?? []
    const at = queue.findIndex((job) => job.isHead && !isNeeded(job.id))
    const oldest = queue[at]
    if (oldest === undefined) return false
    this.#take(owner, queue, at)
    this.drop(oldest)
    return true
  }

  /**
   * Takes the next job from the queues, or returns undefined if no fetch may start now. The job counts as being fetched
   * until `done` is called.
   */
  next (headsOnly: boolean): Job | undefined {
    const slots = Math.max(minSlots, Math.min(fairSlots, Math.floor(this.#parallel / this.#queues.size)))
    for (const isAlone of [false, true]) {
      for (const [owner, queue] of this.#queues) {
        const mayHead = this.#mayFetch(owner, isAlone ? this.#parallel * loneFraction : slots)
        const mayOther = !headsOnly && this.#mayFetch(owner, isAlone ? this.#parallel : slots)
        const at = !mayHead && !mayOther ? -1 : queue.findIndex(({ isHead }) => isHead ? mayHead : mayOther)
        const job = queue[at]
        if (job === undefined) continue
        this.#take(owner, queue, at)
        if (queue.length > 0) {
          this.#queues.delete(owner)
          this.#queues.set(owner, queue)
        }
        this.#fetching.add(job)
        this.#fetches.add(owner, 1)
        return job
      }
    }
    return undefined
  }

  /** Marks the job's fetch as finished. */
  done (job: Job): void {
    if (this.#fetching.delete(job)) this.#fetches.add(job.owner, -1)
  }

  /**
   * Handles a second peer's announcement of the same block. Moves the job to that peer's queue if it would be fetched
   * sooner there.
   */
  adopt (job: Job, owner: string): void {
    const queue = this.#queues.get(job.owner) ?? []
    const at = queue.indexOf(job)
    if (at < 0 || owner === job.owner || (this.#queues.get(owner)?.length ?? 0) >= at) return
    this.#take(job.owner, queue, at)
    if (job.isHead) {
      this.#heads.add(job.owner, -1)
      this.#heads.add(owner, 1)
    }
    job.owner = owner
    this.#enqueue(job)
  }

  /** Queues the job for another attempt. */
  again (job: Job): void {
    if (this.#all.get(job.id) === job) this.#enqueue(job)
  }

  clear (): void {
    this.#all.clear()
    this.#queues.clear()
    this.#heads.clear()
    this.#queued = 0
  }

  #mayFetch (owner: string, slots: number): boolean {
    const own = this.#fetches.of(owner)
    return own < minSlots
      ? this.#fetching.size < 2 * this.#parallel
      : own < slots && this.#fetching.size < this.#parallel
  }

  #enqueue (job: Job): void {
    const queue = this.#queues.get(job.owner)
    if (queue === undefined) this.#queues.set(job.owner, [job])
    else queue.push(job)
    this.#queued++
  }

  #take (owner: string, queue: Job[], at: number): void {
    queue.splice(at, 1)
    this.#queued--
    if (queue.length === 0) this.#queues.delete(owner)
  }
}

/** A set of counters by name. */
class Tally {
  readonly #counts = new Map<string, number>()

  of (name: string): number {
    return this.#counts.get(name) ?? 0
  }

  add (name: string, change: number): void {
    const count = this.of(name) + change
    if (count === 0) this.#counts.delete(name)
    else this.#counts.set(name, count)
  }

  clear (): void {
    this.#counts.clear()
  }
}
