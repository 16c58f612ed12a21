/**
 * Checks whether kubo stores a complete DAG. kubo reads the blocks itself and fetches none, which is ten times faster
 * than reading them one by one over HTTP.
 */
import type { CID } from 'multiformats/cid'
import { IpfsError } from './errors.ts'
import type { KuboCall, KuboHttp } from './http.ts'
import { decodeDagStat } from './responses.ts'

/**
 * Returns true only if kubo confirms that the DAG is complete. `onBytes` receives the bytes read since its last call.
 */
export async function hasWholeDag (
  http: KuboHttp,
  cid: CID,
  call: KuboCall,
  onBytes: (bytes: number) => void
): Promise<boolean> {
  let read = 0
  let isWhole = false
  try {
    for await (const lines of http.valueChunks(`dag/stat?arg=${cid}&offline=true&progress=true`, call)) {
      const { bytes, isLast } = decodeDagStat(lines.at(-1))
      onBytes(bytes - read)
      read = bytes
      isWhole = isLast
    }
    return isWhole
  } catch (error) {
    // A kubo error usually means that a block is missing. The caller can find that block with a block-by-block check.
    if (error instanceof IpfsError) return false
    throw error
  }
}
