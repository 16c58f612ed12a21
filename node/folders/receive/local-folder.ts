/** Chooses the names under which the entries of a stored folder are saved. */
import { join } from 'node:path'
import { FolderNames, isWindowsName, maxSubstituteBytes } from '../../../src/content/ipfs/dag/portable-names.ts'
import { codeOf } from '../../system/files.ts'
import { reasonOf } from '../disk/files.ts'
import { spellerAmong } from '../disk/inspect.ts'
import { dropsFinalDot, type Slot } from './create.ts'
import { type LocalEntry, localEntryAt } from './local-entry.ts'

export interface EntryName {
  readonly name: string
  /** The number of earlier entries with the same name. */
  readonly repetition: number
}

export interface Placed<T> {
  readonly slot: Slot
  readonly result: T
  /** The reason why the entry has another name than the stored one, if it has. */
  readonly renamedBecause?: string
}

export interface LocalFolderOptions {
  /** The names that the folder had before the download. */
  readonly present: readonly string[]
  /** The names of the entries to save. */
  readonly names: readonly string[]
  readonly platform: NodeJS.Platform
}

const conflict = 'its name conflicts with another entry or an existing file'
const notAllowed = 'the file system does not allow its name'

/** Describes why an entry could not be created. */
export const failureText = (error: unknown): string => codeOf(error) === 'EEXIST' ? conflict : reasonOf(error)

export class LocalFolder {
  readonly path: string
  /** Below a renamed folder, this is `reuse`, so that no existing file is replaced there either. */
  readonly existing: Slot['existing']
  readonly #present: ReadonlySet<string>
  readonly #stored: ReadonlySet<string>
  readonly #names: FolderNames
  readonly #platform: NodeJS.Platform
  #presentNames: FolderNames | undefined
  #spell: ReturnType<typeof spellerAmong> | undefined

  constructor ({ path, existing }: Slot, { present, names, platform }: LocalFolderOptions) {
    this.path = path
    this.existing = existing
    this.#present = new Set(present)
    this.#stored = new Set(names)
    this.#names = new FolderNames(names)
    this.#platform = platform
  }

  /** Returns the existing local entry for a stored one, which an earlier download may have given a substitute name. */
  find ({ name, repetition }: EntryName): LocalEntry | undefined {
    const isAllowed = repetition === 0 && (this.#platform !== 'win32' || isWindowsName(name))
    const own = isAllowed ? localEntryAt(join(this.path, name)) : undefined
    if (own !== undefined && this.#present.has(name)) return own
    // The file system may list the name in another case or Unicode form.
    this.#presentNames ??= new FolderNames(this.#present)
    if (own !== undefined && this.#names.isUnique(name) && this.#presentNames.isUnique(name)) {
      return { ...own, listed: join(this.path, (this.#spell ??= spellerAmong(this.#present))(name) ?? name) }
    }
    const [substitute = ''] = new FolderNames().substitutesOf(name, repetition)
    if (!this.#present.has(substitute) || this.#stored.has(substitute)) return undefined
    const isTaken = repetition > 0 || own !== undefined
    // Prefer the stored name if nothing is known to prevent it.
    if (!isTaken && isWindowsName(name) && Buffer.byteLength(name) <= maxSubstituteBytes) return undefined
    const found = localEntryAt(join(this.path, substitute))
    return found && { ...found, renamedBecause: isTaken ? conflict : notAllowed }
  }

  /**
   * Calls `create` with the entry's own name, and if that fails, with substitutes until one is free. File systems
   * report an invalid name with many different codes, so any error leads to a substitute. Throws the last error.
   */
  async place<T> ({ name, repetition }: EntryName, create: (slot: Slot) => Promise<T>): Promise<Placed<T>> {
    let renamedBecause = repetition > 0 ? conflict : await this.#refusalOf(name)
    let lastError: unknown = new Error(conflict)
    if (renamedBecause === undefined) {
      const slot = this.#slotOf(name, this.existing)
      try {
        return { slot, result: await create(slot) }
      } catch (error) {
        renamedBecause = ['EINVAL', 'EILSEQ', 'ENOENT'].includes(codeOf(error) ?? '')
          ? notAllowed
          : failureText(error)
      }
    }
    for (const substitute of this.#names.substitutesOf(name, repetition)) {
      const slot = this.#slotOf(substitute, 'reuse')
      try {
        return { slot, result: await create(slot), renamedBecause }
      } catch (error) {
        lastError = error
        if (codeOf(error) !== 'EEXIST') break
      }
    }
    throw lastError
  }

  /** Returns the reason why a name must not be tried, if there is one. */
  async #refusalOf (name: string): Promise<string | undefined> {
    if (this.#platform === 'win32') return isWindowsName(name) ? undefined : 'Windows does not allow its name'
    return name.endsWith('.') && await dropsFinalDot(this.path) ? notAllowed : undefined
  }

  #slotOf (name: string, existing: Slot['existing']): Slot {
    // HFS+ lists a name in decomposed form, whatever form it was created with.
    const existed = this.#present.has(name) || (this.#present.has(name.normalize('NFD')) && this.#names.isUnique(name))
    return { path: join(this.path, name), existing: existed ? existing : 'conflict' }
  }
}
