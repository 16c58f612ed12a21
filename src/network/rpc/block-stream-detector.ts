/**
 * Recognizes the RPC calls that send blocks, so that bandwidth limits can apply to them. It inspects the raw bytes
 * instead of waiting for the RPC server to decode the call's header, because a small block arrives in the same chunk as
 * the header.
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
