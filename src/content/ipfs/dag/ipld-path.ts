/** Resolves paths through dag-cbor and dag-json blocks. */
import * as dagCbor from '@ipld/dag-cbor'
import * as dagJson from '@ipld/dag-json'
import { CID } from 'multiformats/cid'
import type { AbortOptions } from '../../../base/component.ts'

const cborCode = 0x51
const decoders = new Map<number, (bytes: Uint8Array) => unknown>([
  [dagCbor.code, dagCbor.decode],
  [cborCode, dagCbor.decode],
  [dagJson.code, dagJson.decode]
])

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
  let value = decoders.get(cid.code)?.(await blockGet(cid, { signal }))
  for (const [index, key] of segments.entries()) {
    if (typeof value !== 'object' || value === null || !Object.hasOwn(value, key)) break
    value = (value as Readonly<Record<string, unknown>>)[key]
    const link = CID.asCID(value)
    if (link !== null) return { cid: link, remainder: segments.slice(index + 1) }
  }
  return undefined
}
