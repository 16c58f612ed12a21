/**
 * Whether a kubo has all of a DAG. Kubo reads every block itself, ten times faster than over HTTP block by block, and
 * fetches none.
 */
import type { CID } from 'multiformats/cid'
import type { KuboCall, KuboHttp } from './http.ts'
import { IpfsError } from './http.ts'
import { decodeDagStat } from './responses.ts'

/** False also where kubo does not say it clearly. `onBytes` hears how many were read since it was last called. */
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
    // Mostly a block that is not there: who looks at each learns which.
    if (error instanceof IpfsError) return false
    throw error
  }
}
