/** Keeps the files that hold an age private key out of an upload, and reports them. */
import { closeSync, constants, openSync, readSync } from 'node:fs'
import { shortList } from '../../../src/base/format-list.ts'
import { identitiesIn, isSearched } from '../../../src/content/encryption/find-identities.ts'
import { UsageError } from '../../system/usage-error.ts'
import { type Found, onDisk } from './files.ts'
import { statsOf } from './inspect.ts'

export const keyRefusal = (source: string): Error =>
  new UsageError(
    `${source} holds an age private key, so it is not stored. Keep keys outside the cluster, or use --allow-keys`
  )

/** Returns the private keys in a small file of this size, or undefined if it cannot be read. */
export function identitiesAt (path: string, size: number): readonly string[] | undefined {
  try {
    const file = openSync(onDisk(path), constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK)
    try {
      const content = Buffer.allocUnsafe(size)
      return identitiesIn(content.subarray(0, readSync(file, content)))
    } finally {
      closeSync(file)
    }
  } catch {
    return undefined
  }
}

/** Returns true if a file holds the private key of one of these recipients. */
export async function holdsKeyOf ({ path }: Found, recipients: readonly string[]): Promise<boolean> {
  const { decryptionWith } = await import('../../../src/content/encryption/age.ts')
  const size = Number(statsOf(path)?.size ?? 0)
  for (const identity of isSearched(size) ? identitiesAt(path, size) ?? [] : []) {
    const decryption = await decryptionWith([identity]).catch(() => undefined)
    if (decryption?.recipients.some((each) => recipients.includes(each)) === true) return true
  }
  return false
}

export class PrivateKeys {
  /** The files with a key that were left out so far, by their full path. */
  readonly leftOut = new Map<string, Found>()
  /** The files with a key that the user allows, by their full path. */
  readonly stored = new Map<string, Found>()
  readonly #allowsAll: boolean
  readonly #allowed: Set<string>

  /** `allowKeys` is the flag. It adds to the paths that a folder remembers if it is true, and clears them if it is false. */
  constructor (allowKeys: boolean | undefined, remembered: readonly string[] = []) {
    this.#allowsAll = allowKeys === true
    this.#allowed = new Set(allowKeys === false ? [] : remembered)
  }

  /** The value for the record. It is complete after a walk. */
  get allowed (): readonly string[] | undefined {
    return this.#allowed.size === 0 ? undefined : [...this.#allowed].sort()
  }

  /** Returns true if the user wants a file to be stored although it holds a key. Throws if it is a refused source. */
  admit (file: Found): boolean {
    if (this.#allowsAll) this.#allowed.add(file.relative)
    if (this.#allowed.has(file.relative)) this.stored.set(file.path, file)
    else if (file.relative === '') throw keyRefusal(file.path.toWellFormed())
    return this.stored.has(file.path)
  }

  get warnings (): readonly string[] {
    const [leftOut, stored] = [this.leftOut, this.stored].map((files) => shortList(files.keys()))
    return [
      ...leftOut
        ? [`warning: skipped files that hold an age private key: ${leftOut}. To store them, use --allow-keys`]
        : [],
      ...stored ? [`warning: with --allow-keys, whoever can read these files gets a private key: ${stored}`] : []
    ]
  }

  /** Returns a warning for each file that holds a key to which the upload is encrypted. */
  async ownKeyWarnings (recipients: readonly string[] | undefined, isOwn = holdsKeyOf): Promise<readonly string[]> {
    const warnings: string[] = []
    for (const file of [...this.leftOut.values(), ...this.stored.values()]) {
      if (recipients === undefined || !await isOwn(file, recipients)) continue
      warnings.push(
        `warning: ${file.path} is the key that decrypts these files, so it must be kept elsewhere. If it is lost with the folder, nobody can restore them`
      )
    }
    return warnings
  }

  /** Throws if a file was left out. With `--wait`, exit code 0 tells a script that it may delete the original. */
  requireNoneLeftOut (): void {
    if (this.leftOut.size === 0) return
    throw new Error(
      `the files with a private key were not stored, so do not delete them: ${
        shortList(this.leftOut.keys())
      }. Move them out of the folder, or use --exclude`
    )
  }
}
