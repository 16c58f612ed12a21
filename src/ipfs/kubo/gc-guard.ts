/**
 * Protects adds from garbage collection. kubo protects only pinned blocks, and an add stores its blocks before it is
 * pinned. Unlike the embedded store, kubo cannot be told to skip blocks, so the two are mutually exclusive: a
 * collection waits for running adds, and new adds wait for the collection.
 */
import { CID } from 'multiformats/cid'
import { backoffTime } from '../../async/backoff.ts'
import { raceSignal } from '../../async/signals.ts'
import { LruMap } from '../../collections/bounded-map.ts'
import type { AbortOptions, Clock } from '../../component.ts'
import { timeSince } from '../../component.ts'
import type { Block, BlockPutOptions, GcOptions } from '../ipfs.ts'
import { Upload } from './upload.ts'

export interface KuboGcGuardComponents {
  readonly clock: Clock
  /** Returns the subset of `cids` that kubo stores. */
  readonly stored: (cids: readonly CID[], options: AbortOptions) => Promise<readonly CID[]>
  /** Checks whether kubo has a recursive pin for the CID. */
  readonly isPinned: (cid: CID, options: AbortOptions) => Promise<boolean>
  /** Checks whether kubo stores every block of the DAG. */
  readonly isWhole: (cid: CID, options: AbortOptions) => Promise<boolean>
}

/** Garbage collection did not start, because it would have deleted needed blocks. */
export class GcRefusedError extends Error {
  override name = 'GcRefusedError'
  constructor (reason: string, remedy: string) {
    super(`garbage collection refused: ${reason}. ${remedy}, or use --force (force=true) to collect anyway`)
  }
}

/** Blocks of an add were deleted before the add was complete. */
export class BlocksCollectedError extends Error {
  override name = 'BlocksCollectedError'
  constructor (cause: string) {
    super(`${cause} during the upload. Add the content again`)
  }
}

/** Maximum time that a collection waits, in ms. */
const maxWait = 60_000
/** How long to expect the pin of a finished upload, in ms. It may never come, as with `no-pin`. */
const pinDelay = maxWait
/** Maximum number of uploads, and of pins, listed in a GcRefusedError. */
const maxNamed = 10
const maxRoots = 4096
/** Number of pin roots looked up per batch. */
const lookupSize = 256

export class KuboGcGuard {
  readonly #components: KuboGcGuardComponents
  readonly #open = new Set<Upload>()
  /** Finished uploads whose pin has not been made, with the time at which they ended. The oldest is first. */
  readonly #unpinned = new Map<Upload, number>()
  /** Finished uploads by the CIDs that may be their root. */
  readonly #roots = new LruMap<string, readonly Upload[]>(maxRoots)
  /** Collections that are waiting or running. */
  readonly #collections = new Set<Promise<void>>()
  #awaited: () => Iterable<CID> = () => []

  constructor (components: KuboGcGuardComponents) {
    this.#components = components
  }

  /** Sets the source of the pins that are queued, running or failed. */
  awaits (roots: () => Iterable<CID>): void {
    this.#awaited = roots
  }

  /** Records that kubo has pinned the CID. */
  pinned (cid: CID): void {
    const key = cid.toString()
    for (const upload of this.#roots.get(key) ?? []) this.#unpinned.delete(upload)
    this.#roots.delete(key)
  }

  /** Stores the batches of an add with `put`, once no collection runs. Rejects if stored blocks disappear. */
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
      // Kubo's own garbage collection does not pass through this guard.
      const { sample } = upload
      if (sample.length > 0 && (await this.#components.stored(sample, { signal })).length < sample.length) {
        throw new BlocksCollectedError("kubo's own garbage collection (ipfs repo gc, --enable-gc) deleted blocks")
      }
      failIfCollected()
      this.#finished(upload)
    } finally {
      this.#open.delete(upload)
    }
  }

  #finished (upload: Upload): void {
    this.#expire()
    if (upload.blocks === 0) return
    this.#unpinned.set(upload, this.#components.clock.now())
    for (const key of upload.roots()) {
      this.#roots.set(key, [...this.#roots.get(key)?.filter((other) => this.#unpinned.has(other)) ?? [], upload])
    }
  }

  #expire (): void {
    for (const [upload, endedAt] of this.#unpinned) {
      if (timeSince(this.#components.clock, endedAt) < pinDelay) return
      this.#unpinned.delete(upload)
    }
  }

  /** Runs `collect` when no add is in progress. Throws GcRefusedError if that takes too long. */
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
      // Uploads come first: when one is no longer listed, its pin is either made or among the awaited pins.
      const adds = [...this.#uploads(), ...await this.#pins(examined, options)]
      if (adds.length === 0) return
      if (isLast) {
        throw new GcRefusedError(
          `adds are still in progress after ${maxWait / 1000} s (${adds.join('; ')})`,
          'Try again when they are pinned'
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

  /** Describes the awaited pins whose content was added here. `examined` caches the results of one collection. */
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
   * Distinguishes added content from a partial download, which can be fetched again. A complete DAG counts as added,
   * because the upload may have happened before a restart. A shard is not a complete DAG.
   */
  async #isAdded (cid: CID, options: AbortOptions): Promise<boolean> {
    const { isPinned, isWhole } = this.#components
    const isUploaded = this.#roots.has(cid.toString())
    return !await isPinned(cid, options) && (isUploaded || await isWhole(cid, options))
  }
}
