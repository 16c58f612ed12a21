/** Keeps the files of an encrypted folder out of a plaintext upload of a folder around it, or of a part of it. */
import { dirname, join, relative, sep } from 'node:path'
import type { Environment } from '../../../src/config/config.ts'
import { recordFolder } from '../../../src/features/folders/record-folder.ts'
import { type FolderSettings } from '../../../src/features/folders/record.ts'
import { stateFolder } from '../../client/state-folder.ts'
import { matcherOf } from '../disk/exclusions.ts'
import { listedNames, statsOf } from '../disk/inspect.ts'
import { legacyMarkPrefix, readRecord } from './load.ts'
import { filesIn, type RecordFile, recordsAmong, recordsInside, shortHash } from './places.ts'

/** Finds the files and folders that were published encrypted, or were decrypted by `get`. All paths are real ones. */
export class EncryptedPaths {
  /** The encrypted records in the state folder, by the hash of their path. A mark of 0.7.0 has none. */
  readonly #known = new Map<string, readonly RecordFile[]>()
  readonly #folders = new Map<string, boolean>()

  constructor (environment: Environment) {
    const [states, known] = [stateFolder(environment), this.#known]
    const files = filesIn(states)
    for (const file of files) if (file.startsWith(legacyMarkPrefix)) known.set(file.split('-')[1] ?? '', [])
    const encrypted = recordsAmong(files, states).filter(({ isEncrypted }) => isEncrypted)
    for (const [folder, records] of Map.groupBy(encrypted, (each) => each.folder)) known.set(folder, records)
  }

  /** False if only folders can be encrypted, because the state folder knows nothing that is. */
  get hasFiles (): boolean {
    return this.#known.size > 0
  }

  has (path: string, isFolder: boolean): boolean {
    if (this.hasFiles && this.#known.has(shortHash(path))) return true
    return isFolder && this.#folders.getOrInsertComputed(path, () => {
      const records = join(path, recordFolder)
      // The records of another user cannot be read, and may say that the folder is encrypted.
      return statsOf(records)?.isDirectory() === true
        && (listedNames(records) === undefined || recordsInside(path).some(({ isEncrypted }) => isEncrypted))
    })
  }

  /** Returns the encrypted folder or file that is or contains `source`, and does not exclude it. */
  async around (source: string): Promise<string | undefined> {
    const stats = statsOf(source)
    const owners = [stats?.uid, BigInt(process.getuid?.() ?? stats?.uid ?? 0)]
    for (let [path, isLast] = [source, false]; !isLast; [path, isLast] = [dirname(path), dirname(path) === path]) {
      if (!this.has(path, path !== source || stats?.isDirectory() === true)) continue
      // Anyone can create a record in a folder such as /tmp.
      const inside = owners.includes(statsOf(join(path, recordFolder))?.uid) ? recordsInside(path) : []
      const known = this.#known.get(shortHash(path))
      if (known?.length === 0) return path
      const below = relative(path, source).replaceAll(sep, '/') + (stats?.isDirectory() === true ? '/' : '')
      for (const file of [...known ?? [], ...inside.filter(({ isEncrypted }) => isEncrypted)]) {
        if (path === source || !matcherOf((await readRecord(file, '', false)).record.exclusions)(below)) return path
      }
    }
    return undefined
  }
}

/** Decides which encrypted entries one plaintext source leaves out. */
export class PlaintextScope {
  /** The paths below the source that a walk has left out. */
  readonly leftOut = new Set<string>()
  readonly #paths: EncryptedPaths
  readonly #source: string
  readonly #allowsAll: boolean
  readonly #allowed: Set<string>

  /** `allowPlaintext` is the flag. It adds to what the record allows if it is true, and clears that if it is false. */
  constructor (
    paths: EncryptedPaths,
    source: string,
    record: Pick<FolderSettings, 'plaintext'>,
    allowPlaintext?: boolean
  ) {
    this.#paths = paths
    this.#source = source
    this.#allowsAll = allowPlaintext === true
    this.#allowed = new Set(allowPlaintext === false ? [] : record.plaintext)
  }

  /** The value for the record. It is complete after a walk. */
  get allowed (): readonly string[] {
    return [...this.#allowed]
  }

  /** Returns the encrypted folder that forbids the whole source, if there is one. */
  async forbiddenBy (): Promise<string | undefined> {
    const around = await this.#paths.around(this.#source)
    return around === undefined || this.#allows('') ? undefined : around
  }

  readonly leavesOut = (path: string, isFolder: boolean): boolean => {
    if (!isFolder && !this.#paths.hasFiles) return false
    if (!this.#paths.has(join(this.#source, path), isFolder) || this.#allows(path)) return false
    this.leftOut.add(path)
    return true
  }

  #allows (path: string): boolean {
    if (this.#allowsAll) this.#allowed.add(path)
    return this.#allowed.has(path)
  }
}
