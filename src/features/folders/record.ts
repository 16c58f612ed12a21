/** The record of a local folder: everything that it remembers about one name in one cluster. */
import type { NameKey } from '../../content/encryption/hidden-names.ts'
import { descendsFrom, type VersionMark } from '../../content/versions/ancestry.ts'
import type { AttributeSettings, NameState } from '../../content/versions/names.ts'

/** The modes of a file or folder when both sides last agreed about it. They show which side has changed it since. */
export interface AgreedModes {
  /** The local mode. It is unknown if the name or the disk has no modes, and in a record of 0.7.0. */
  readonly mode?: number | undefined
  /** The mode in the name, if that was another one, or has changed since without reaching the folder. */
  readonly storedMode?: number | undefined
}

/** The state of one path when the folder and the name last agreed about it. */
export interface BaseEntry extends AgreedModes {
  readonly isFolder: boolean
  /**
   * The CID in the name, which in an encrypted name is that of the ciphertext. Of the folders, only the top one has it,
   * and only while the base describes all of that content.
   */
  readonly cid?: string | undefined
  /** The size and hash of the local bytes, never of a ciphertext. It identifies them after the cluster has deleted them. */
  readonly digest?: string | undefined
  /** The CID that `publish` computes for the local file, if that is not `cid`. */
  readonly localCid?: string | undefined
  /** The version that had this entry. It is unknown for an entry that was taken from the cache of 0.6.0. */
  readonly version?: VersionMark | undefined
  /** The first version that is known to have had it, if that is another one. */
  readonly firstVersion?: VersionMark | undefined
  /** The time in ms of the last change on the local disk. Any later edit gives the entry at least this `mtime`. */
  readonly changedAt?: number | undefined
  /** The ends of the digests that the path has had before, oldest first. */
  readonly earlier?: readonly string[] | undefined
  /** True for a folder on which another file system was mounted. */
  readonly isMount?: boolean | undefined
  /** True if someone else has removed the entry from the name. */
  readonly isWithdrawn?: boolean | undefined
}

/** The base tells the changes of a folder from those of other people. Its paths are spelled as on the local disk. */
export type Base = ReadonlyMap<string, BaseEntry>

/** One `--exclude` or `--ignore-file` option. */
export interface Exclusion {
  /** The pattern as it was given, or the path of the ignore file, which is relative if the folder contains it. */
  readonly given: string
  /** Set for an ignore file that is read again in each run. It is the working folder for its patterns. */
  readonly working?: string | undefined
  /** The patterns as the user wrote them. */
  readonly lines: readonly string[]
  /** The patterns relative to the folder. */
  readonly patterns: readonly string[]
}

/** A local entry that a publish puts into the name. Its stored CID is known only afterwards. */
export interface SentEntry {
  readonly path: string
  readonly storedAt: string
  readonly isFolder: boolean
  /** The CID that was computed for the plaintext of a file. */
  readonly localCid?: string | undefined
}

/** What a folder remembers of its last sync. */
export interface LastSync {
  /** The last rollback of the name that the folder has followed, or 0. */
  readonly rolledBack: number
  /** The Unix time in ms since which each entry has been waiting, by its path. */
  readonly waiting: Readonly<Record<string, number>>
  /** Set if the folder has received all of a version. */
  readonly received?: ReceivedVersion | undefined
}

/** The version's attribute settings are included, because finding them out can need its top folder. */
export interface ReceivedVersion extends AttributeSettings {
  readonly cid: string
  /** A hash of the options that decide which paths are synced. */
  readonly scope: string
  /** A hash of the paths, sizes and times of the local entries. It is absent if one of them had changed too recently. */
  readonly stamps?: string | undefined
}

/** A stored entry that a sync puts into the folder. */
export interface ReceivedEntry extends Pick<BaseEntry, 'isFolder' | 'cid' | 'digest'>, AgreedModes {
  readonly path: string
}

export interface FolderSettings {
  /** The value of `--merge`. Undefined until the folder has been published. */
  readonly merges?: boolean | undefined
  /** Present if the folder must not be published as plaintext. Lists the age public keys, or none if they are unknown. */
  readonly recipients?: readonly string[] | undefined
  /** The key with which the folder hides its file names. */
  readonly nameKey?: NameKey & { readonly secret: string } | undefined
  readonly exclusions: readonly Exclusion[]
  /** The exclusions that the user has removed. The arguments of a job do not bring them back. */
  readonly unexcluded: readonly string[]
  /** The encrypted subfolders that may be stored as plaintext. The empty path stands for a folder around this one. */
  readonly plaintext: readonly string[]
  /** The files that are stored although they hold a private key. */
  readonly allowedKeys?: readonly string[] | undefined
  /** The encrypted subfolders and the private keys that were left out, and have been reported. */
  readonly reported: readonly string[]
  /** True once the user has been told that a disk of the folder has no change times. */
  readonly knowsOfRereads?: boolean | undefined
  /** The paths of the entries that the exclusions last left out, by the fingerprints that a rename does not change. */
  readonly excluded: Readonly<Record<string, string>>
  /** True from when the record was found damaged, and may have lost settings, until the next publish. */
  readonly isIncomplete?: boolean | undefined
  /** Set from just before a merge is sent until its version is in the base. */
  readonly sending?: { readonly request: string, readonly entries: readonly SentEntry[] } | undefined
  /** Set from just before a sync gives these entries their paths until they are in the base. */
  readonly receiving?: { readonly version: VersionMark, readonly entries: readonly ReceivedEntry[] } | undefined
  /** The paths of the key files with which a sync decrypts. */
  readonly identities?: readonly string[] | undefined
  /** Set once the folder has synced. */
  readonly synced?: LastSync | undefined
}

export interface FolderRecord extends FolderSettings {
  readonly name: string
  readonly base: Base
}

/**
 * How far a record can be relied on.
 *
 * - `none`: The folder has never been published to the name, or downloaded from it.
 * - `lost`: Only the settings are left.
 * - `damaged`: The base is lost, and perhaps some of the settings.
 * - `foreign`: The record is not as this computer last wrote it in this folder, so it may be planted or copied.
 * - `path`: The record belongs to the path, at which another disk may be mounted by now.
 * - `own`: Nothing is in doubt.
 */
export type RecordOrigin = 'none' | 'lost' | 'damaged' | 'foreign' | 'path' | 'own'

export const emptyRecord = (name: string): FolderRecord => ({
  name,
  base: new Map(),
  exclusions: [],
  unexcluded: [],
  plaintext: [],
  reported: [],
  excluded: {}
})

/** The maximum number of earlier digests of a path. */
export const maxEarlier = 1000
const shortDigest = (digest: string): string => digest.slice(-8)

/**
 * Returns the entry that follows `old` at its path. It keeps what is already known about the same content, and the modes
 * unless `given` has the key `mode`.
 */
export function successorEntry (old: BaseEntry | undefined, given: BaseEntry): BaseEntry {
  if (old?.isFolder !== given.isFolder) return given
  const entry = 'mode' in given || old.mode === undefined
    ? given
    : { ...given, mode: old.mode, storedMode: old.storedMode }
  const { digest, localCid, changedAt, earlier = [], isMount } = old
  if (entry.isFolder) return { changedAt, isMount, ...entry }
  if (old.cid === entry.cid && (entry.digest ?? digest) === (digest ?? entry.digest)) {
    return {
      ...entry,
      digest: entry.digest ?? digest,
      localCid: entry.localCid ?? localCid,
      changedAt,
      earlier: old.earlier
    }
  }
  const isOther = digest !== undefined && digest !== entry.digest
  return { ...entry, earlier: isOther ? [...earlier, shortDigest(digest)].slice(-maxEarlier) : old.earlier }
}

/** Returns the fields of an entry that a later version has too. */
export const seenIn = ({ version, firstVersion }: BaseEntry, later: VersionMark): Partial<BaseEntry> => ({
  version: later,
  firstVersion: firstVersion ?? version
})

/**
 * Returns a function for the entries that the name lacks. It returns true if someone has replaced or removed the entry,
 * false if the name has lost it, and undefined if that is unknown.
 */
export function replacementsIn (state: NameState): (entry: BaseEntry) => boolean | undefined {
  const known = new Map<VersionMark, boolean | undefined>()
  function descends (mark: VersionMark | undefined): boolean | undefined {
    if (mark !== undefined && !known.has(mark)) known.set(mark, descendsFrom(state, mark))
    return mark && known.get(mark)
  }
  return ({ isWithdrawn, version, firstVersion }) =>
    isWithdrawn === true || descends(firstVersion) === true || descends(version)
}

/** Returns true if the path has had these bytes before those of the entry. */
export const hadDigest = ({ earlier = [] }: BaseEntry, digest: string): boolean => earlier.includes(shortDigest(digest))
