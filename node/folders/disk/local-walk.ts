/**
 * Walks local files for `add` and `publish`. Selects the entries to upload, and reports the entries that are left out.
 */
import type { BigIntStats } from 'node:fs'
import { sep } from 'node:path'
import type { UploadEntry } from '../../../src/api/multipart/writer.ts'
import { plural } from '../../../src/base/encoding/counts.ts'
import { printable } from '../../../src/base/encoding/printable.ts'
import { shortList } from '../../../src/base/format-list.ts'
import { splitTime, storesAttributes } from '../../../src/content/adder/attributes.ts'
import { identitiesIn } from '../../../src/content/encryption/find-identities.ts'
import type { FileMetadata } from '../../../src/content/ipfs/dag/unixfs-node.ts'
import { isRecordFolder } from '../../../src/features/folders/record-folder.ts'
import { type Exclusion } from '../../../src/features/folders/record.ts'
import { UsageError } from '../../system/usage-error.ts'
import { type ExclusionFlags, Exclusions } from './exclusions.ts'
import {
  attributesOf,
  entriesAt,
  fileError,
  type Found,
  type OnEntry,
  type Totals,
  totalsAt,
  walk,
  type WalkOptions
} from './files.ts'
import type { OwnFolder } from './own-folders.ts'
import { isTemporary } from './partial.ts'
import { locationsOf } from './patterns.ts'
import { PrivateKeys } from './private-keys.ts'

/**
 * For each attribute, true stores it and false removes it. Undefined stores it for no uploaded entry, but is no reason to
 * upload an entry that a published name already has.
 */
export type AttributeFlags = Pick<WalkOptions, 'preserveMode' | 'preserveMtime'>
export interface WalkFlags extends ExclusionFlags, AttributeFlags {
  /** True to store the files that hold a private key. False also forgets those that the folder has allowed. */
  readonly allowKeys?: boolean | undefined
}

/** The rules in which `add` and `publish` differ. */
export interface WalkPolicy extends Pick<WalkOptions, 'skipUnreadable'> {
  /** Returns true if an entry whose name starts with a dot is included. */
  readonly includesHidden: (name: string) => boolean
  /** Leave out sockets, FIFOs and devices, instead of treating them as unreadable. @default false */
  readonly skipsSpecial?: boolean
  /** Receives the temporary files of downloads, which are otherwise reported. */
  readonly onTemporary?: ((found: Found) => void) | undefined
  /** The paths of the files that a folder stores although they hold a private key. */
  readonly allowedKeys?: readonly string[] | undefined
  /** @default process.platform */
  readonly platform?: NodeJS.Platform
}

export interface ReadOptions {
  /**
   * Restricts the walk to these paths, relative to the source. The set must include their parents.
   * @default all
   */
  readonly selection?: Pick<ReadonlySet<string>, 'has'> | undefined
  /** Set this to false for a walk that uploads nothing. Such a walk does not report files that change. @default true */
  readonly isUpload?: boolean
  /** Receives the entries that change or vanish during the read. @default `requireUnmodified` reports them */
  readonly onModified?: WalkOptions['onModified']
  /** Called for each file in a folder before it is opened. The file is left out if it returns true. */
  readonly skips?: ((file: Found) => boolean) | undefined
  /**
   * Lets `totals` find the files with a private key, so that a plan can leave them out. Without such a walk, they are
   * left out when `entries` has read them, which costs no additional read.
   */
  readonly holdsKey?: ((file: Found, stats: BigIntStats) => boolean) | undefined
}

/** What the records of folders make a walk leave out. */
export interface SourceScope {
  /** The exclusions that the source remembers. */
  readonly exclusions?: readonly Exclusion[]
  /** Returns true for a path that a folder around the source excludes. The path of a folder ends with a slash. */
  readonly isExcludedAbove?: (relative: string) => boolean
  /** Returns true for a path below the source that must not be stored as plaintext. */
  readonly isEncrypted?: ((relative: string, isFolder: boolean) => boolean) | undefined
  /** Returns false for a path that a walk passes over without reporting it. */
  readonly includes?: ((relative: string) => boolean) | undefined
  readonly onFailure?: WalkOptions['onFailure']
}

/** A file or folder to upload. Each method call walks the file system again. */
export interface LocalSource {
  /** Returns false if this path is left out. The path need not exist. */
  readonly admits: (relative: string, isFolder: boolean) => boolean
  /** Lists its entries without opening a file. */
  readonly paths: () => AsyncIterable<Found>
  /** Passes each entry that it counts to `onEntry`. */
  readonly totals: (options?: ReadOptions, onEntry?: OnEntry) => Promise<Totals>
  /** Yields the upload entries, with `name` as their root. */
  readonly entries: (name: string, options?: ReadOptions) => AsyncIterable<UploadEntry>
}

/** Returns the path below the source, with a final slash for a folder. */
export const listedPath = ({ relative, kind }: Found): string => kind === 'directory' ? `${relative}/` : relative

export class LocalWalk {
  /** The dotfiles and dot folders that were left out so far, by their full path. */
  readonly hidden = new Map<string, Found>()
  /** The entries that a pattern has left out so far, by their full path. */
  readonly excluded = new Map<string, Found>()
  /** The paths of the sources that are data folders of a peer or of kubo, and therefore contain a private key. */
  readonly withKeys = new Set<string>()
  readonly keys: PrivateKeys
  readonly hasAttributes: boolean
  /** True if `--preserve-mode` is given on Windows, where it stores only which files are read-only. */
  readonly lacksModes: boolean
  readonly #options: Pick<WalkOptions, 'preserveMode' | 'preserveMtime' | 'hasModes' | 'skipUnreadable'>
  readonly #policy: WalkPolicy
  readonly #exclusions: Exclusions
  readonly #special = new Set<string>()
  readonly #temporary = new Set<string>()
  /** What has happened to each file while it was uploaded, by its full path. */
  readonly #modified = new Map<string, string>()
  /** The skipped entries that have content, which sockets, FIFOs and devices do not. */
  readonly #unread = new Set<string>()
  readonly #notes = new Set<string>()

  static async of (flags: WalkFlags, policy: WalkPolicy): Promise<LocalWalk> {
    const exclusions = await Exclusions.read(flags)
    if (exclusions.problems.length > 0) throw new UsageError(exclusions.problems.join('. '))
    return new LocalWalk(flags, policy, exclusions)
  }

  constructor (
    { preserveMode, preserveMtime, allowKeys }: Omit<WalkFlags, keyof ExclusionFlags>,
    policy: WalkPolicy,
    exclusions: Exclusions
  ) {
    this.lacksModes = preserveMode === true && (policy.platform ?? process.platform) === 'win32'
    this.#options = { preserveMode, preserveMtime, hasModes: !this.lacksModes, skipUnreadable: policy.skipUnreadable }
    this.hasAttributes = storesAttributes(this.#options)
    this.keys = new PrivateKeys(allowKeys, policy.allowedKeys)
    this.#policy = policy
    this.#exclusions = exclusions
  }

  /**
   * Opens the file or folder at `path`. If the caller has resolved a symbolic link, `given` is the path as the user
   * wrote it, against which the exclusion patterns are resolved.
   */
  open (
    path: string,
    given = path,
    { exclusions, isExcludedAbove, isEncrypted, includes, onFailure }: SourceScope = {}
  ): LocalSource {
    if (locationsOf(path).some((each) => each.split(sep).some(isRecordFolder))) {
      throw new UsageError(
        `${given} belongs to the records and the trash of a folder, which are never stored. Copy it elsewhere first`
      )
    }
    const isExcludedHere = this.#exclusions.below(given, exclusions)
    const isExcluded = (relative: string): boolean => isExcludedHere(relative) || isExcludedAbove?.(relative) === true
    const keyFiles = new Set<string>()
    let hasListedKeys = false
    const admitsKey = (file: Found, isListing: boolean): boolean => {
      if (this.keys.admit(file)) return true
      // The key was written to this file after the plan was made, so treat the file as unreadable.
      if (hasListedKeys && !isListing) throw fileError('read', file.path, new Error('it holds an age private key'))
      this.keys.leftOut.set(file.path, file)
      keyFiles.add(file.relative)
      return false
    }
    const optionsOf = ({ selection, skips, onModified, holdsKey }: ReadOptions = {}): WalkOptions => ({
      ...this.#options,
      onFailure,
      onModified,
      includes: (found) =>
        selection?.has(found.relative) !== false && includes?.(found.relative) !== false
        && !keyFiles.has(found.relative) && this.#admits(found, isExcluded, isEncrypted)
        && (found.kind !== 'file' || skips?.(found) !== true),
      onUnreadable: (found, reason) => {
        this.#notes.add(`skipped: ${reason}`)
        if (found.kind !== 'other') this.#unread.add(found.path)
      },
      onOwnFolder: (found, folder) => this.#reportOwn(found, folder),
      admitsContent: (file, content) => identitiesIn(content).length === 0 || admitsKey(file, false),
      admitsFile: holdsKey && ((file, stats) => !holdsKey(file, stats) || admitsKey(file, true))
    })
    return {
      admits: (relative, isFolder) =>
        relative.split('/').every((name, at, names) => {
          const [each, isEachFolder] = [names.slice(0, at + 1).join('/'), isFolder || at < names.length - 1]
          return (!name.startsWith('.') || this.#policy.includesHidden(name)) && !isRecordFolder(name)
            && !isTemporary(name) && !keyFiles.has(each)
            && !isExcluded(each + (isEachFolder ? '/' : '')) && isEncrypted?.(each, isEachFolder) !== true
        }),
      paths: () => walk(path, optionsOf()),
      totals: async (options, onEntry) => {
        hasListedKeys ||= options?.holdsKey !== undefined
        return await totalsAt(path, optionsOf(options), onEntry)
      },
      entries: (name, options) => {
        const onModified: WalkOptions['onModified'] = (found, what) => this.#modified.set(found.path, what)
        return entriesAt(path, name, optionsOf({ ...options?.isUpload !== false && { onModified }, ...options }))
      }
    }
  }

  /**
   * Returns the mode and the time that this walk stores for a file, as a reader of the stored file gets them. The result
   * has no key for an attribute whose flag is undefined.
   */
  metadataOf (path: string): FileMetadata {
    const { preserveMode, preserveMtime } = this.#options
    const { mode = 0, mtimeNs = 0n } = this.hasAttributes ? attributesOf(path, this.#options) ?? {} : {}
    const [seconds, nanoseconds] = splitTime(mtimeNs)
    return {
      ...preserveMode !== undefined && { mode: preserveMode && mode !== 0 ? mode : undefined },
      ...preserveMtime !== undefined && { mtime: preserveMtime ? Number(seconds) + nanoseconds / 1e9 : undefined }
    }
  }

  /**
   * Returns warnings about the entries that were skipped so far, except dotfiles, and about the patterns that excluded
   * nothing.
   */
  warnings (): string {
    return [
      ...this.#notes,
      ...this.keys.warnings,
      ...this.lacksModes
        ? ['warning: Windows has no file modes, so --preserve-mode stores only which files are read-only']
        : [],
      ...Array.from(
        this.withKeys,
        (path) => `warning: ${path} is the folder of a server. Every member can read the private key in it`
      ),
      ...this.#special.size === 0 ? [] : [`warning: skipped sockets, FIFOs and devices: ${shortList(this.#special)}`],
      ...this.#temporary.size === 0
        ? []
        : [`warning: skipped the temporary files of an unfinished "get": ${shortList(this.#temporary)}`],
      ...this.#exclusions.unmatched().map((option) =>
        `warning: ${option} left nothing out. Check that it names a path inside the source, and not the source itself`
      )
    ].map((line) => `${printable(line.toWellFormed())}\n`).join('')
  }

  /**
   * Throws if files changed while they were uploaded. The message starts with `subject`, such as "the added content".
   */
  requireUnmodified (subject: string, remedy = ''): void {
    if (this.#modified.size === 0) return
    throw new Error(
      `${subject} may be inconsistent: ${
        shortList(Array.from(this.#modified, ([file, what]) => `${file} was ${what}`))
      } while being read${remedy && `. ${remedy}`}`
    )
  }

  /** Throws if content was skipped because it could not be read. */
  requireAllRead (): void {
    if (this.#unread.size === 0) return
    throw new Error(
      `the added content lacks ${
        plural(this.#unread.size, 'entry', 'entries')
      } that could not be read. Keep the original, or leave out such entries with --exclude`
    )
  }

  #admits (found: Found, isExcluded: (path: string) => boolean, isEncrypted: SourceScope['isEncrypted']): boolean {
    const name = found.relative.slice(found.relative.lastIndexOf('/') + 1)
    if (isRecordFolder(name)) return false
    if (isExcluded(listedPath(found))) this.excluded.set(found.path, found)
    else if (isTemporary(name)) (this.#policy.onTemporary ?? ((each) => this.#temporary.add(listedPath(each))))(found)
    else if (name.startsWith('.') && !this.#policy.includesHidden(name)) this.hidden.set(found.path, found)
    else if (found.kind === 'other' && this.#policy.skipsSpecial === true) this.#special.add(found.relative)
    else if (isEncrypted?.(found.relative, found.kind === 'directory') === true) {
      this.#notes.add(
        `skipped: ${found.path} is encrypted for another name. To store it as plaintext too, use --allow-plaintext`
      )
    } else return true
    return false
  }

  #reportOwn ({ path, relative }: Found, { owner, hasKey }: OwnFolder): void {
    if (relative !== '') this.#notes.add(`skipped: ${path} is the folder of ${owner}`)
    else if (hasKey) this.withKeys.add(path)
  }
}
