/**
 * Restores the versions of a published name. If the cluster already has the name, its current version and its conflicts
 * are never replaced.
 */
import { CID } from 'multiformats/cid'
import type { AbortOptions } from '../../base/component.ts'
import { markIn, withMark } from '../../content/versions/encryption-mark.ts'
import { currentFirst, headsOf, keepEverything, settingsOf, stateOf } from '../../content/versions/history.ts'
import type { NameState, NameVersion } from '../../content/versions/names.ts'
import { isEncrypted } from '../../content/versions/recipients.ts'
import { hasUnknownFormat, versionOf } from '../../content/versions/record.ts'
import { expendableVersions, type RetentionTimes } from '../../content/versions/retention.ts'
import { isPlaintextHead } from '../../content/versions/version-guard.ts'
import { versionId } from '../../content/versions/version-ids.ts'
import type { Pin } from '../../model/pin/pin.ts'
import { type BackupFile, type BlockArchive, IncompleteFileError } from './archive.ts'
import { restoreFile, type RestoreOutcome, type RestoreTarget } from './restore.ts'

export interface NameTarget extends RestoreTarget {
  /** Lists the pins with this name. Rejects if the peer may not have received all of them yet. */
  readonly pinsNamed: (name: string) => Promise<readonly Pin[]>
}

/** Returns the version that a pin stores. A direct pin does not keep the content, so it is not a version. */
const storedVersion = (pin: Pin): NameVersion | undefined => pin.maxDepth < 0 ? versionOf(pin) : undefined
const versionsIn = (pins: readonly Pin[]): NameVersion[] => pins.flatMap((pin) => storedVersion(pin) ?? [])

export const isNameVersion = (pin: Pin): boolean => storedVersion(pin) !== undefined || hasUnknownFormat(pin)

/**
 * Sorts the versions of one name from the current one to the oldest, so that the name has the right current version even
 * if the restore is interrupted.
 */
export const inRestoreOrder = (files: readonly BackupFile[]): readonly BackupFile[] =>
  files.map((file) => ({ file, version: storedVersion(file.pin) }))
    .sort(({ version: one }, { version: other }) =>
      one && other ? currentFirst(one, other) : Number(!other) - Number(!one)
    )
    .map(({ file }) => file)

/** Returns the versions that retention would remove at the given times, if it had no delay. */
const expendableAt = (state: NameState, times: Omit<RetentionTimes, 'delay'>): ReadonlySet<NameVersion> =>
  new Set(expendableVersions(state, { ...times, delay: 0 }).map(({ version }) => version))

/** Returns the versions that retention will remove at some time, once `keepFor` no longer protects them. */
const removedEventually = (state: NameState): ReadonlySet<NameVersion> =>
  expendableAt(state, { now: Infinity, replacedFor: () => Infinity })

/** Returns the versions that retention would remove at the time `now` if it had no delay. */
const removedSoon = (state: NameState, now: number): ReadonlySet<NameVersion> =>
  expendableAt(state, { now, replacedFor: () => 0 })

/**
 * Compares the state of a name before and after a version is added. Returns true if the addition replaces the current
 * version or a conflict, or causes retention to remove a version that it would otherwise keep.
 */
function displaces (before: NameState, after: NameState): boolean {
  const [heads, doomed] = [headsOf(after), removedEventually(before)]
  if (after.current !== before.current || before.conflicts.some((conflict) => !heads.includes(conflict))) return true
  // The name keeps everything until the version with its real settings is back.
  return settingsOf(before).keepFor !== keepEverything
    && [...removedEventually(after)].some((version) => before.versions.includes(version) && !doomed.has(version))
}

/**
 * A version whose content was restored as an ordinary file, because restoring it as a version would have changed the
 * existing name in the cluster.
 */
export interface SeparateFile {
  readonly version: NameVersion
  /** True if the name is shared in the cluster. Publishing the file to that name then needs `--share`. */
  readonly isNameShared: boolean
  /** True if the version or the name in the cluster is encrypted. The file can then not be published as it is. */
  readonly needsEncryption?: boolean | undefined
}

/** The results of restoring a name that must be reported to the user. */
export interface RestoredName {
  /** The versions that were not restored, because they would have displaced or conflicted with existing versions. */
  readonly skipped: readonly Pin[]
  /** The versions that the user requested, but that could be restored only as ordinary files. */
  readonly separate: readonly SeparateFile[]
  /** The versions that were added to the history of an existing name. The user may have removed them on purpose. */
  readonly returned: readonly NameVersion[]
  /** The restored versions that are conflicts. */
  readonly conflicts: readonly NameVersion[]
  /** The restored versions that the name's retention settings will soon remove again. */
  readonly expiring: readonly NameVersion[]
  /** True if the name did not exist in the cluster before the restore, and was shared when the backup was made. */
  readonly wasShared: boolean
}

export class NameRestore {
  readonly #skipped: Pin[] = []
  readonly #separate: NameVersion[] = []
  readonly #archive: BlockArchive
  readonly #target: NameTarget
  readonly #saved: NameState | undefined
  readonly #restored: NameVersion[] = []
  #existing: { readonly pins: readonly Pin[], readonly versions: readonly NameVersion[] } | undefined
  #hasFailed = false

  /** `saved` lists all versions of the name in the backup snapshot. */
  constructor (saved: readonly BackupFile[], archive: BlockArchive, target: NameTarget) {
    this.#saved = stateOf(versionsIn(saved.map(({ pin }) => pin)))
    this.#archive = archive
    this.#target = target
  }

  /** Restores one version. Calls must not overlap, and must follow the order of `inRestoreOrder`. */
  async restore (
    file: BackupFile,
    isRequested: boolean,
    options: AbortOptions = {}
  ): Promise<RestoreOutcome | 'skipped'> {
    const [{ pin }, version] = [file, storedVersion(file.pin)]
    const pins = this.#existing?.pins ?? await this.#target.pinsNamed(pin.name)
    this.#existing ??= { pins, versions: versionsIn(pins) }
    const restore = async (what = file) => await restoreFile(what, this.#archive, this.#target, options)
    if (pins.some(({ cid }) => cid.equals(pin.cid))) return await restore()
    if (this.#hasFailed && !isRequested && this.#state() === undefined) {
      throw new IncompleteFileError(
        'it would become current in place of a newer version. To accept that, restore it as NAME@VERSION'
      )
    }
    if (this.#fits(version, isRequested)) {
      const outcome = await restore().catch((error: unknown) => {
        this.#hasFailed = true
        throw error
      })
      if (version !== undefined && (outcome === 'restored' || outcome === 'too_few_copies')) {
        this.#restored.push(version)
      }
      return outcome
    }
    if (!isRequested || version === undefined) {
      this.#skipped.push(pin)
      return 'skipped'
    }
    const name = `${version.name}@${versionId(version)}`
    const metadata = withMark({}, markIn(version))
    const outcome = await restore({ pin: { ...pin, cid: CID.parse(version.content), name, metadata }, parts: [] })
    this.#separate.push(version)
    return outcome
  }

  summary (now: number): RestoredName {
    const state = this.#state()
    const expendable = state && removedSoon(state, now)
    const conflicts = this.#restored.filter((version) => state?.conflicts.includes(version) === true)
    const isNew = this.#existing?.versions.length === 0
    return {
      skipped: this.#skipped,
      separate: this.#separate.map((version) => ({
        version,
        isNameShared: state?.current.shared === true,
        ...(isEncrypted(state) || version.recipientsHash !== undefined) && { needsEncryption: true }
      })),
      returned: isNew ? [] : this.#restored.filter((version) => !conflicts.includes(version)),
      expiring: this.#restored.filter((version) => expendable?.has(version) === true),
      conflicts,
      wasShared: this.#restored.some((version) => version.shared && version === state?.current)
    }
  }

  #state (...more: readonly NameVersion[]): NameState | undefined {
    return stateOf([...this.#existing?.versions ?? [], ...this.#restored, ...more])
  }

  /** Returns true if a version can be restored without displacing a version or adding an unwanted conflict. */
  #fits (version: NameVersion | undefined, isRequested: boolean): boolean {
    const pins = this.#existing?.pins ?? []
    // A record from a later release cannot be decoded, so it is never combined with other versions.
    if (version === undefined || pins.some(hasUnknownFormat)) return !pins.some(isNameVersion)
    const [before, after] = [this.#state(), this.#state(version)]
    if (before === undefined || after === undefined) return true
    if (displaces(before, after) || isPlaintextHead(before, version)) return false
    // The plaintext versions of an encrypted name may have been erased on purpose.
    const isErasable = version.recipientsHash === undefined && isEncrypted(stateOf(this.#existing?.versions ?? []))
    if (isErasable && !isRequested) return false
    // A version that was removed on purpose could come back as a conflict. So restore a version as a conflict only if
    // the user requested it, or if it already conflicted with the same current version when the backup was made.
    const isSavedConflict = this.#saved?.current.cid === before.current.cid
      && this.#saved.conflicts.some(({ cid }) => cid === version.cid)
    return !after.conflicts.includes(version) || isRequested || isSavedConflict
  }
}
