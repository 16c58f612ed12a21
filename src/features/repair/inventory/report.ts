/** The inventory: the size and the reachable copies of every file, with totals. These types are also its JSON form. */
import type { AbortOptions } from '../../../base/component.ts'
import type { FileKind, FileState, MissingReason } from '../reconciler/assessment.ts'
import type { ReplicationCaveat } from '../reconciler/report.ts'

export {
  type FileKind,
  fileKinds,
  type FileState,
  fileStates,
  type MissingReason,
  missingReasons
} from '../reconciler/assessment.ts'

/** A sharded file has the state and the copies of its worst shard. */
export interface InventoryFile {
  readonly cid: string
  /** Null until a holder has read the root block. */
  readonly kind: FileKind | null
  /** The length of a file, or the DAG size of a folder, as declared by the root block. Null if unknown. */
  readonly size: number | null
  readonly state: FileState
  /** The number of reachable copies. */
  readonly copies: number
  readonly minimum: number
  /** The holders whose copies do not count, by peer ID. A safe file can have some too. */
  readonly missing: Readonly<Record<string, MissingReason>>
  /** True if the file is safe and has several copies, but all on one computer. Absent before 0.6.0. */
  readonly single_host?: boolean | undefined
  /** True if the file is `at_risk` only because a portable server is away. Absent before 0.8.0. */
  readonly waiting?: boolean | undefined
  /**
   * Set if the file is the current version of a published name. `kind` and `size` then describe the version's content.
   */
  readonly named?: {
    readonly name: string,
    /** The CID of the content. */
    readonly content: string,
    /** The number of versions, including the current one and the conflicts. */
    readonly versions: number,
    readonly conflicts: number,
    /**
     * The number of versions that are in a worse state than the current version. If there are any, the file's `copies`
     * and `state` are those of the worst version, except that `unavailable` is reported as `at_risk`.
     */
    readonly degraded: number
  } | undefined
}

/** Returns true if a file has too few copies, and is not merely being copied. */
export const isShort = ({ state }: Pick<InventoryFile, 'state'>): boolean =>
  state === 'at_risk' || state === 'unavailable'

/** Returns true if a copy of a file is missing for one of these reasons. */
export const hasReason = ({ missing }: Pick<InventoryFile, 'missing'>, ...reasons: readonly MissingReason[]): boolean =>
  Object.values(missing).some((reason) => reasons.includes(reason))

export interface FileTotal {
  readonly files: number
  /** The sum of the known sizes. Each file counts once, however many copies it has. */
  readonly bytes: number
}

export interface InventoryPeer extends FileTotal {
  readonly id: string
  /** Empty if the name is unknown. */
  readonly peername: string
  /** Why none of its copies count. Null if it responds. */
  readonly problem: 'offline' | 'unresponsive' | 'unverified' | null
  /** True if it is `unresponsive` because its disk or its IPFS node does not work. Absent before 0.6.0. */
  readonly storage_failed?: boolean | undefined
  /** True if it was removed or revoked. Absent before 0.8.0. */
  readonly removed?: boolean | undefined
  /** Absent if it is steady, on a follower, and before 0.7.0. */
  readonly steadiness?: 'new' | 'unsteady' | undefined
  /** When its last ping arrived, in RFC 3339. Null if none is recorded. */
  readonly last_seen: string | null
  /** The files whose only reachable copy is on this peer. */
  readonly only_copy: FileTotal
  /** The files in the state `unavailable` whose copy on this peer is missing. */
  readonly unavailable: FileTotal
  /** The files in the state `at_risk` whose copy on this peer is missing. */
  readonly at_risk: FileTotal
  /** The number of `at_risk` files of which another server has space to take a copy. Absent before 0.6.0. */
  readonly replaceable?: number | undefined
  /** The number of files that it is fetching. */
  readonly fetching: number
  /** The number of files whose copy on this peer is missing with the reason `error` or `full`. */
  readonly failed: number
  /** The number of `failed` files that do not fit on this peer. Absent before 0.4.0. */
  readonly full?: number | undefined
  /**
   * The files that this peer stores: the files that it should hold, minus `fetching` and `failed`, and minus the
   * files that were added or changed after it went offline. For a sharded file, only the shards on this peer count
   * toward `bytes`. Absent before 0.4.0.
   */
  readonly held?: FileTotal | undefined
}

/** A server whose absence raises no alert yet. */
export interface AbsentPeer extends Pick<InventoryPeer, 'id' | 'peername' | 'last_seen'> {
  /** `away` if that server is portable, and `unreached` if the source of the inventory is. */
  readonly excuse: 'away' | 'unreached'
  /** When its absence begins to raise alerts, in RFC 3339. */
  readonly until: string
}

/**
 * The totals of all files in the cluster. `files` counts the ordinary and sharded pins that have not expired. All
 * versions of a published name count as one file.
 */
export interface Inventory extends FileTotal {
  /** The server that made the inventory. A browser tab forwards requests to a server. */
  readonly source: string
  /** Increases when an entry changes. Versions of different sources are not comparable. */
  readonly version: number
  /** When the holders were asked, in RFC 3339. */
  readonly scanned_at: string
  readonly caveats: readonly ReplicationCaveat[]
  /** True if the source is a follower that may not check the copies of others. Absent before 0.7.0. */
  readonly untrusted?: boolean | undefined
  /** The number of files whose size is unknown, and therefore missing from all `bytes`. */
  readonly unsized: number
  /** True while sizes are being read. */
  readonly measuring: boolean
  readonly states: Readonly<Record<FileState, FileTotal>>
  /** The number of safe files that have only one copy, which their minimum allows. */
  readonly single_copy: number
  /** The safe files that have several copies, but all on one computer. Absent before 0.5.0. */
  readonly single_host?: FileTotal | undefined
  /** The files of which no holder is steady. Absent on a follower, and before 0.7.0. */
  readonly without_steady_holder?: FileTotal | undefined
  /** The files that are `at_risk` only because a portable server is away. Absent without any, and before 0.8.0. */
  readonly waiting?: FileTotal | undefined
  /** Absent without any, and before 0.8.0. */
  readonly absent?: readonly AbsentPeer[] | undefined
  /** The published names that have conflicts: their number, and the first few. Absent without any, and before 0.7.0. */
  readonly conflicted?: { readonly count: number, readonly names: readonly string[] } | undefined
  /**
   * The range of copy counts among the safe files that have more than one copy: `[lowest, highest]`, or a single number
   * if both are equal. Absent before 0.4.0.
   */
  readonly safe_copies?: readonly number[] | undefined
  /** The number of servers that the source knows, including those that are offline. Absent before 0.4.0. */
  readonly servers?: number | undefined
  /** The peers that should hold files. `files` and `bytes` of each entry count the files that the peer should hold. */
  readonly peers: readonly InventoryPeer[]
}

/** The largest number of CIDs in one `FileCheck`. */
export const maxCheckedFiles = 100

export interface FileCheckRequest {
  readonly cids: readonly string[]
  /** Whether to read the kinds and sizes that are not known yet. @default false */
  readonly sizes?: boolean | undefined
  /** Whether to first wait until batched changes to the pinset are written. @default false */
  readonly settle?: boolean | undefined
}

/** The inventory entries of a few files, for which the holders have just been asked. */
export interface FileCheck extends Pick<Inventory, 'caveats'> {
  /** A CID that is not pinned, or has expired, has no entry. */
  readonly files: readonly InventoryFile[]
  /** The known names of the holders whose copies are missing, by peer ID. */
  readonly peernames: Readonly<Record<string, string>>
  /** True if the server cannot check copies, because the other servers do not trust it. Absent before 0.7.0. */
  readonly untrusted?: boolean | undefined
}

export interface InventorySource {
  summary: (options: AbortOptions) => Promise<Inventory>
  files: (since: number, options: AbortOptions) => AsyncIterable<InventoryFile>
  check: (request: FileCheckRequest, options: AbortOptions) => Promise<FileCheck>
}
