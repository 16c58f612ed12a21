/**
 * Protects add operations from garbage collection. kubo protects only pinned blocks, but an add operation stores its
 * blocks before it pins them. Unlike the embedded store, kubo cannot be told to skip blocks. Garbage collection
 * therefore waits for running add operations, and new add operations wait for garbage collection.
 */
import { CID } from 'multiformats/cid'
import { backoffTime } from '../../../base/async/backoff.ts'
import { raceSignal } from '../../../base/async/signals.ts'
import { LruMap } from '../../../base/collections/bounded-map.ts'
import type { AbortOptions, Clock } from '../../../base/component.ts'
import { timeSince } from '../../../base/component.ts'
import type { ErrorCode } from '../../../base/error-codes.ts'
import type { Block, BlockPutOptions, GcOptions } from '../../../model/blocks/connector.ts'
import { Upload } from '../upload.ts'

export interface KuboGcGuardComponents {
  readonly clock: Clock
  /** Returns the subset of `cids` that kubo stores. */
  readonly stored: (cids: readonly CID[], options: AbortOptions) => Promise<readonly CID[]>
  /** Checks whether kubo has a recursive pin for the CID. */
  readonly isPinned: (cid: CID, options: AbortOptions) => Promise<boolean>
  /** Checks whether kubo stores every block of the DAG. */
  readonly isWhole: (cid: CID, options: AbortOptions) => Promise<boolean>
  /** Awaited at the end of an upload, with the CIDs that may be its root. */
  readonly onUploaded: (roots: readonly CID[], options: AbortOptions) => Promise<void>
}

/** Garbage collection did not start, because it would have deleted needed blocks. */
export class GcRefusedError extends Error {
  override name = 'GcRefusedError'
  readonly errorCode?: ErrorCode = 'gc_refused'
  constructor (reason: string, remedy: string) {
    super(`garbage collection refused: ${reason}. ${remedy}, or use --force (force=true) to collect anyway`)
  }
}

/** Garbage collection deleted blocks of an add operation before that operation was complete. */
class BlocksCollectedError extends Error {
  override name = 'BlocksCollectedError'
  constructor (cause: string) {
    super(`${cause} during the upload. Add the content again`)
  }
}

/** Maximum time that garbage collection waits for running add operations, in ms. */
const maxWait = 60_000
/**
 * How long a finished upload is protected while it waits to be pinned, in ms. Some uploads are never pinned, for
 * example with `no-pin`.
 */
const pinDelay = maxWait
/** Maximum number of uploads, and of pins, listed in a GcRefusedError. */
const maxNamed = 10
const maxRoots = 4096
/** Number of pin roots looked up per batch. */
const lookupSize = 256

export class KuboGcGuard {
  readonly #components: KuboGcGuardComponents
  readonly #open = new Set<Upload>()
  /** Maps each finished upload that is not pinned yet to the time at which it ended, oldest first. */
  readonly #unpinned = new Map<Upload, number>()
  /** Finished uploads, indexed by each CID that may be the upload's root. */
  readonly #roots = new LruMap<string, readonly Upload[]>(maxRoots)
  /** Garbage collections that are waiting or running. */
  readonly #collections = new Set<Promise<void>>()
  #awaited: () => Iterable<CID> = () => []

  constructor (components: KuboGcGuardComponents) {
    this.#components = components
  }

  /** Sets a function that returns the roots of the pins that are queued, in progress or failed. */
  awaits (roots: () => Iterable<CID>): void {
    this.#awaited = roots
  }

  /** Records that kubo has pinned the CID. */
  pinned (cid: CID): void {
    const key = cid.toString()
    for (const upload of this.#roots.get(key) ?? []) this.#unpinned.delete(upload)
    this.#roots.delete(key)
  }

  /**
   * Records that one upload of this root will not be pinned, so that garbage collection does not wait for it. Other
   * uploads of the same content stay protected.
   */
  expectNoPin (root: CID): void {
    const upload = this.#roots.get(root.toString())?.findLast((each) => this.#unpinned.has(each))
    if (upload !== undefined) this.#unpinned.delete(upload)
  }

  /**
   * Stores the blocks of an add operation by calling `put` for each batch. It first waits for any running garbage
   * collection to finish. Rejects if blocks that it has stored disappear from kubo.
   */
  async *upload (
    batches: AsyncIterable<readonly Block[]>,
    put: (batch: readonly Block[]) => AsyncIterable<CID>,
    { caller, signal }: BlockPutOptions
  ): AsyncGenerator<CID> {
    while (this.#collections.size > 0) await raceSignal(Promise.all(this.#collections), signal)
    const upload = new Upload(String(caller))
    const failIfCollected = (): void => {
      if (upload.isCollected) throw new BlocksCollectedError('a forced garbage collection ran')
    }
    this.#open.add(upload)
    try {
      for await (const batch of batches) {
        failIfCollected()
        upload.add(batch)
        yield* put(batch)
      }
      signal?.throwIfAborted()
      // Check that a sample of the blocks still exists, because a garbage collection started directly in kubo bypasses
      // this guard.
      const { sample } = upload
      if (sample.length > 0 && (await this.#components.stored(sample, { signal })).length < sample.length) {
        throw new BlocksCollectedError("kubo's own garbage collection (ipfs repo gc, --enable-gc) deleted blocks")
      }
      const roots = upload.roots()
      await this.#components.onUploaded(roots.map((key) => CID.parse(key)), { signal })
      failIfCollected()
      this.#finished(upload, roots)
    } finally {
      this.#open.delete(upload)
    }
  }

  #finished (upload: Upload, roots: readonly string[]): void {
    this.#expire()
    if (upload.blocks === 0) return
    this.#unpinned.set(upload, this.#components.clock.now())
    for (const key of roots) {
      this.#roots.set(key, [...this.#roots.get(key)?.filter((other) => this.#unpinned.has(other)) ?? [], upload])
    }
  }

  #expire (): void {
    for (const [upload, endedAt] of this.#unpinned) {
      if (timeSince(this.#components.clock, endedAt) < pinDelay) return
      this.#unpinned.delete(upload)
    }
  }

  /** Runs `collect` once no add operation is in progress. Throws GcRefusedError if the wait is too long. */
  async *collect<T> (collect: () => AsyncIterable<T>, { force = false, signal }: GcOptions): AsyncGenerator<T> {
    const { promise, resolve } = Promise.withResolvers<void>()
    this.#collections.add(promise)
    try {
      if (force) { for (const upload of this.#open) upload.isCollected = true }
      else await this.#waitForAdds({ signal })
      yield* collect()
    } finally {
      this.#collections.delete(promise)
      resolve()
    }
  }

  async #waitForAdds (options: AbortOptions): Promise<void> {
    const { clock } = this.#components
    const startedAt = clock.now()
    const examined = new Map<string, boolean>()
    for (let attempt = 1;; attempt++) {
      const isLast = timeSince(clock, startedAt) >= maxWait
      // Check the uploads first and the pending pins second. In this order, an upload that becomes a pending pin
      // between the two checks is not missed.
      const adds = [...this.#uploads(), ...await this.#pins(examined, options)]
      if (adds.length === 0) return
      if (isLast) {
        throw new GcRefusedError(
          `adds are still in progress after ${maxWait / 1000} s (${adds.join('; ')})`,
          'Try again when the added content is pinned'
        )
      }
      await clock.sleep(backoffTime(attempt, 50, 2000), options)
    }
  }

  /** Describes the uploads that are running or waiting for their pin. */
  #uploads (): readonly string[] {
    this.#expire()
    return [...this.#open, ...this.#unpinned.keys()].slice(0, maxNamed).map((upload) =>
      `upload from peer ${upload.sender}, ${upload.blocks} blocks ${
        this.#open.has(upload) ? 'so far' : 'waiting for their pin'
      }`
    )
  }

  /**
   * Returns a description of each pending pin whose content was added on this peer. `examined` caches the results for
   * one garbage collection.
   */
  async #pins (examined: Map<string, boolean>, options: AbortOptions): Promise<readonly string[]> {
    const awaited = [...new Set(Array.from(this.#awaited(), String))]
    const found = awaited.filter((key) => examined.get(key) === true)
    const unknown = awaited.filter((key) => !examined.has(key))
    for (let start = 0; start < unknown.length && found.length === 0; start += lookupSize) {
      const keys = unknown.slice(start, start + lookupSize)
      const stored = new Set((await this.#components.stored(keys.map((key) => CID.parse(key)), options)).map(String))
      for (const key of keys) {
        const isAdded = stored.has(key) && await this.#isAdded(CID.parse(key), options)
        examined.set(key, isAdded)
        if (isAdded && found.push(key) === maxNamed) break
      }
    }
    return found.map((key) => `pin ${key}`)
  }

  /**
   * Returns true if the CID is unpinned content that may have been added on this peer. Content counts as added if its
   * upload was recorded; shards can be recognized only in this way. It also counts as added if its whole DAG is stored,
   * because it may have been uploaded before a restart. A partial download does not count, because it can be fetched
   * again.
   */
  async #isAdded (cid: CID, options: AbortOptions): Promise<boolean> {
    const { isPinned, isWhole } = this.#components
    const isUploaded = this.#roots.has(cid.toString())
    return !await isPinned(cid, options) && (isUploaded || await isWhole(cid, options))
  }
}
