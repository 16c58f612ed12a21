/** Restores the versions of a published name, without changing a name that the cluster has. */
import { CID } from 'multiformats/cid'
import type { AbortOptions } from '../component.ts'
import { headsOf, newestFirst, stateOf } from '../names/history.ts'
import type { NameState, NameVersion } from '../names/names.ts'
import { hasUnknownFormat, versionOf } from '../names/record.ts'
import { expendableVersions } from '../names/retention.ts'
import { versionId } from '../names/version-ids.ts'
import type { Pin } from '../pin/pin.ts'
import { type BackupFile, type BlockArchive, IncompleteFileError } from './archive.ts'
import { restoreFile, type RestoreOutcome, type RestoreTarget } from './restore.ts'

export interface NameTarget extends RestoreTarget {
  /** Lists the pins with this name. Rejects if the peer may not have received all of them yet. */
  readonly pinsNamed: (name: string) => Promise<readonly Pin[]>
}

/** A direct pin does not keep the content, so it is not a version. */
const storedVersion = (pin: Pin): NameVersion | undefined => pin.maxDepth < 0 ? versionOf(pin) : undefined
const versionsIn = (pins: readonly Pin[]): NameVersion[] => pins.flatMap((pin) => storedVersion(pin) ?? [])

export const isNameVersion = (pin: Pin): boolean => storedVersion(pin) !== undefined || hasUnknownFormat(pin)

/** Sorts the versions of one name in the order in which they must be restored: the current one first. */
export const inRestoreOrder = (files: readonly BackupFile[]): readonly BackupFile[] =>
  files.map((file) => ({ file, version: storedVersion(file.pin) }))
    .sort(({ version: one }, { version: other }) =>
      one && other ? newestFirst(one, other) : Number(!other) - Number(!one)
    )
    .map(({ file }) => file)

/** Returns the versions that retention removes once its delay has passed. Without `now`, `keepFor` has passed too. */
function expendableIn (state: NameState, now?: number): ReadonlySet<NameVersion> {
  const times = { now: now ?? Infinity, replacedFor: () => now === undefined ? Infinity : 0, delay: 0 }
  return new Set(expendableVersions(state, times).map(({ version }) => version))
}

/** Returns true if adding a version replaces a head, or lets retention remove a version that it would have kept. */
function displaces (before: NameState, after: NameState): boolean {
  const [heads, doomed] = [headsOf(after), expendableIn(before)]
  return after.current !== before.current || before.conflicts.some((conflict) => !heads.includes(conflict))
    || [...expendableIn(after)].some((version) => before.versions.includes(version) && !doomed.has(version))
}

/** What the user must know about a restored name. */
export interface RestoredName {
  /** The versions that were not restored, because they would have changed the name. */
  readonly skipped: readonly Pin[]
  /**
   * The requested versions that would have changed the name, and whose content became an ordinary file instead. Their
   * `shared` is that of the name, as a publish of their content must keep it.
   */
  readonly separate: readonly NameVersion[]
  /** The versions that returned to the history of a name that existed. Some may have been removed on purpose. */
  readonly returned: readonly NameVersion[]
  /** The restored versions that are conflicts. */
  readonly conflicts: readonly NameVersion[]
  /** The restored versions that retention will remove again. */
  readonly expiring: readonly NameVersion[]
  /** True if the name is new, and was shared in the snapshot. */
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

  /** `saved` are all versions of the name in the snapshot. */
  constructor (saved: readonly BackupFile[], archive: BlockArchive, target: NameTarget) {
    this.#saved = stateOf(versionsIn(saved.map(({ pin }) => pin)))
    this.#archive = archive
    this.#target = target
  }

  /** Restores one version. Call it for one at a time, in the order of `inRestoreOrder`. */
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
    const outcome = await restore({ pin: { ...pin, cid: CID.parse(version.content), name, metadata: {} }, parts: [] })
    this.#separate.push(version)
    return outcome
  }

  summary (now: number): RestoredName {
    const state = this.#state()
    const expendable = state && expendableIn(state, now)
    return {
      skipped: this.#skipped,
      separate: this.#separate.map((version) => ({ ...version, shared: state?.current.shared === true })),
      returned: this.#existing?.versions.length === 0 ? [] : this.#restored,
      expiring: this.#restored.filter((version) => expendable?.has(version) === true),
      conflicts: this.#restored.filter((version) => state?.conflicts.includes(version) === true),
      wasShared: this.#restored.some((version) => version.shared && version === state?.current)
    }
  }

  #state (...more: readonly NameVersion[]): NameState | undefined {
    return stateOf([...this.#existing?.versions ?? [], ...this.#restored, ...more])
  }

  #fits (version: NameVersion | undefined, isRequested: boolean): boolean {
    const pins = this.#existing?.pins ?? []
    // The effect of a record from a later release is unknown.
    if (version === undefined || pins.some(hasUnknownFormat)) return !pins.some(isNameVersion)
    const [before, after] = [this.#state(), this.#state(version)]
    if (before === undefined || after === undefined) return true
    if (displaces(before, after)) return false
    // A withdrawn version would return as a conflict. Only those of the snapshot's own current version are wanted.
    const isSavedConflict = this.#saved?.current.cid === before.current.cid
      && this.#saved.conflicts.some(({ cid }) => cid === version.cid)
    return !after.conflicts.includes(version) || isRequested || isSavedConflict
  }
}
