/** Resolves paths through blocks other than DAG-PB, such as dag-cbor and dag-json. */
import { walkPath } from 'ipfs-unixfs-exporter'
import type { CID } from 'multiformats/cid'
import type { AbortOptions } from '../../component.ts'

const absent = new Set(['NotFoundError', 'BadPathError', 'NoResolverError'])

/**
 * Follows `segments` inside the block until they reach a link. Returns the link's target and the remaining segments, or
 * undefined if the path reaches no link.
 */
export async function followIpldLink (
  cid: CID,
  segments: readonly string[],
  blockGet: (cid: CID, options: AbortOptions) => Promise<Uint8Array>,
  { signal }: AbortOptions
): Promise<{ readonly cid: CID, readonly remainder: readonly string[] } | undefined> {
  const blocks = {
    get: async function* (each: CID): AsyncGenerator<Uint8Array> {
      yield await blockGet(each, { signal })
    }
  }
  try {
    // Skip the first entry of the walk, which is the starting block itself.
    for await (const entry of walkPath(`${cid}/${segments.join('/')}`, blocks)) if (entry.roots.length > 1) return entry
  } catch (error) {
    if (!(error instanceof Error && absent.has(error.name))) throw error
  }
  return undefined
}
