/** Reads blocks from kubo. Kubo does not hash on read by default, so every block is hashed here. */
import type { CID } from 'multiformats/cid'
import { kuboSays } from '../../../base/foreign-errors.ts'
import { inlineBlock, matchesCid, maxBlockSize } from '../../../model/blocks/block.ts'
import { CorruptBlockError, IpfsError } from './errors.ts'
import type { KuboCall, KuboHttp } from './http.ts'

const statPath = (cid: CID): string => `block/stat?arg=${cid}&offline=true`

/** Returns the block, or undefined if kubo does not find it. Throws CorruptBlockError. */
export async function readBlock (
  http: KuboHttp,
  cid: CID,
  source: 'local' | 'network',
  call: KuboCall
): Promise<Uint8Array | undefined> {
  const path = `block/get?arg=${cid}${source === 'local' ? '&offline=true' : ''}`
  try {
    const bytes = inlineBlock(cid) ?? await http.all(path, call, 2 * maxBlockSize)
    if (!await matchesCid(cid, bytes)) throw new CorruptBlockError(cid)
    return bytes
  } catch (error) {
    if (!(error instanceof IpfsError)) throw error
    if (kuboSays('notFound', error.reason)) return undefined
    throw kuboSays('hashMismatch', error.reason) ? new CorruptBlockError(cid, { cause: error }) : error
  }
}

/** Returns true only if kubo confirms that it has the block, whether intact or not. */
export async function hasBlock (http: KuboHttp, cid: CID, call: KuboCall): Promise<boolean> {
  const [result] = await http.batch([statPath(cid)], call)
  return result !== undefined && result.refused === undefined
}

/** Returns the given CIDs, except those whose block kubo reports as missing. */
export async function storedBlocks (http: KuboHttp, cids: readonly CID[], call: KuboCall): Promise<readonly CID[]> {
  const results = await http.batch(cids.map(statPath), call)
  return cids.filter((_, index) => !kuboSays('notFound', results[index]?.refused ?? ''))
}
