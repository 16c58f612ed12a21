/** Records in the base of a folder what `get` has written there, or has found equal. */
import { CID } from 'multiformats/cid'
import { realpathSync } from 'node:fs'
import { basename, dirname, join, relative, resolve, sep } from 'node:path'
import { nameOfBytes } from '../../../../src/base/encoding/file-names.ts'
import { printable } from '../../../../src/base/encoding/printable.ts'
import { type Decryption, hashRecipients } from '../../../../src/content/encryption/cipher.ts'
import type { NameState } from '../../../../src/content/versions/names.ts'
import { quoted } from '../../invocation.ts'
import { type CtlContext, UsageError } from '../command.ts'
import { isEncrypted } from '../decrypt-flags.ts'
import type { BaseEntry } from '../folder-base/base-file.ts'
import { digestAt, localMatchesBase } from '../folder-base/digest.ts'
import { FolderBase, includesVersion } from '../folder-base/folder-base.ts'
import { storedPath } from '../lookup/named-pins.ts'
import type { Target } from '../lookup/resolve.ts'
import { FileError, onDisk } from '../upload/files.ts'
import { type LocalEntry, localEntryAt, requireUnchanged } from './local-entry.ts'
import { blocksBelow } from './stored-blocks.ts'
import type { Recorded } from './stored-copies.ts'

function isMissing (path: string): boolean {
  try {
    return localEntryAt(path) === undefined
  } catch {
    // A parent is a file or cannot be read. Without its entry, the path can only be added, and never removed.
    return true
  }
}

/** Returns the recipients of the current version if they are the user's own keys: all of them, or a single one. */
const ownRecipients = ({ current }: NameState, { recipients }: Decryption): readonly string[] | undefined =>
  [recipients, ...recipients.map((each) => [each])].find((list) => hashRecipients(list) === current.recipientsHash)

function realPathOf (path: string): string {
  const parent = nameOfBytes(realpathSync.native(onDisk(dirname(resolve(path))), 'buffer'))
  return join(parent, basename(resolve(path)))
}

/** Returns true if the target is the current version of a name, and `folder` has files that came from it or went to it. */
export async function isCopyOf (context: CtlContext, { pin, path }: Target, folder: string): Promise<boolean> {
  if (pin?.published === undefined || path !== storedPath(pin) || context.backup !== undefined) return false
  // The command that goes on to use a damaged base warns about it.
  const { entries } = await FolderBase.open({ ...context, err: () => {} }, pin.name, realPathOf(folder), pin.published)
  return [...entries].some(([entry, { isFolder }]) => !isFolder && !isMissing(join(folder, entry)))
}

export interface BaseOptions {
  readonly decryption: Decryption | undefined
  /** @default false */
  readonly isDryRun?: boolean
}

export class DownloadBase {
  readonly #context: CtlContext
  readonly #base: FolderBase
  readonly #state: NameState
  readonly #isDryRun: boolean
  #root: string

  /**
   * Opens the base of the file or folder at `path`, whose parent must exist. Returns undefined unless the target is
   * all of the current version of a name in the cluster. Throws if the folder merges, and the name has conflicts.
   * Whatever is decrypted from an encrypted version is marked as encrypted first.
   */
  static async open (
    context: CtlContext,
    { pin, path: source }: Target,
    path: string,
    { decryption, isDryRun = false }: BaseOptions
  ) {
    // A base describes neither ciphertext, nor age files that were published as ordinary files and are now decrypted.
    if (pin === undefined || isEncrypted(pin) !== (decryption !== undefined)) return undefined
    const state = source === storedPath(pin) && context.backup === undefined ? pin.published : undefined
    if (state === undefined && decryption === undefined) return undefined
    const base = await FolderBase.open(context, pin.name, realPathOf(path), state)
    if (decryption !== undefined && !isDryRun) {
      // A remembered list stays, because any member can publish a version for a key that the user has since dropped.
      base.markEncrypted(base.recipients ?? (state && ownRecipients(state, decryption)))
      await base.save(undefined)
    }
    if (state === undefined) return undefined
    if (state.conflicts.some(({ content }) => content !== state.current.content)) {
      const problem = `${JSON.stringify(state.name)} has conflicts, whose changes the current version lacks`
      // Those changes may be this folder's own, which an update would revert.
      if (base.merges && !isMissing(path)) {
        throw new UsageError(`${problem}. Publish this folder first, which merges them`)
      }
      context.err(`warning: ${printable(`${problem}. See: ${context.program} name log ${quoted(state.name)}`)}\n`)
    }
    return new DownloadBase(context, base, state, path, isDryRun)
  }

  private constructor (context: CtlContext, base: FolderBase, state: NameState, root: string, isDryRun: boolean) {
    this.#isDryRun = isDryRun
    this.#context = context
    this.#base = base
    this.#state = state
    this.#root = root
  }

  /**
   * Forgets the paths that are missing locally. The download restores them, and if it is interrupted, the next merge
   * must not take them for removals. `temporary` is the path at which the download writes, if it is renamed at the end.
   */
  async begin (temporary = this.#root): Promise<void> {
    const base = this.#base
    this.#root = temporary
    base.forgetFolderCids()
    for (const path of base.entries.keys()) if (isMissing(join(this.#root, path))) base.delete(path)
    if (base.exists) await this.save()
  }

  get merges (): boolean {
    return this.#base.merges
  }

  addFolder (path: string): void {
    this.#set(path, { isFolder: true })
  }

  addFile (path: string, cid: string, digest: string | undefined): void {
    this.#set(path, { isFolder: false, cid, digest })
  }

  /** Records a local file or link that has the content of `cid`. Reads it again, unless its digest is known. */
  async addEqual (local: LocalEntry, cid: string): Promise<void> {
    if (this.#isDryRun) return
    const known = this.#base.entries.get(this.#relative(local.path))
    const digest = (known?.cid === cid ? known.digest : undefined) ?? await digestAt(local.path, this.#context.signal)
    requireUnchanged(local)
    this.addFile(local.path, cid, digest)
  }

  /** Returns the CID that the base has for a local file, and whether the file still has the bytes of that CID. */
  async recordOf ({ path, stats }: LocalEntry): Promise<Recorded | undefined> {
    const { cid, digest } = this.#base.entries.get(this.#relative(path)) ?? {}
    if (cid === undefined || digest === undefined || !stats.isFile()) return undefined
    const isUnchanged = digest.startsWith(`${stats.size}:`) && await digestAt(path, this.#context.signal) === digest
    return { cid, digest, isUnchanged }
  }

  /**
   * Returns true if the folder merges, and a local file is as it was when the name had it. The file has then been
   * superseded by someone else's change, even if retention has removed its version.
   */
  async isSuperseded ({ path }: LocalEntry): Promise<boolean> {
    const [entry, { signal }] = [this.#base.entries.get(this.#relative(path)), this.#context]
    if (!this.#base.merges || entry?.version === undefined || !includesVersion(this.#state, entry.version)) return false
    return await localMatchesBase(path, entry, blocksBelow(this.#context, CID.parse(this.#state.current.cid)), signal)
      .catch((error: unknown) => {
        if (error instanceof FileError) return false
        throw error
      })
  }

  /** Returns true if the name once had a local entry, so that the folder's next publish will not add it again. */
  staysRemoved (path: string): boolean {
    return this.#base.merges && this.#base.entries.has(this.#relative(path))
  }

  async save (): Promise<void> {
    if (!this.#isDryRun) await this.#base.save(this.#state.current.author)
  }

  #relative (path: string): string {
    return relative(this.#root, path).replaceAll(sep, '/')
  }

  #set (path: string, entry: BaseEntry): void {
    const { author, number } = this.#state.current
    this.#base.set(this.#relative(path), { ...entry, version: { author, number } })
  }
}
