/**
 * Recognizes the RPC calls that send blocks, so that bandwidth limits apply to them. A limit must know this before the
 * server has decoded the header, because the header and a small block arrive in the same chunk.
 */
import type { Uint8ArrayList } from 'uint8arraylist'
import { callHeader } from './method-schemas.ts'

const headerLength = callHeader('IPFSConnector.BlockStream').length

/** Returns a function that takes the chunks of an RPC call in order, and tells whether the call sends blocks. */
export function blockStreamDetector (): (chunk: Uint8Array | Uint8ArrayList) => boolean {
  let header = ''
  return (chunk) => {
    const missing = Math.min(chunk.byteLength, headerLength - header.length)
    if (missing > 0) header += String.fromCharCode(...chunk.subarray(0, missing))
    return header.includes('BlockStream')
  }
}
