/**
 * Adds content: imports files as UnixFS (or reads a CAR), streams the blocks to all allocated peers, and then pins the
 * root.
 */
import type { PeerId } from '@libp2p/interface'
import type { CID } from 'multiformats/cid'
import type { AbortOptions } from '../../base/component.ts'
import type { Pin, PinOptions } from '../../model/pin/pin.ts'
import type { KnownLeaf, Linked } from './linked.ts'

/** Reports which peers received the blocks of the content that is about to be pinned. */
export interface Delivery {
  readonly delivered: readonly PeerId[]
  /** The monotonic time before the first block was sent. @internal */
  readonly startedAt?: number | undefined
  /** Peers that did not receive all blocks. `isAway` is true if the peer could not be dialed, or went silent. */
  readonly failed: ReadonlyArray<{ readonly peer: PeerId, readonly reason: string, readonly isAway: boolean }>
}

/** Options for merging an upload into the existing pin, if the content is already pinned. */
export interface KeepOptions {
  /**
   * If true, an existing pin keeps its name, and the given name applies only to a new pin. This is useful if the name
   * is derived from a file name.
   * @default false
   */
  readonly keepName?: boolean | undefined
  /** If true, the replication factors of an existing pin are never lowered. @default false */
  readonly keepCopies?: boolean | undefined
  /** Adjusts the merged pin before it is committed, or throws to refuse the change. */
  readonly restrict?: ((merged: Pin, existing: Pin) => Pin) | undefined
}

export interface PinCallOptions extends AbortOptions {
  /** Called before a pin replaces an existing one. It throws to refuse the change. @internal */
  readonly checkReplaced?: ((pin: Pin, existing: Pin) => void) | undefined
  /** Returns true for an existing pin that the request may only strengthen. @internal */
  readonly isProtected?: ((existing: Pin) => boolean) | undefined
}

/** Describes the pin that the added content already had before the add operation. */
export interface ExistingPin {
  readonly cid: string
  readonly name: string
  readonly shared: boolean
  readonly sharded: boolean
  /** True if the name and the metadata of the pin were kept, because it belongs to another owner. */
  readonly keptOwner?: boolean | undefined
  /** True if the given expiry was not applied, because it would have shortened the life of the pin. */
  readonly keptExpiry?: boolean | undefined
  /** True if the pin had an expiry, and is now permanent because the add has none. */
  readonly endedExpiry?: boolean | undefined
  /** True if each holder was offline, or reported that it lacked the content before the add. */
  readonly wasLost?: boolean | undefined
}

export interface AddedPinOptions extends PinCallOptions {
  /** If set, an existing pin keeps its holders. It also keeps each option that the new pin does not set. */
  readonly keep?: KeepOptions | undefined
  /** The result of sending the blocks to the allocated peers. Undefined if no blocks were sent. */
  readonly delivery?: Delivery | undefined
  /**
   * True if this server has just created the pin by publishing a new version of a name. Without this flag, a pin that
   * becomes a version, for example through an import, is no longer marked as shared.
   */
  readonly isPublished?: boolean | undefined
  /** Called after the pin has been committed to the pinset. It is called even if too few peers received the blocks. */
  readonly onCommitted?: ((pin: Pin, replaced?: Pin, wasLost?: boolean) => void) | undefined
}

/** The attributes of an entry. They are stored only with `preserveMode` and `preserveMtime`. */
export interface EntryAttributes {
  /** POSIX permission bits. */
  readonly mode?: number | undefined
  /** Modification time in Unix nanoseconds. */
  readonly mtimeNs?: bigint | undefined
}

/**
 * A file, directory or symbolic link to add. Entries arrive in depth-first order. A directory needs no entry of its own
 * if it appears in the path of another entry.
 */
export type AddEntry =
  & EntryAttributes
  & (
    /**
     * `whole` holds the same bytes as `content` in a single buffer. It is set only if the entire file is already in
     * memory.
     */
    | {
      readonly kind: 'file',
      readonly path: string,
      readonly content: AsyncIterable<Uint8Array>,
      readonly whole?: Uint8Array | undefined,
      /** True if `content` is in the form of a sparse file. @internal */
      readonly isSparse?: boolean | undefined,
      /** Takes over the import into a name. `run` imports the given parts, or else `content`. @internal */
      readonly store?:
        | ((run: (parts?: AsyncIterable<Uint8Array | KnownLeaf>) => Promise<Linked>) => Promise<Linked>)
        | undefined
    }
    | { readonly kind: 'directory', readonly path: string }
    | { readonly kind: 'symlink', readonly path: string, readonly target: string }
  )

/**
 * The entries to add. Iterate over them one by one, or use `groups` to get them in batches, which is faster for
 * thousands of small files.
 */
export interface AddEntries extends AsyncIterable<AddEntry> {
  readonly groups?: (() => AsyncIterable<readonly AddEntry[]>) | undefined
}

export interface AddOptions extends PinCallOptions, KeepOptions {
  readonly pin: PinOptions
  /**
   * Controls what happens if the content is already pinned. If false, the pin is replaced, as in Go. If true:
   * - The pin keeps its holders, and every option that is not given, except for the mode.
   * - The later of the two expiry times applies.
   * - Metadata is merged by key.
   * @default true, but false in the REST API and its client
   */
  readonly keepOptions?: boolean | undefined
  /** Called for each root that was already pinned, once its new pin is committed. */
  readonly onExisting?: ((existing: ExistingPin) => void) | undefined
  /** Store the `mode` of the entries. This changes the CIDs, and rules out raw leaves. @default false */
  readonly preserveMode?: boolean | undefined
  /** Store the `mtimeNs` of the entries. This changes the CIDs, and rules out raw leaves. @default false */
  readonly preserveMtime?: boolean | undefined
  /**
   * Receives each result. If this callback is set, the iterator yields no results. The add operation waits for the
   * promise that the callback returns.
   * @default results are yielded
   */
  readonly onAdded?: ((added: Added) => Promise<void> | undefined) | undefined
  /**
   * Called with the CIDs that are about to be pinned, before the first pin is made. If it throws, the add operation
   * fails.
   */
  readonly beforePins?: ((cids: readonly CID[]) => void) | undefined
  /**
   * The expected size of the content in bytes. Peers with that much free space are preferred. If the size exceeds the
   * capacity of a store, that store does not free space for the upload. The size is not stored in the pin.
   * @default unknown
   */
  readonly size?: number | undefined
  /** @default 'unixfs' */
  readonly format?: 'unixfs' | 'car' | undefined
  /**
   * Selects the defaults of the options below. `unixfs-v1-2025` has CIDv1, raw leaves, chunks of 1 MiB and 1,024 links
   * per file node. It also shards a directory by the size of its block.
   * @default 'unixfs-v0-2015'
   */
  readonly profile?: 'unixfs-v0-2015' | 'unixfs-v1-2025' | undefined
  /** @default 'balanced' */
  readonly layout?: 'balanced' | 'trickle' | undefined
  /** size-N, rabin[-min-avg-max] or buzhash. @default 'size-262144' */
  readonly chunker?: string | undefined
  /** Multihash name. @default 'sha2-256' */
  readonly hash?: string | undefined
  /** @default 0 */
  readonly cidVersion?: 0 | 1 | undefined
  /** @default cidVersion > 0 */
  readonly rawLeaves?: boolean | undefined
  /** Maximum number of links per file node. @default 174 */
  readonly maxFileLinks?: number | undefined
  /** @default false */
  readonly wrapWithDirectory?: boolean | undefined
  /** Stores each chunk before it reads the next one, so that an interruption loses none. @internal */
  readonly isSequential?: boolean | undefined
  /** Emit progress objects. @default false */
  readonly progress?: boolean | undefined
  /** Send blocks only to this peer's IPFS node. @default false */
  readonly local?: boolean | undefined
  /** Store the blocks without pinning them. @default false */
  readonly noPin?: boolean | undefined
  /** Only compute the CIDs: nothing is stored or pinned. @default false */
  readonly onlyHash?: boolean | undefined
  /**
   * Splits the blocks into groups (shards) that are allocated to peers separately. A shard holds at most
   * `pin.shardSize` bytes, or 100 MiB if that is 0.
   * @default false
   */
  readonly shard?: boolean | undefined
}

/**
 * One result of an add operation: a finished node or a progress update. A progress update has no `cid`. The last result
 * is the root of the content, or the last of several roots. In a sharded add, the last result is the node that links
 * all shards.
 */
export interface Added {
  readonly name: string
  readonly cid?: CID | undefined
  /**
   * In a progress update, the number of bytes read so far. In the result of a CAR import, the total size of the blocks.
   */
  readonly bytes?: number | undefined
  /** Cumulative DAG size. */
  readonly size?: number | undefined
  /** The peers that were chosen for the upload. If the content was already pinned, its holders may be other peers. */
  readonly allocations: readonly PeerId[]
}

export interface Adder {
  add: (entries: AddEntries, options: AddOptions) => AsyncIterable<Added>
}
