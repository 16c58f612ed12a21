/** The API for names. A name is a stable address for changing content, and each publish creates a new version. */
import type { AbortOptions } from '../../base/component.ts'
import { CodedError } from '../../base/error-codes.ts'
import type { AddEntry } from '../adder/adder.ts'
import type { NameKey } from '../encryption/hidden-names.ts'

/**
 * The attributes that the commands and the dashboard store when they upload to a name. A server only records these
 * settings, and stores attributes as `preserveMode` and `preserveMtime` ask. A setting is absent until it is first set,
 * and in versions that a server up to 0.6.0 has written.
 */
export interface AttributeSettings {
  /** True if uploads should store modes. */
  readonly storesMode?: boolean | undefined
  /** True if uploads should store modification times. */
  readonly storesMtime?: boolean | undefined
}

/**
 * The settings that decide which versions stay. A version stays if any of them keeps it.
 *
 * A server up to 0.7.0 omits `keepDaily` and `keepMonthly` from the versions that it writes, and gives them a `keepFor` of
 * 36,499 days if the name has either. The values of the newest version with `keepDaily` then apply.
 */
export interface RetentionSettings {
  /** The number of versions to keep. Versions with the same content count as one. @default 10 */
  readonly keep: number
  /** How long to keep a version after it was replaced, in ms, even if that exceeds `keep`. @default 0 */
  readonly keepFor: number
  /**
   * The number of days whose last version is kept, in UTC. Days without a version do not count.
   * @default 30 if the name was created without `keep` and `keepFor`, and otherwise none
   */
  readonly keepDaily?: number | undefined
  /** The same for months. @default none */
  readonly keepMonthly?: number | undefined
  /** True if a job has set `keepFor`, and a publish at the limit of versions may thin out that period. */
  readonly allowsThinning?: boolean | undefined
}

/** The ways to cut the files of a name into blocks. With `buzhash`, inserted bytes change only the blocks around them. */
export type NameChunker = 'size-262144' | 'buzhash'
/** @internal */
export const nameChunkers: readonly NameChunker[] = ['size-262144', 'buzhash']

/** The settings of a name. A new version inherits any setting that the publish request omits. */
export interface NameSettings extends RetentionSettings, AttributeSettings {
  /** The names of the dotfiles and dot folders that a shared version may contain. @default ['.well-known'] */
  readonly hidden: readonly string[]
  /** It is absent until it is first set, and in versions that a server up to 0.7.0 has written. @default 'size-262144' */
  readonly chunker?: NameChunker | undefined
  /** Present if the files are encrypted. It is the SHA-256 hash, in hex, of the sorted age public keys. */
  readonly recipientsHash?: string | undefined
  /** Present if the file names and the targets of symbolic links are encrypted too. */
  readonly nameKey?: NameKey | undefined
}

/**
 * The versions that a version descends from. A line is a series of versions that one server process has written, each of
 * which descends from the one before it.
 */
export interface Ancestry {
  /** The ID of the version's own line. */
  readonly line: string
  /** Maps the ID of each other line to the highest `number` in it from which the version descends. */
  readonly ancestors: Readonly<Record<string, number>>
  /** The same for the versions that were replaced without their changes, as the conflicts are by a rollback. */
  readonly discarded: Readonly<Record<string, number>>
  /** The lowest `number` for which both lists are complete. */
  readonly since: number
}

/** The immutable description of a version. */
export interface VersionRecord extends NameSettings {
  readonly name: string
  /** The CID of the content. */
  readonly content: string
  /** The size of the content's blocks in bytes. */
  readonly size: number
  /** The ID of the server that wrote the version. */
  readonly author: string
  /** The sort key of the version: the Unix time in ms, raised if necessary to exceed the earlier versions' numbers. */
  readonly number: number
  /** The Unix time in ms according to the author. It is omitted if it equals `number`. */
  readonly time?: number | undefined
  /**
   * Identifies the versions that this one replaces, directly or indirectly. Maps the ID of each author to the highest
   * `number` among that author's replaced versions.
   */
  readonly seen: Readonly<Record<string, number>>
  /** It is absent in versions that a server up to 0.7.0 has written. */
  readonly ancestry?: Ancestry | undefined
  /** True if the last folder that was published to the name was merged into it. */
  readonly merges?: boolean | undefined
  /** The `number` of the last version that replaced the content with stored content, as a rollback does. */
  readonly rolledBack?: number | undefined
  /**
   * The bytes that the versions of the name have added up to this one, counting repeated blocks. Only the difference
   * between two versions has a meaning. It is absent in versions that a server up to 0.7.0 has written.
   */
  readonly added?: number | undefined
  /** The number of files and folders in the content. It is recorded only for an upload token, and may be absent. */
  readonly entries?: number | undefined
  /** The ID of the request that created the version. */
  readonly request: string
}

export interface NameVersion extends VersionRecord {
  /** Identifies the version. It is the CID of its pin. */
  readonly cid: string
  /** True if the version's pin is marked as shared. Its content is public only while it is the current version. */
  readonly shared: boolean
  /**
   * The name of the machine, or the owner of the token, that wrote the version. It is a label, and proves nothing. It is
   * absent for an upload token, and in versions that a server up to 0.7.0 has written.
   */
  readonly writer?: string | undefined
}

export interface UnsharedVersion extends NameVersion {
  /** The names of the servers that have not confirmed the unshare, and may still serve the version. */
  readonly unconfirmed?: readonly string[] | undefined
}

/** The versions that no other version replaces, which are called heads. */
export interface NameHeads {
  readonly name: string
  readonly current: NameVersion
  /** The versions that were published concurrently with the current one, newest first. Plaintext ones follow the others. */
  readonly conflicts: readonly NameVersion[]
}

export interface NameState extends NameHeads {
  /** All versions, newest first. */
  readonly versions: readonly NameVersion[]
}

export interface NameSummary extends NameHeads {
  readonly versionCount: number
}

/** Moves or renames a file or a folder, which keeps its CID. `to` is its complete new path. */
export interface PathMove {
  readonly from: string
  readonly to: string
}

/** Puts a file or a folder back as an earlier version has it. In a folder, the entries that were added since then stay. */
export interface PathRestore {
  readonly path: string
  /** The CID of a version of the same name, with the same recipients if it is encrypted. */
  readonly version: string
}

/**
 * The content of a new version.
 *
 * - `folder`: the entries of a folder, with paths that are relative to it.
 * - `file`: exactly one entry, whose path is ignored.
 * - `car`: exactly one entry, which is a CAR file with one root and all blocks below it. The content keeps that CID.
 *   Servers up to 0.7.0 refuse it.
 * - `edit`: changes to the folder of the current version. The paths in `remove` are deleted first, then the moves
 *   are made in their order, then the paths in `restore` are put back, and then the entries are added. An added or
 *   restored file overwrites an existing file at the same path, but a move never does. Missing parent folders are
 *   created. Servers up to 0.5.0 refuse `move`, and servers up to 0.7.0 refuse `restore`.
 * - `path`: a CID or an `/ipfs/` path in the cluster, or an `/ipns/` path, which requires `maxSize`.
 */
export type NameSource<Entries = AsyncIterable<AddEntry> | Iterable<AddEntry>> =
  | { readonly kind: 'folder' | 'file' | 'car', readonly entries: Entries }
  | {
    readonly kind: 'edit',
    readonly entries: Entries,
    readonly remove?: readonly string[] | undefined,
    readonly move?: readonly PathMove[] | undefined,
    readonly restore?: readonly PathRestore[] | undefined
  }
  | { readonly kind: 'path', readonly path: string }

/** An option with the default `inherited` keeps the value that the current version has. */
export interface PublishOptions extends AbortOptions {
  /** The number of different contents whose newest version is kept. @default inherited */
  readonly keep?: number | undefined
  /** How long every version is kept after it was replaced, in ms. @default inherited */
  readonly keepFor?: number | undefined
  /**
   * The number of days whose last version is kept, in UTC.
   * @default inherited, or 30 for a new name without `keep` and `keepFor`
   */
  readonly keepDaily?: number | undefined
  /** The number of months whose last version is kept, in UTC. @default inherited */
  readonly keepMonthly?: number | undefined
  /**
   * The dotfiles and dot folders that a shared version may contain. Replaces the list of the previous version.
   * `.well-known` is always included.
   * @default inherited
   */
  readonly hidden?: readonly string[] | undefined
  /**
   * Makes the version public. A new version does not inherit sharing, so every publish to a shared name must set this.
   * @default false
   */
  readonly share?: boolean | undefined
  /**
   * The CIDs of the expected heads, or an empty list for a new name. If the actual heads differ, the publish fails with
   * `HeadsChangedError`.
   */
  readonly replaces?: readonly string[] | undefined
  /**
   * A random ID for the request. If a version with this ID already exists, that version is returned, so a retry is
   * harmless.
   * @default a new ID
   */
  readonly request?: string | undefined
  /**
   * The attempt number of this request, starting at 1. Requests that set this option take turns on each name. A request
   * that fails with `HeadsChangedError` keeps its turn for a few seconds, so that it can retry before the others run.
   * @default the request does not wait for others
   */
  readonly attempt?: number | undefined
  /**
   * Succeeds if the version is written and one server has its content, and reports `missingCopies` instead of failing
   * with `fewer_copies`. Slow holders are not awaited, and fetch the content later. Servers up to 0.6.0 ignore this.
   * @default false
   */
  readonly allowFewerCopies?: boolean | undefined
  /**
   * Refuses to create the name or to share a private one, and to publish while the server may lack such a change.
   * @internal
   */
  readonly unattended?: boolean | undefined
  /**
   * The `keepFor` to set if the request has none, and that of the name is 0. A name with daily versions gets at most a
   * day, which may be thinned out.
   * @internal
   */
  readonly defaultKeepFor?: number | undefined
  /** Lets `defaultKeepFor` be thinned out even if the name has no daily versions. @internal */
  readonly allowThinning?: boolean | undefined
  /** The value for the version's `merges`. It alone does not create a version. @internal */
  readonly merges?: boolean | undefined
  /** Lets a shared version have uploaded files that hold an age private key. @default false */
  readonly allowKeys?: boolean | undefined
  /** Refuses content that is smaller than half of the current version. @default false */
  readonly refuseShrink?: boolean | undefined
  /** Stores the `mode` of the uploaded entries. This changes their CIDs. @default false */
  readonly preserveMode?: boolean | undefined
  /** Stores the `mtimeNs` of the uploaded entries. This changes their CIDs. @default false */
  readonly preserveMtime?: boolean | undefined
  /** Sets the chunker for this upload and later ones. Encrypted files always get the fixed size. @default inherited */
  readonly chunker?: NameChunker | undefined
  /** Changes the name's setting for modes. It does not affect the entries of this request. @default inherited */
  readonly storesMode?: boolean | undefined
  /** Changes the name's setting for times. It does not affect the entries of this request. @default inherited */
  readonly storesMtime?: boolean | undefined
  /**
   * Declares that the uploaded files are encrypted to the recipients with this hash. It is required to add files to an
   * encrypted name, and must then equal the hash of the name.
   * @default the files are not encrypted
   */
  readonly recipientsHash?: string | undefined
  /**
   * Allows a `folder` or a `file` to turn on encryption for an existing name, or to change its recipients.
   * @default false
   */
  readonly changeRecipients?: boolean | undefined
  /**
   * Declares that all paths and link targets in the request are encrypted with this key. It is required to change the
   * paths of a name that has one, and must then have the same ID. `changeRecipients` allows another key.
   * @default the file names are visible
   */
  readonly nameKey?: NameKey | undefined
  /**
   * Allows a `folder` or a `file` to replace the `nameKey` of a name that has one. Together with `changeRecipients`, it
   * allows visible file names in such a name.
   * @default false
   */
  readonly replacesNameKey?: boolean | undefined
  /** The most bytes to read from a `path` source. @default unlimited */
  readonly maxSize?: number | undefined
  /** The expected size of the upload in bytes. Peers with that much free space are preferred. @default unknown */
  readonly size?: number | undefined
  /** The minimum number of copies. -1 means every peer. @default inherited */
  readonly replicationFactorMin?: number | undefined
  /** The maximum number of copies. -1 means every peer. @default inherited */
  readonly replicationFactorMax?: number | undefined
}

/** A quota counts each version as at least this many bytes, because every peer stores its pin. */
export const minVersionBytes = 65_536

/** The options through which an API restricts a publish to what a token allows. */
export interface PublishRestrictions {
  /** Additional metadata for the pin. */
  readonly metadata?: Readonly<Record<string, string>> | undefined
  /** Called if the request lowers a retention setting. Throw from this callback to refuse the request. */
  readonly onLowerRetention?: (() => void) | undefined
  /**
   * True for a request of the Pinning Service API. It always creates a version, whose metadata describes it. A CAR file
   * then comes from the public network, so sharing it exposes nothing.
   * @internal
   */
  readonly isPinRequest?: boolean | undefined
  /** Identifies the caller, who alone can continue its unfinished uploads. @internal */
  readonly caller?: string | undefined
  /** Throws unless the caller may edit the name, which lets it name the leaves of the current version. @internal */
  readonly requireEditor?: (() => void) | undefined
  /** Refuses a version that is not encrypted. @default false */
  readonly requiresEncryption?: boolean | undefined
  /** The account with the names that start with `prefix`, and its quota unless the operator has set another one. */
  readonly quota?: { readonly prefix: string, readonly maxBytes: number } | undefined
}

export interface PublishResult {
  readonly version: NameVersion
  /** False if the name already had this content and these settings, so that no version was created. */
  readonly changed: boolean
  /**
   * The number of required copies that the version still lacks, because holders were offline, slow or full. The cluster
   * keeps retrying. Only `update` and `allowFewerCopies` can have this result. It is absent if no copy is known to be
   * missing.
   */
  readonly missingCopies?: number | undefined
}

export interface RemoveNameOptions extends AbortOptions {
  /** Writes no withdrawal for a name that was never shared. @internal */
  readonly isLimited?: boolean | undefined
  /** The CID of a single version to remove. @default all versions */
  readonly version?: string | undefined
}

/** Describes an upload. With `path`, it asks for the leaves of that file, and otherwise for those of unfinished uploads. @internal */
export interface LeavesQuery extends
  Pick<
    PublishOptions & PublishRestrictions,
    'signal' | 'chunker' | 'recipientsHash' | 'share' | 'allowKeys' | 'caller' | 'requireEditor'
  >
{
  readonly path?: string | undefined
}

/** @internal */
export interface NameLeaves {
  readonly chunker: NameChunker
  readonly hashes: readonly string[]
}

export interface Names {
  /** Lists the blocks that an upload may name instead of sending them. @internal */
  leaves?: (name: string, query: LeavesQuery) => AsyncIterable<NameLeaves>
  /** Ends the publish with this ID, and drops the unfinished uploads of its caller. @internal */
  cancel?: (name: string, request: string, options: Pick<LeavesQuery, 'signal' | 'caller'>) => Promise<void>
  /** Lists the names in alphabetical order. */
  list: (options?: AbortOptions & { readonly prefix?: string | undefined }) => AsyncIterable<NameSummary>
  /** Returns undefined if the name has no version. */
  get: (name: string, options?: AbortOptions) => Promise<NameState | undefined>
  publish: (name: string, source: NameSource, options?: PublishOptions & PublishRestrictions) => Promise<PublishResult>
  /** Returns the bytes of content that a running publish has stored so far, or 0 if none has this ID. @internal */
  progress?: (name: string, request: string) => number
  /** Unpins the versions, oldest first, and returns them. */
  remove: (name: string, options?: RemoveNameOptions) => Promise<readonly NameVersion[]>
  /**
   * Ends the public link, and returns the versions that were shared. Rejects if no other server was reached, and one of
   * them may have a gateway. The name is then private on this server, and on the others once they have met it.
   */
  unshare: (name: string, options?: Omit<RemoveNameOptions, 'version'>) => Promise<readonly UnsharedVersion[]>
}

/** The name does not have the heads that the request expected. */
export class HeadsChangedError extends CodedError {
  override name = 'HeadsChangedError'
  /** The actual heads, with the current version first. */
  readonly heads: readonly NameVersion[]
  constructor (heads: readonly NameVersion[]) {
    super('the name was changed in the meantime, so nothing was published. Try again', { errorCode: 'heads_changed' })
    this.heads = heads
  }
}

export function nameNotFound (name: string, version?: string): Error {
  const problem = version === undefined ? 'does not exist' : `has no version ${JSON.stringify(version)}`
  return new CodedError(`the name ${JSON.stringify(name)} ${problem}`, { errorCode: 'name_not_found' })
}
