/**
 * Protects new blocks, and the blocks of pins in progress, from garbage collection. This lets pinning and garbage
 * collection run concurrently. Blocks are remembered by fingerprint, so an unneeded block may rarely be kept until a
 * restart. A needed block is always kept.
 */
import type { CID } from 'multiformats/cid'
import { FingerprintSet } from '../../../base/collections/fingerprint-set.ts'

export interface Protection {
  /** Protects a block from garbage collection until `done` is called. */
  readonly visited: (key: string) => void
  /** Protects a whole DAG without a walk. Returns false if that is too late, because a collection is running. */
  readonly coversDag: (root: CID) => boolean
  readonly done: () => void
}

export interface Sweep {
  readonly keep: (key: string) => void
  readonly has: (key: string) => boolean
  readonly keepAll: (keys: FingerprintSet) => void
  /**
   * Calls `remove` to delete a block, unless the block must be kept. Returns false if the block was kept or did not
   * exist.
   */
  readonly remove: (key: string, remove: () => Promise<boolean>) => Promise<boolean>
  readonly end: () => void
}

export class GcGuard {
  readonly #walks = new Set<FingerprintSet>()
  readonly #sweeps = new Set<FingerprintSet>()
  readonly #removing = new Map<string, Promise<boolean>>()

  readonly #covered = new Set<readonly CID[]>()
  /** The number of blocks that collections have begun to delete. */
  removals = 0

  /** Returns the roots of the DAGs that `coversDag` protects. A collection must mark their blocks. */
  covered (): readonly CID[] {
    return [...this.#covered].flat()
  }

  /** Protects the blocks that one pin visits, until `done` is called. */
  protect (): Protection {
    const keys = new FingerprintSet()
    const roots: CID[] = []
    this.#walks.add(keys)
    this.#covered.add(roots)
    return {
      visited: (key) => {
        keys.add(key)
        this.visited(key)
      },
      coversDag: (root) => this.#sweeps.size === 0 && roots.push(root) > 0,
      done: () => {
        this.#covered.delete(roots)
        this.#walks.delete(keys)
      }
    }
  }

  /** Prevents the garbage collections that are currently running from deleting this block. */
  visited (key: string): void {
    for (const kept of this.#sweeps) kept.add(key)
  }

  /** Resolves when any deletion of this block that is in progress has finished. */
  async deleted (key: string): Promise<void> {
    // Ignore a failed deletion here, because the garbage collection reports it.
    await this.#removing.get(key)?.catch(() => {})
  }

  beginSweep (): Sweep {
    const kept = new FingerprintSet()
    for (const keys of this.#walks) kept.addAll(keys)
    this.#sweeps.add(kept)
    return {
      keep: (key) => {
        kept.add(key)
      },
      has: (key) => kept.has(key),
      keepAll: (keys) => {
        kept.addAll(keys)
      },
      remove: async (key, remove) => {
        while (this.#removing.has(key)) await this.deleted(key)
        // A sweep that has ended must not delete blocks, because it is no longer told which blocks are in use.
        if (kept.has(key) || !this.#sweeps.has(kept)) return false
        this.removals++
        const removing = remove()
        this.#removing.set(key, removing)
        try {
          return await removing
        } finally {
          this.#removing.delete(key)
        }
      },
      end: () => {
        this.#sweeps.delete(kept)
      }
    }
  }
}
