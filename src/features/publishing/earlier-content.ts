/** Puts files and folders of a name's stored versions into a new one. */
import { CID } from 'multiformats/cid'
import { bufferUpTo } from '../../base/async/buffer-up-to.ts'
import { nameOfBytes } from '../../base/encoding/file-names.ts'
import { parseJson } from '../../base/encoding/go/json.ts'
import { CodedError } from '../../base/error-codes.ts'
import type { AddEntry } from '../../content/adder/adder.ts'
import { encodeAttributes } from '../../content/adder/attributes.ts'
import type { PutBlock } from '../../content/adder/directory.ts'
import { editRefused, type FolderEdit } from '../../content/adder/folder-edit.ts'
import { invalidPath, segmentsOf } from '../../content/adder/tree.ts'
import { parentsOf, pathBelow } from '../../content/ipfs/dag/path-below.ts'
import type { BlockGet } from '../../content/ipfs/dag/resolve.ts'
import { correctionJson, maxListBytes } from '../../content/versions/edit-json.ts'
import { contentOf, haveSameStoredBytes, nodeAt, StoredNode } from '../../content/versions/merge/nodes.ts'
import { nameNotFound, type NameState, type NameVersion, type PathRestore } from '../../content/versions/names.ts'
import { keysOf } from '../../content/versions/recipients.ts'
import { copyDag, invalidRequest } from './sources.ts'

/** The version that is being built. */
export interface NewVersion {
  readonly name: string
  readonly state: NameState | undefined
  readonly folder: FolderEdit
  readonly isShared: boolean
  /** The result of `keysOf`. */
  readonly keys: string | undefined
  /** Throws if a path should be hidden, but is not. Errors repeat only the paths that pass. */
  readonly requireHidden: (path: string) => void
  readonly put: PutBlock
  readonly signal: AbortSignal
  /** Returns a reader for the blocks of a version. */
  readonly readerOf: (version: CID) => BlockGet
  /** Throws unless the new version may use blocks of the current one that are not sent again. */
  readonly relyOnCurrent: () => Promise<void>
}

const quoted = (path: string): string => JSON.stringify(path.toWellFormed())

function innerPath (text: string): string {
  const path = segmentsOf(text).join('/')
  if (path === '') throw invalidPath('must name an entry inside the folder')
  return path
}

export class EarlierContent {
  readonly #next: NewVersion
  readonly #roots = new Map<string, StoredNode>()

  constructor (next: NewVersion) {
    this.#next = next
  }

  /** The blocks are sent again, because the holders may have changed, and retention may remove that version. */
  async restore ({ path: given, version: cid }: PathRestore): Promise<void> {
    this.#next.requireHidden(given)
    const [{ name, state, keys }, path] = [this.#next, innerPath(given)]
    const version = state?.versions.find((each) => each.cid === cid)
    if (version === undefined) throw nameNotFound(name, cid)
    if (keysOf(version) !== keys) {
      throw new CodedError(
        `that version is not encrypted to the present keys of the name. Download ${quoted(path)}, and upload it again`,
        { errorCode: 'recipients_differ' }
      )
    }
    const node = await this.#nodeAt(version, path)
    if (node === undefined) {
      throw new CodedError(`that version does not have ${quoted(path)}`, { errorCode: 'path_not_found' })
    }
    await this.#addParents(version, path)
    await this.#putBack(path, node)
  }

  /** Yields the entries of an upload, and applies the corrections among them. */
  async *corrected (entries: AsyncIterable<AddEntry>): AsyncGenerator<AddEntry> {
    let allowance = maxListBytes
    for await (const entry of entries) {
      if (entry.kind !== 'file' || entry.path !== '') {
        yield entry
        continue
      }
      const list = await bufferUpTo(allowance, entry.content)
      if (!(list instanceof Uint8Array)) throw invalidRequest('upload', 'takes back too many paths')
      if (list[0] !== '{'.charCodeAt(0)) throw invalidPath('the file name must not be empty')
      allowance -= list.length
      const { remove = [], keep = [] } = correctionJson.decode(parseJson(nameOfBytes(list)), 'correction', true)
      for (const path of [...remove, ...keep]) this.#next.requireHidden(path)
      for (const path of remove) await this.#next.folder.remove(path)
      for (const path of keep) await this.#keep(innerPath(path))
    }
  }

  async #keep (path: string): Promise<void> {
    const { state, folder, isShared, keys, relyOnCurrent } = this.#next
    const node = state && await this.#nodeAt(state.current, path)
    if (state === undefined || node === undefined) return await folder.set(path, undefined)
    const refused = (reason: string): Error =>
      new CodedError(
        `${
          quoted(path)
        } was not stored, and cannot keep its earlier content, because ${reason}. Publish again once the file is not in use, or leave it out`,
        { errorCode: 'pin_refused' }
      )
    if (keysOf(state.current) !== keys) throw refused('the keys change')
    // The user may have removed a secret from the file in order to share it.
    if (isShared && !state.current.shared) throw refused('that would become public')
    await relyOnCurrent()
    await this.#addParents(state.current, path)
    await folder.set(path, node)
  }

  async #nodeAt (version: NameVersion, path: string): Promise<StoredNode | undefined> {
    const [read, { signal }] = [this.#next.readerOf(CID.parse(version.cid)), this.#next]
    const root = this.#roots.get(version.cid)
      ?? contentOf(
        { content: version.content, size: version.size },
        async (cid, options) => await read(cid, { ...options, signal })
      )
    this.#roots.set(version.cid, root)
    const node = await nodeAt(root, path)
    return node instanceof StoredNode ? node : undefined
  }

  /** Creates the missing folders above a path with their earlier attributes, so that they are not more readable. */
  async #addParents (version: NameVersion, path: string): Promise<void> {
    for (const parent of [...parentsOf(path)].reverse()) {
      if (parent === '' || await this.#next.folder.entryAt(parent) !== undefined) continue
      const attributes = await (await this.#nodeAt(version, parent))?.attributes()
      const encoded = encodeAttributes(
        { kind: 'directory', ...attributes },
        { preserveMode: true, preserveMtime: true }
      )
      await this.#next.folder.addFolder(parent, encoded)
    }
  }

  async #putBack (path: string, node: StoredNode): Promise<void> {
    const { folder, put, signal } = this.#next
    const present = await folder.entryAt(path)
    if (present?.cid?.equals(node.cid) === true) return
    const entries = present && await node.entries()
    if (present !== undefined && present.isFolder !== (entries !== undefined)) {
      throw editRefused(
        `cannot restore ${quoted(path)}: it is now a ${present.isFolder ? 'folder' : 'file'}. Move or remove that first`
      )
    }
    if (entries === undefined) {
      await copyDag(node.cid, node.blockGet, put, { signal })
      return await folder.set(path, node)
    }
    for (const [name, entry] of entries) {
      const below = pathBelow(path, name)
      if (entry instanceof StoredNode && !await this.#hasBytes(below, entry)) await this.#putBack(below, entry)
    }
  }

  /** Returns true if a file differs from the restored one at most in its mode or time. It was then not overwritten. */
  async #hasBytes (path: string, restored: StoredNode): Promise<boolean> {
    const { folder, state } = this.#next
    const { cid } = await folder.entryAt(path) ?? {}
    if (cid === undefined || cid.equals(restored.cid)) return cid !== undefined
    const present = state && await this.#nodeAt(state.current, path)
    return present?.cid.equals(cid) === true && await haveSameStoredBytes(present, restored)
  }
}
