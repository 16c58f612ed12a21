/** Hashes local content as the server would. */
import type { CID } from 'multiformats/cid'
import { yieldEvery } from '../../../src/base/async/turns.ts'
import type { AddEntry } from '../../../src/content/adder/adder.ts'
import type { PutBlock } from '../../../src/content/adder/directory.ts'
import { FolderEdit } from '../../../src/content/adder/folder-edit.ts'
import type { Linked } from '../../../src/content/adder/linked.ts'
import { hiddenPath, type NameCipher } from '../../../src/content/encryption/hidden-names.ts'
import type { BlockGet } from '../../../src/content/ipfs/dag/resolve.ts'
import { StoredNode, withCipher } from '../../../src/content/versions/merge/nodes.ts'
import type { HashedTree } from '../../../src/features/folders/local-tree.ts'
import { type Attributes, importFolder, importSingleFile } from '../../../src/features/publishing/import-content.ts'
import type { ClientContext } from '../../client/context.ts'
import { type Found, streamedEntries, type Totals } from '../disk/files.ts'
import { type EncryptedSource, findCiphertexts } from './ciphertexts.ts'
import type { OpenSource } from './source.ts'

export interface HashedContent extends HashedTree {
  /** The stored ciphertexts of the files of which only the attributes have changed. */
  readonly ciphertexts?: ReadonlyMap<string, StoredNode> | undefined
}

export interface HashSource extends EncryptedSource, Pick<OpenSource, 'stamps'> {
  /** The file count and the size of the whole content, including any files that need not be read or uploaded. */
  readonly totals: Totals
  readonly attributes: Attributes
  readonly nameCipher: NameCipher | undefined
}

/**
 * Computes the CIDs of the content. Reads only the files that the cache does not know. If the content is encrypted, no
 * CID is computed from a plaintext, so that none can reach a server.
 */
export async function hashContent (context: ClientContext, source: HashSource): Promise<HashedContent> {
  const [{ err, signal, progress }, { content, totals, attributes, cache, nameCipher }] = [context, source]
  const bar = progress?.(totals.bytes, 'reading')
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
  const lookUp = (file: Found): Linked | undefined =>
    encrypted ? encrypted.linkOf(file) : cache.lookUp(file, source.stamps.get(file.relative))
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
  // With the stored form of its names, an unchanged folder gets the stored CID, and need not be read.
  const hide = (path: string): string => nameCipher ? hiddenPath(nameCipher, path) : path
  async function* withStoredTargets (all: AsyncIterable<AddEntry>): AsyncGenerator<AddEntry> {
    for await (const entry of all) {
      yield nameCipher && entry.kind === 'symlink' ? { ...entry, target: nameCipher.encrypt(entry.target) } : entry
    }
  }
  const edit = new FolderEdit()
  const entries = new Map<string, CID | undefined>()
  const hashFolder = async (): Promise<Linked> =>
    await importFolder(
      {
        addFolder: async (path, data) => {
          entries.set(path, undefined)
          await edit.addFolder(hide(path), data)
        },
        addFile: async (path, file) => {
          if (!content.isHeld(path)) cache.set(path, file)
          entries.set(path, file.cid)
          await edit.addFile(hide(path), file)
        },
        finish: async (...args) => {
          for (const [path, file] of unchanged) {
            entries.set(path, file.cid)
            await edit.addFile(hide(path), file)
          }
          return await edit.finish(...args)
        }
      },
      withStoredTargets(streamedEntries(content.entries({ isUpload: false, skips }))),
      put,
      attributes,
      putFolder
    )
  try {
    const { cid, size } = await (content.kind === 'file' ? hashFile() : hashFolder())
    // `folderBlocks` has every local folder, so a CID that is not in it is a file. An empty block is read as one.
    const blockGet: BlockGet = async (each) => folderBlocks.get(each.toString()) ?? new Uint8Array()
    entries.set('', content.kind === 'file' ? cid : undefined)
    return {
      root: new StoredNode(
        { cid, size },
        withCipher(blockGet, nameCipher && (async () => await Promise.resolve(nameCipher)))
      ),
      entries,
      folderBlocks,
      ciphertexts: encrypted?.withOldAttributes
    }
  } finally {
    bar?.clear()
    await cache.save()
  }
}
