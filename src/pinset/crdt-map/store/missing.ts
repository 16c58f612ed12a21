/** Finds the blocks that a map has to fetch. */
import { code as dagPbCode } from '@ipld/dag-pb'
import { base32upper } from 'multiformats/bases/base32'
import { CID } from 'multiformats/cid'
import { decode as decodeDigest } from 'multiformats/hashes/digest'
import { errorText, type Logger } from '../../../base/component.ts'
import { decodeBlock, type DeltaBlock } from '../../crdt/block.ts'
import { multihashKey } from '../../crdt/names.ts'
import type { Layout } from './layout.ts'
import { mergedAmong, type Reads } from './reads.ts'
import type { MapState } from './state.ts'

/** Maximum number of blocks that may be recorded as missing. A DAG that would exceed this limit is rejected. */
const maxWanted = 200_000

/** The blocks that a map has, and those that it already knows to be missing. */
export interface KnownBlocks {
  readonly reads: Reads
  readonly layout: Layout
  readonly state: MapState
  readonly wanted: ReadonlyMap<string, CID>
}

/**
 * Returns the links of `blocks` that are newly found to be missing. A link is left out if its target is merged, is
 * already known to be missing, or is itself in `blocks`.
 */
export async function newlyMissing (
  { reads, layout, state, wanted }: KnownBlocks,
  blocks: readonly DeltaBlock[],
  ids: ReadonlySet<string>
): Promise<ReadonlyMap<string, CID>> {
  const links = new Map<string, CID>()
  for (const block of blocks) {
    for (const link of block.links) {
      const id = multihashKey(link)
      if (!ids.has(id) && !wanted.has(id) && !state.heads.has(id)) links.set(id, link)
    }
  }
  for (const id of await mergedAmong(reads, layout, [...links.keys()], () => false)) links.delete(id)
  if (links.size + wanted.size > maxWanted) {
    throw new RangeError(`more than ${maxWanted} blocks of the DAG are missing`)
  }
  return links
}

/**
 * Checks these stored blocks, and returns the CIDs that must be fetched: damaged blocks, and missing blocks that intact
 * ones link to. Omits CIDs that are already known to be missing.
 */
export async function missingOrDamaged (
  known: KnownBlocks,
  entries: ReadonlyArray<readonly [key: string, bytes: Uint8Array]>,
  logger: Logger
): Promise<ReadonlyMap<string, CID>> {
  const blocks: DeltaBlock[] = []
  const missing = new Map<string, CID>()
  for (const [key, bytes] of entries) {
    let cid: CID | undefined
    try {
      cid = CID.createV1(dagPbCode, decodeDigest(base32upper.baseDecode(key.slice(known.layout.blocks.length))))
      blocks.push(decodeBlock(cid, bytes))
    } catch (error) {
      logger.error('a stored block is corrupt and will be fetched again', key, errorText(error))
      if (cid !== undefined && !known.wanted.has(multihashKey(cid))) missing.set(multihashKey(cid), cid)
    }
  }
  for (const [id, cid] of await newlyMissing(known, blocks, new Set())) missing.set(id, cid)
  return missing
}
