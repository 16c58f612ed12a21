/** Hashes local content as the server would, and converts its differences from a stored version to an edit. */
import type { CID } from 'multiformats/cid'
import { yieldEvery } from '../../../../../src/base/async/turns.ts'
import type { Linked, PutBlock } from '../../../../../src/content/adder/directory.ts'
import { FolderEdit } from '../../../../../src/content/adder/folder-edit.ts'
import type { BlockGet } from '../../../../../src/content/ipfs/dag/resolve.ts'
import { type Change, storedTree, type Tree } from '../../../../../src/content/versions/changes.ts'
import { planEdit } from '../../../../../src/content/versions/merge/edit-plan.ts'
import type { StoredNode, TreeNode } from '../../../../../src/content/versions/merge/nodes.ts'
import type { PathMove } from '../../../../../src/content/versions/names.ts'
import {
  type Attributes,
  importFolder,
  importSingleFile
} from '../../../../../src/features/publishing/import-content.ts'
import type { PublishContext } from '../../lookup/requests.ts'
import { uploadBar } from '../../progress/progress.ts'
import { type Found, streamedEntries, type Totals } from '../../upload/files.ts'
import type { ReadableTree } from '../versions.ts'
import { type EncryptedSource, findCiphertexts } from './ciphertexts.ts'

export interface HashedContent {
  readonly tree: ReadableTree
  /** The CID of each file and link by its path. A folder has no CID. */
  readonly entries: ReadonlyMap<string, CID | undefined>
  /**
   * The blocks that encode the local folders, by CID. A large folder has thousands of such blocks, and most of them are
   * the same in the stored version, so the comparison reads them from this map instead of downloading them.
   */
  readonly folderBlocks: ReadonlyMap<string, Uint8Array>
  /** The stored ciphertexts of the files of which only the attributes have changed. */
  readonly ciphertexts?: ReadonlyMap<string, StoredNode> | undefined
}

export interface Edit {
  readonly remove: readonly string[]
  readonly move?: readonly PathMove[]
  /** The paths to upload, with all of their parents. The folders that exist already are also listed with a slash. */
  readonly selection: ReadonlySet<string>
}

export interface Source extends EncryptedSource {
  /** The file count and the size of the whole content, including any files that need not be read or uploaded. */
  readonly totals: Totals
  readonly options: Attributes
}

/**
 * Computes the CIDs of the content. Reads only the files that the cache does not know. If the content is encrypted, no
 * CID is computed from a plaintext, so that none can reach a server.
 */
export async function hashContent (context: PublishContext, source: Source): Promise<HashedContent> {
  const [{ err, signal, isQuiet }, { content, totals, options: attributes, cache }] = [context, source]
  const bar = uploadBar(totals.bytes, err, isQuiet)
  if (bar !== undefined) err('Reading the files to find the changes.\n')
  const pause = yieldEvery(256)
  let bytes = 0
  const put: PutBlock = (block) => {
    signal.throwIfAborted()
    bytes += block.bytes.length
    bar?.update(bytes)
    // Yield to the event loop regularly, so that Ctrl-C is noticed although small files are read synchronously.
    return pause()
  }
  const folderBlocks = new Map<string, Uint8Array>()
  const putFolder: PutBlock = ({ cid, bytes: block }) => {
    folderBlocks.set(cid.toString(), block)
    // This lookup keeps the folder in the cache, even if the comparison stops at one of its parents.
    cache.keptFolder(cid)
    return undefined
  }
  const encrypted = content.encryption
    && await findCiphertexts(context, source, (read) => bar?.update(bytes += read)).finally(bar?.clear)
  const lookUp = (file: Found): Linked | undefined => encrypted ? encrypted.linkOf(file) : cache.lookUp(file)
  const unchanged = new Map<string, Linked>()
  const skips = (file: Found): boolean => {
    const known = lookUp(file)
    if (known !== undefined) unchanged.set(file.relative, known)
    if (encrypted === undefined) bytes += known?.size ?? 0
    return known !== undefined
  }
  const hashFile = async (): Promise<Linked> => {
    const known = lookUp({ path: content.path, relative: '', kind: 'file' })
    if (known !== undefined) return known
    const root = await importSingleFile(streamedEntries(content.entries({ isUpload: false })), put, attributes)
    cache.set('', root)
    return root
  }
  const edit = new FolderEdit()
  const entries = new Map<string, CID | undefined>()
  const hashFolder = async (): Promise<Linked> =>
    await importFolder(
      {
        addFolder: async (path, data) => {
          entries.set(path, undefined)
          await edit.addFolder(path, data)
        },
        addFile: async (path, file) => {
          cache.set(path, file)
          entries.set(path, file.cid)
          await edit.addFile(path, file)
        },
        finish: async (...args) => {
          for (const [path, file] of unchanged) {
            entries.set(path, file.cid)
            await edit.addFile(path, file)
          }
          return await edit.finish(...args)
        }
      },
      streamedEntries(content.entries({ isUpload: false, skips })),
      put,
      attributes,
      putFolder
    )
  try {
    const { cid, size } = await (content.kind === 'file' ? hashFile() : hashFolder())
    // `folderBlocks` has every local folder, so a CID that is not in it is a file. An empty block is read as one.
    const blockGet: BlockGet = async (each) => folderBlocks.get(each.toString()) ?? new Uint8Array()
    entries.set('', content.kind === 'file' ? cid : undefined)
    const tree = { ...storedTree(cid, blockGet), blockGet, size }
    return { tree, entries, folderBlocks, ciphertexts: encrypted?.withOldAttributes }
  } finally {
    bar?.clear()
    await cache.save()
  }
}

/**
 * Converts changes to the paths to remove and to upload. Returns undefined if the stored content is not a folder that
 * can be edited.
 */
export function editOf (changes: readonly Change[]): Edit | undefined {
  const [remove, selection] = [[] as string[], new Set<string>()]
  for (const { change, path, isFolder } of changes) {
    if (change !== 'removed') selection.add(path)
    if (change === 'changed' && isFolder) selection.add(`${path}/`)
    const isReplaced = change === 'removed' || (change === 'changed' && !isFolder)
    if (isReplaced && path === '') return undefined
    // In `changes`, a removed folder is followed by its entries. Skip those, because removing the folder removes them.
    if (isReplaced && (remove.length === 0 || !path.startsWith(`${remove.at(-1)}/`))) remove.push(path)
  }
  return { remove, selection }
}

const nodeOf = (tree: Tree, cid = tree.root): TreeNode => {
  const read = async () => {
    const entries = await tree.entriesOf(cid)
    return entries && new Map(Array.from(entries, ([name, each]) => [name, nodeOf(tree, each)]))
  }
  let entries: ReturnType<typeof read> | undefined
  return { cid, entries: async () => await (entries ??= read()) }
}

/** Like `editOf`, but moves the files that were renamed. Unlike a plaintext, a ciphertext would be stored again. */
export async function editWithMoves (changes: readonly Change[], stored: Tree, local: Tree): Promise<Edit | undefined> {
  const [before, after] = [await nodeOf(stored).entries(), await nodeOf(local).entries()]
  if (before === undefined || after === undefined) return editOf(changes)
  const { remove, move, additions } = await planEdit(before, after, { movesChangedFolders: true })
  const added = new Set(additions.map(({ path }) => path))
  const edit = editOf(changes.filter(({ path, isFolder }) => isFolder || added.has(path)))
  return edit && { remove, move, selection: edit.selection }
}
