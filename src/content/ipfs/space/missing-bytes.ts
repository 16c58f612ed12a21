/** Computes how many bytes of a DAG are not stored locally, while fetching as few blocks as possible. */
import * as dagPb from '@ipld/dag-pb'
import type { CID } from 'multiformats/cid'
import * as raw from 'multiformats/codecs/raw'
import { FingerprintSet } from '../../../base/collections/fingerprint-set.ts'
import type { AbortOptions } from '../../../base/component.ts'
import { blockKey, inlineBlock, linksOf, mayHaveLinks } from '../../../model/blocks/block.ts'
import { walkDag } from '../dag/dag-walk.ts'
import { unixFsNode } from '../dag/unixfs-node.ts'
import { type BlockStorage, localBlock } from '../embedded/block-storage.ts'
import type { Root } from '../embedded/gc/gc-components.ts'

export interface MeasureOptions extends AbortOptions {
  /** Fetches a block without storing it. */
  readonly fetch: (cid: CID, options: AbortOptions) => Promise<Uint8Array>
  /** Whether to believe the sizes that links declare. Otherwise every missing block is fetched. */
  readonly trustsLinks: boolean
  /** The measurement ends once more bytes than this are missing. */
  readonly limit: number
  readonly onVisit: (key: string) => void
}

interface Declared {
  readonly size: number
  readonly isLeaf: boolean
}

/**
 * The minimum encoded size of a link, in bytes. It identifies the leaves of a file without fetching them. A parent
 * declares both the DAG size and the file size of each child. If they differ by less than this, the child cannot
 * contain a link, so it is a leaf.
 */
const minLinkSize = 38
/**
 * The number of bytes of leaf blocks that a measurement may fetch. A folder's links do not show which entries are
 * leaves, so the walk must fetch an entry to find out. Once this budget is spent, a missing entry of up to `smallEntry`
 * bytes is no longer fetched, and the size that its link declares counts as missing.
 */
const maxFetchedLeaves = 4 * 2 ** 20
const smallEntry = 2 ** 20 + minLinkSize

function* declaredLinks (cid: CID, bytes: Uint8Array): Generator<readonly [string, Declared]> {
  if (cid.code !== dagPb.code) return
  let parts: ReadonlyArray<{ readonly size: bigint }> = []
  try {
    const node = unixFsNode(cid, bytes)
    if (node.kind === 'file') parts = node.parts
  } catch { /* A malformed file can still be pinned. */ }
  for (const [index, { Hash, Tsize: size }] of dagPb.decode(bytes).Links.entries()) {
    if (size === undefined) continue
    const overhead = size - Number(parts[index]?.size ?? -Infinity)
    yield [blockKey(Hash), { size, isLeaf: Hash.code === raw.code || overhead < minLinkSize }]
  }
}

/**
 * Returns the number of missing bytes. A block that occurs several times counts once. A result above `limit` is only a
 * lower bound.
 */
export async function missingBytes (
  storage: BlockStorage,
  { cid: root, maxDepth }: Root,
  { fetch, trustsLinks, limit, ...options }: MeasureOptions
): Promise<number> {
  const seen = new FingerprintSet()
  /** The declared sizes of the links that the walk has yet to follow, by block key. */
  const declared = new Map<string, Declared>()
  let [missing, fetchedLeaves] = [0, 0]

  const read = async (cid: CID, link: Declared | undefined, abort: AbortOptions): Promise<Uint8Array | undefined> => {
    if (!mayHaveLinks(cid) && (inlineBlock(cid) !== undefined || await storage.has(cid))) return undefined
    const stored = mayHaveLinks(cid) ? await localBlock(storage, cid) : undefined
    if (stored !== undefined || missing > limit) return stored
    if (link !== undefined && (link.isLeaf || (fetchedLeaves > maxFetchedLeaves && link.size <= smallEntry))) {
      missing += link.size
      return undefined
    }
    const bytes = await fetch(cid, abort)
    missing += bytes.length
    if (linksOf(cid, bytes).length === 0) fetchedLeaves += bytes.length
    return bytes
  }

  await walkDag(root, async (cid, abort, followsLinks) => {
    const key = blockKey(cid)
    const link = declared.get(key)
    declared.delete(key)
    if (missing > limit || seen.has(key)) return undefined
    seen.add(key)
    const bytes = await read(cid, link, abort)
    if (bytes !== undefined && followsLinks && trustsLinks) {
      for (const [child, value] of declaredLinks(cid, bytes)) if (!seen.has(child)) declared.set(child, value)
    }
    return bytes
  }, { ...options, maxDepth, concurrency: 8 })
  return missing
}
