/**
 * Finds the part of a folder that has all of its blocks. Complete files and folders keep their CIDs. Only the folders
 * above an incomplete entry are built again.
 */
import type { CID } from 'multiformats/cid'
import { mapInOrder } from '../../../../src/base/async/concurrently.ts'
import { Semaphore } from '../../../../src/base/async/semaphore.ts'
import type { AbortOptions } from '../../../../src/base/component.ts'
import { DecodeError } from '../../../../src/base/errors.ts'
import { encodeAttributes } from '../../../../src/content/adder/attributes.ts'
import { cidMaker } from '../../../../src/content/adder/cid-maker.ts'
import { putDirectory } from '../../../../src/content/adder/directory.ts'
import type { Linked } from '../../../../src/content/adder/linked.ts'
import { encodeDirectory } from '../../../../src/content/adder/pb-node.ts'
import { directoryLinks } from '../../../../src/content/ipfs/dag/content-reader.ts'
import type { BlockGet } from '../../../../src/content/ipfs/dag/resolve.ts'
import { type FolderLink, type UnixFsNode, unixFsNode } from '../../../../src/content/ipfs/dag/unixfs-node.ts'
import { IncompleteFileError, walkPin } from '../../../../src/features/backup/archive.ts'
import type { Block } from '../../../../src/model/blocks/connector.ts'
import { defaultPinOptions, pinWith } from '../../../../src/model/pin/pin.ts'

/** An entry that is left out, or a sharded folder of which some entries cannot be listed. */
export interface Gap {
  /** The path below the root, with a leading slash. */
  readonly path: string
  readonly cid: string
  readonly reason: string
}

export interface CompletePart {
  /** The root of the part. It is the given root if nothing is missing, and undefined if nothing is complete. */
  readonly cid: CID | undefined
  readonly gaps: readonly Gap[]
}

export interface Blocks {
  /** Returns a verified block. Throws IncompleteFileError if it is missing or corrupt. */
  readonly get: BlockGet
  /** Receives the blocks of the folders that were built again. */
  readonly put: (block: Block) => void
}

interface Part {
  readonly link: Linked | undefined
  readonly gaps: readonly Gap[]
}
type FolderNode = Extract<UnixFsNode, { readonly kind: 'directory' | 'shard' }>

/** The number of files that are read at a time. */
const concurrency = 8
/** A node of a sharded folder that has no entries. It takes the place of a node that cannot be read. */
const emptyShard = encodeDirectory(Uint8Array.of(0x08, 5), [])

/** Returns the message of an error that affects only one entry, and rethrows any other error. */
function reasonOf (error: unknown): string {
  if (error instanceof IncompleteFileError || error instanceof DecodeError) return error.message
  throw error
}

/** Reads and hashes every block below `root`. */
export async function completePart (root: CID, { get, put }: Blocks, options: AbortOptions): Promise<CompletePart> {
  const readers = new Semaphore(concurrency)

  /** Returns the node of a folder. Reads anything else to its end, and returns undefined. */
  async function open (cid: CID): Promise<FolderNode | undefined> {
    await readers.acquire()
    try {
      const bytes = await get(cid, options)
      const node = unixFsNode(cid, bytes)
      if (node.kind === 'directory' || node.kind === 'shard') return node
      await walkPin(pinWith(cid), async (each, abort) => each.equals(cid) ? bytes : await get(each, abort), options)
      return undefined
    } finally {
      readers.release()
    }
  }

  async function ofFolder (link: Linked, node: FolderNode, path: string): Promise<Part> {
    const gap = (reason: string): Gap => ({ path: path || '/', cid: link.cid.toString(), reason })
    let unlisted: string | undefined
    const getShard: BlockGet = async (cid, abort) =>
      await get(cid, abort).catch((error: unknown) => {
        unlisted = reasonOf(error)
        return emptyShard
      })
    const ofChild = async ({ name, cid, size }: FolderLink) =>
      [name, await ofEntry({ cid, size: Number(size) }, `${path}/${name}`)] as const
    const [kept, gaps] = [new Map<string, Linked>(), [] as Gap[]]
    for await (const [name, part] of mapInOrder(directoryLinks(node, getShard, options), ofChild)) {
      if (part.link !== undefined) kept.set(name, part.link)
      for (const each of part.gaps) gaps.push(each)
    }
    if (unlisted !== undefined) gaps.unshift(gap(`some entries cannot be listed, because ${unlisted}`))
    if (gaps.length === 0) return { link, gaps }
    if (kept.size === 0) {
      // Name a folder that was never fetched once, instead of each of its entries.
      const isListed = path === '' || gaps.length === 1
      return { link: undefined, gaps: isListed ? gaps : [gap(`none of its entries is complete: ${gaps[0]?.reason}`)] }
    }
    const writer = {
      put: (block: Block): undefined => {
        put(block)
      },
      cidOf: cidMaker({ pin: defaultPinOptions, cidVersion: link.cid.version })
    }
    const attributes = encodeAttributes({ kind: 'directory', mode: node.metadata?.mode }, { preserveMode: true })
    return { link: await putDirectory(kept, writer, attributes), gaps }
  }

  async function ofEntry (link: Linked, path: string): Promise<Part> {
    try {
      const node = await open(link.cid)
      return node === undefined ? { link, gaps: [] } : await ofFolder(link, node, path)
    } catch (error) {
      return { link: undefined, gaps: [{ path: path || '/', cid: link.cid.toString(), reason: reasonOf(error) }] }
    }
  }

  const { link, gaps } = await ofEntry({ cid: root, size: 0 }, '')
  return { cid: link?.cid, gaps }
}
