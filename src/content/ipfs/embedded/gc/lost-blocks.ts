/** Finds the lost blocks of a DAG, with the paths that they belong to. It is slower than a plain walk. */
import * as dagPb from '@ipld/dag-pb'
import { varint } from 'multiformats'
import type { CID } from 'multiformats/cid'
import type { AbortOptions } from '../../../../base/component.ts'
import { printable } from '../../../../base/encoding/printable.ts'
import { inlineBlock, linksOf, mayHaveLinks } from '../../../../model/blocks/block.ts'
import type { Pin } from '../../../../model/pin/pin.ts'
import { nodeOf, walkDag, type WalkOptions } from '../../dag/dag-walk.ts'
import { unixFsNode } from '../../dag/unixfs-node.ts'
import { type BlockStorage, linksOnly } from '../block-storage.ts'

export interface LostBlock {
  readonly cid: CID
  /** The file or folder below the root, such as `/docs/a.pdf`, or `/` for the root itself. */
  readonly path: string
  /** True if the block is known to have no links, so that its loss makes no other block unreachable. */
  readonly isLeaf: boolean
  /** Set if the block is intact, but its links cannot be decoded. */
  readonly decodeError?: unknown
}

export interface LossOptions extends Pick<WalkOptions, 'signal' | 'onVisit' | 'concurrency'> {
  /** Returns the bytes of a block that is not stored intact, if another peer has them. */
  readonly replace: (block: LostBlock, options: AbortOptions) => Promise<Uint8Array | undefined>
}

type Place = Pick<LostBlock, 'path' | 'isLeaf'>

/** Returns the size of the DAG-PB leaf that holds this many bytes of a file. A node with a link is larger. */
function leafSize (content: number): number {
  const unixFs = 4 + content + 2 * varint.encodingLength(content)
  return 1 + varint.encodingLength(unixFs) + unixFs
}

/** Returns the CID, path and leaf flag of each child of a block. Throws if its links cannot be decoded. */
function placesIn (cid: CID, bytes: Uint8Array, path: string): ReadonlyArray<readonly [CID, Place]> {
  const links = linksOf(cid, bytes)
  try {
    const node = unixFsNode(cid, bytes)
    if (node.kind === 'file') {
      const { Links } = dagPb.decode(bytes)
      return node.parts.map((
        part,
        at
      ) => [part.cid, { path, isLeaf: Links[at]?.Tsize === leafSize(Number(part.size)) }])
    }
    if (node.kind === 'directory' || node.kind === 'shard') {
      return node.links.map((link) => {
        const name = link.name.slice(node.kind === 'shard' ? node.prefixLength : 0)
        return [link.cid, { path: name === '' ? path : `${path}/${name}`, isLeaf: false }]
      })
    }
  } catch {
    // The block is not a valid UnixFS node, so its links have no names. Fall through, and give its children its path.
  }
  return links.map((link) => [link, { path, isLeaf: false }])
}

/** Returns the blocks that are missing, damaged or undecodable, and that `replace` does not supply. */
export async function findLosses (
  storage: BlockStorage,
  { cid: root, maxDepth }: Pick<Pin, 'cid' | 'maxDepth'>,
  { replace, concurrency = 8, ...options }: LossOptions
): Promise<readonly LostBlock[]> {
  const [reader, places] = [linksOnly(storage), new Map<string, Place>()]
  const lost = new Map<string, LostBlock>()
  await walkDag(root, async (cid, abort, followsLinks) => {
    const node = nodeOf(cid)
    const { path = '', isLeaf = false } = places.get(node) ?? {}
    places.delete(node)
    const needsLinks = followsLinks && mayHaveLinks(cid)
    const stored = inlineBlock(cid) ?? await (needsLinks ? reader.get(cid) : storage.has(cid))
    if (stored === true) return undefined
    const block = { cid, path: path || '/', isLeaf: isLeaf || !needsLinks }
    if (stored === undefined && cid.code === dagPb.code) {
      block.isLeaf ||= (await storage.peekDamaged?.(cid))?.isLeaf === true
    }
    const bytes = stored instanceof Uint8Array ? stored : await replace(block, abort)
    if (bytes === undefined) return void lost.set(node, block)
    try {
      for (const [child, place] of needsLinks ? placesIn(cid, bytes, path) : []) places.set(nodeOf(child), place)
      return bytes
    } catch (decodeError) {
      return void lost.set(node, { ...block, isLeaf: false, decodeError })
    }
  }, { ...options, maxDepth, concurrency })
  return [...lost.values()]
}

/** Returns the distinct paths of lost blocks, sorted. */
export const pathsOf = (blocks: readonly LostBlock[]): readonly string[] =>
  [...new Set(blocks.map(({ path }) => path))].sort()

/** The maximum number of paths that an error message lists. */
const shownPaths = 5

/** Lists the paths of lost blocks for an error message. */
export function pathsText (blocks: readonly LostBlock[]): string {
  const paths = pathsOf(blocks)
  const more = paths.length > shownPaths ? ` and ${paths.length - shownPaths} more` : ''
  return printable(paths.slice(0, shownPaths).join(', ')) + more
}
