/**
 * Finds the stored ciphertext of each unchanged file. A ciphertext differs on each upload, so its CID cannot be
 * computed. It is taken from the base, which has it together with the digest of the plaintext.
 */
import { CID } from 'multiformats/cid'
import * as raw from 'multiformats/codecs/raw'
import { identity } from 'multiformats/hashes/identity'
import { maxBlocks } from '../../../src/api/definitions/backup.ts'
import { forEachConcurrently } from '../../../src/base/async/concurrently.ts'
import { Semaphore } from '../../../src/base/async/semaphore.ts'
import type { Linked } from '../../../src/content/adder/linked.ts'
import { nodeAt, StoredNode } from '../../../src/content/versions/merge/nodes.ts'
import type { NameVersion } from '../../../src/content/versions/names.ts'
import type { FolderRecord } from '../../../src/features/folders/record.ts'
import type { ClientContext } from '../../client/context.ts'
import { rootOf } from '../../client/versions.ts'
import { digestOfFile, FileError, type Found, statOf } from '../disk/files.ts'
import { modeAt } from '../disk/modes.ts'
import type { FileCache } from '../record/file-cache.ts'
import type { LocalContent } from './content.ts'
import { matchesMetadata, storedMetadata } from './kept-entries.ts'

export interface EncryptedSource {
  readonly content: LocalContent
  readonly cache: FileCache
  readonly record: FolderRecord
  /** The current version, if it has the recipients of this publish and its files may be reused. */
  readonly reusable?: NameVersion | undefined
  /** True in a sync, which needs neither the size nor the attributes of a file that has kept its path and its mode. */
  readonly isSync?: boolean
}

export interface Ciphertexts {
  /** Returns the CID of an unchanged file. Any other file gets a random CID, which no version has. */
  readonly linkOf: (file: Found) => Linked
  /** The stored files of which only the mode or the time has changed, by their local path. */
  readonly withOldAttributes: ReadonlyMap<string, StoredNode>
}

/** Returns a fallback for a local file that cannot be read. It counts as changed, so that its upload reports the cause. */
function orChanged (error: unknown): undefined {
  if (error instanceof FileError) return undefined
  throw error
}

function sizeOf ({ path }: Found): number {
  try {
    return statOf(path).size
  } catch (error) {
    return orChanged(error) ?? 0
  }
}

/** Reads only the files that the cache does not know, and that have the size of a file in the base. */
export async function findCiphertexts (
  context: ClientContext,
  { content, cache, record: { base: entries, merges }, reusable, isSync }: EncryptedSource,
  onBytes: (bytes: number) => void
): Promise<Ciphertexts> {
  const [found, withOldAttributes] = [new Map<string, Linked>(), new Map<string, StoredNode>()]
  const storedSize = (file: Found): number => content.storedSize({ files: 1, bytes: sizeOf(file) })
  const linkOf = (file: Found): Linked =>
    found.get(file.relative)
      ?? {
        cid: CID.createV1(raw.code, identity.digest(crypto.getRandomValues(new Uint8Array(16)))),
        size: storedSize(file)
      }
  if (reusable === undefined) return { linkOf, withOldAttributes }

  const [{ signal }, root] = [context, rootOf(context, reusable)]
  const files = new Map<string, Found>()
  for await (const each of content.paths()) if (each.kind === 'file') files.set(each.relative, each)
  const sizes = new Set<number>()
  /** The paths that the folder no longer has, by their digest. Those files may have been moved. */
  const missing = new Map<string, string[]>()
  for (const [path, { digest }] of entries) {
    if (digest === undefined) continue
    sizes.add(Number.parseInt(digest))
    if (!files.has(path)) missing.getOrInsert(digest, []).push(path)
  }

  // Many files are handled at a time, so that their first blocks travel in batches, but only a few are read.
  const reads = new Semaphore(8)

  /** Returns the path under which the base has the bytes of a file. */
  async function recordedPath (file: Found): Promise<string | undefined> {
    if (!sizes.has(sizeOf(file))) return undefined
    await reads.acquire()
    const digest = await digestOfFile(file.path, signal).catch(orChanged).finally(() => reads.release())
    if (digest === undefined) return undefined
    content.log.add(file.relative, digest)
    return entries.get(file.relative)?.digest === digest ? file.relative : missing.get(digest)?.shift()
  }

  async function find (file: Found): Promise<Linked | undefined> {
    const [{ relative }, cached] = [file, cache.lookUp(file)]
    if (cached !== undefined && cached.cid.toString() === entries.get(relative)?.cid) return cached
    const path = await recordedPath(file)
    const cid = path === undefined ? undefined : entries.get(path)?.cid
    if (path === undefined || cid === undefined) return undefined
    const unconfirmed = { cid: CID.parse(cid), size: storedSize(file) }
    const known = entries.get(path)?.mode
    if (isSync === true && path === relative && (known === undefined || known === modeAt(file.path))) {
      cache.replace(relative, unconfirmed)
      return unconfirmed
    }
    const wanted = content.metadataOf(relative)
    try {
      const node = await nodeAt(root, path)
      if (!(node instanceof StoredNode) || !node.cid.equals(unconfirmed.cid)) return unconfirmed
      if (Object.keys(wanted).length === 0 || matchesMetadata(wanted, await storedMetadata(node))) {
        cache.replace(relative, node)
        return node
      }
      withOldAttributes.set(relative, node)
      // A merge compares the modes itself.
      return merges === true ? node : undefined
    } catch {
      // The comparison with the version reports that it cannot be read.
      signal.throwIfAborted()
      return unconfirmed
    }
  }

  await forEachConcurrently([...files.values()], maxBlocks, async (file) => {
    const linked = await find(file)
    if (linked !== undefined) found.set(file.relative, { cid: linked.cid, size: linked.size })
    onBytes(linked?.size ?? sizeOf(file))
  })
  return { linkOf, withOldAttributes }
}
