/**
 * Holds fetched blocks until their ancestors arrive, so that parents are merged before children. A block that waits too
 * long is merged without its ancestors.
 */
import type { Job } from './jobs.ts'

const maxBytes = 16 * 1024 * 1024

export class WaitingBlocks {
  readonly #maxBlocks: number
  readonly #onReady: (job: Job) => void
  readonly #jobs = new Map<string, Job>()
  /** Maps the ID of an unmerged block to the jobs that are waiting for it. */
  readonly #waiters = new Map<string, Set<Job>>()
  /** Total bytes of the blocks that are waiting or being merged. */
  #bytes = 0
  #since = 0

  /**
   * `onReady` is called when a block should be merged. It is called for parents before their children, unless a block
   * has waited too long.
   */
  constructor (maxBlocks: number, onReady: (job: Job) => void) {
    this.#maxBlocks = maxBlocks
    this.#onReady = onReady
  }

  get size (): number {
    return this.#jobs.size
  }
  /** The time at which the set of waiting blocks last became non-empty. */
  get since (): number {
    return this.#since
  }
  /** True if no more blocks should be fetched for now. */
  get isOverfull (): boolean {
    return this.#bytes >= 2 * maxBytes
  }

  isNeeded (id: string): boolean {
    return this.#waiters.has(id)
  }

  /** Adds a fetched block with the IDs of its missing ancestors. */
  add (job: Job, below: Iterable<string>, now: number): void {
    for (const id of below) {
      job.below.add(id)
      const waiters = this.#waiters.get(id)
      if (waiters === undefined) this.#waiters.set(id, new Set([job]))
      else waiters.add(job)
    }
    if (this.#jobs.size === 0) this.#since = now
    this.#jobs.set(job.id, job)
    this.#bytes += job.block?.bytes.length ?? 0
    if (job.below.size === 0) this.#makeReady(job)
    else if (this.#jobs.size >= this.#maxBlocks || this.#bytes >= maxBytes) this.releaseAll()
  }

  /** Releases the blocks that were waiting for this block, now that it is merged. */
  release (id: string): void {
    const waiters = this.#waiters.get(id)
    this.#waiters.delete(id)
    for (const job of waiters ?? []) {
      job.below.delete(id)
      if (job.below.size === 0) this.#makeReady(job)
    }
  }

  /** Releases all waiting blocks for merging, newest first. */
  releaseAll (): void {
    for (const job of this.#jobs.values()) this.#makeReady(job)
  }

  /** Stops waiting for a block that no peer can deliver. */
  forget (id: string): void {
    this.#waiters.delete(id)
  }

  /** Removes a merged block from the byte count. */
  merged (job: Job): void {
    this.#bytes -= job.block?.bytes.length ?? 0
  }

  clear (): void {
    this.#jobs.clear()
    this.#waiters.clear()
    this.#bytes = 0
  }

  #makeReady (job: Job): void {
    if (!this.#jobs.delete(job.id)) return
    job.ready = true
    for (const id of job.below) {
      const waiters = this.#waiters.get(id)
      waiters?.delete(job)
      if (waiters?.size === 0) this.#waiters.delete(id)
    }
    this.#onReady(job)
    this.release(job.id)
  }
}
