/** An ordered key-value store with atomic batches. Keys are ASCII, ordered bytewise. */
import type { AbortOptions } from '../component.ts'

export type StoreOperation = { readonly type: 'put', readonly key: string, readonly value: Uint8Array } | {
  readonly type: 'del',
  readonly key: string
}

export interface StoreRange extends AbortOptions {
  /** Inclusive lower bound. */
  gte?: string | undefined
  gt?: string | undefined
  /** Exclusive upper bound. */
  lt?: string | undefined
  reverse?: boolean | undefined
  limit?: number | undefined
}

export interface BatchOptions extends AbortOptions {
  /** Fsync the batch, so that it survives a power loss and not just a killed process. @default false */
  sync?: boolean | undefined
}

export interface Store {
  get: (key: string, options?: AbortOptions) => Promise<Uint8Array | undefined>
  /** Returns one result per key, in order. */
  getMany: (keys: readonly string[], options?: AbortOptions) => Promise<ReadonlyArray<Uint8Array | undefined>>
  has: (key: string, options?: AbortOptions) => Promise<boolean>
  /** Returns one result per key, in order, without reading the values. */
  hasMany: (keys: readonly string[], options?: AbortOptions) => Promise<readonly boolean[]>
  /** Applies the operations atomically. Once it resolves, they survive a killed process. */
  batch: (operations: readonly StoreOperation[], options?: BatchOptions) => Promise<void>
  /**
   * Reads a range in chunks of up to about 1000 items. The result is not a snapshot: entries that are added or removed
   * during the read may be missed, and all others are returned exactly once. A slow reader holds no resources in the
   * store.
   */
  entries: (range: StoreRange) => AsyncIterable<ReadonlyArray<readonly [key: string, value: Uint8Array]>>
  keys: (range: StoreRange) => AsyncIterable<readonly string[]>
  values: (range: StoreRange) => AsyncIterable<readonly Uint8Array[]>
  /**
   * True if earlier write batches may have been lost even though later ones survived. This can happen after a power
   * loss, or if the store dropped damaged data.
   * @default false
   */
  readonly mayHaveGaps?: boolean | undefined
  /**
   * Recovers from a failed batch, so that the batch ends up either fully written or not written at all. Call this after
   * a batch fails, before reading data for the next batch. Custom stores may omit this method.
   */
  readonly mend?: (() => Promise<void>) | undefined
  /**
   * Compacts the keys that start with `prefix`, so that their deleted values no longer remain in any file of the store.
   * `prefix` must not itself be a key. This method is optional.
   */
  readonly compact?: ((prefix: string) => Promise<void>) | undefined
  close: () => Promise<void>
}

/** Returns the remainder of a range after the last key that was read. */
export const rangeAfter = ({ gte, gt, lt, reverse }: StoreRange, last: string): StoreRange =>
  reverse === true ? { gte, gt, lt: last, reverse } : { gt: last, lt }

/** Returns the range of all keys that start with `prefix`. */
export const prefixRange = (prefix: string): { gte: string, lt: string } => ({
  gte: prefix,
  lt: prefix.slice(0, -1) + String.fromCharCode(prefix.charCodeAt(prefix.length - 1) + 1)
})
