/**
 * The frames of the `/pinswarm/sync/1.0.0` protocol, which transfers the missing part of the CRDT DAG in one stream.
 * The requester sends one frame that summarizes its blocks, grouped into ranges by priority (height in the DAG). For
 * each range, it gives the upper bound, the block count and the XOR of the block hashes. The sender either refuses, or
 * sends a block count, the blocks in ascending priority and an end frame.
 */
import { concat } from '../../../base/encoding/bytes.ts'
import { frame } from '../../../base/encoding/frames.ts'
import { DecodeError } from '../../../base/errors.ts'
import { maxBlockBytes } from '../../crdt/limits.ts'

export const syncProtocol = '/pinswarm/sync/1.0.0'

/** Summarizes the blocks in one range of priorities. The range starts after the previous range and ends at `upTo`. */
export interface RangeSummary {
  readonly upTo: number
  readonly blocks: number
  /** XOR of the block hashes. */
  readonly hash: Uint8Array
}

export type SyncResponse =
  /**
   * Announces how many blocks follow at most, not counting heads. The actual number can be slightly higher if the
   * sender receives new blocks during the sync.
   */
  | { readonly kind: 'plan', readonly blocks: number }
  /** The sender's head blocks. The requester may merge them before their ancestors arrive. */
  | { readonly kind: 'heads', readonly blocks: readonly Uint8Array[] }
  | { readonly kind: 'blocks', readonly blocks: readonly Uint8Array[] }
  | { readonly kind: 'end' }
  /** The sender refuses the request, because it is missing blocks itself or is serving too many peers. */
  | { readonly kind: 'refusal' }

const kinds = ['plan', 'heads', 'blocks', 'end', 'refusal'] as const
export const maxRanges = 256
export const hashLength = 32
const rangeLength = 8 + 4 + hashLength
export const maxSyncRequest = 1 + maxRanges * rangeLength
/** A frame is sent once its blocks total this many bytes. */
export const blocksPerFrame = 256 * 1024
/**
 * Maximum size of a response frame in bytes. A frame is sent once it reaches `blocksPerFrame` bytes, so it can exceed
 * that size by one block.
 */
export const maxSyncResponse = 1 + 4 + blocksPerFrame + maxBlockBytes
/** Maximum block count that a `plan` frame can encode. */
const maxPlan = 0xffff_ffff
const version = 1

export function encodeSyncRequest (ranges: readonly RangeSummary[]): Uint8Array {
  const body = new Uint8Array(1 + ranges.length * rangeLength)
  const view = new DataView(body.buffer)
  body[0] = version
  for (const [index, { upTo, blocks, hash }] of ranges.entries()) {
    const at = 1 + index * rangeLength
    view.setBigUint64(at, BigInt(upTo))
    view.setUint32(at + 8, blocks)
    body.set(hash, at + 12)
  }
  return frame([body])
}

/** Decodes a request. Throws DecodeError if it is malformed or its ranges are not ascending. */
export function decodeSyncRequest (body: Uint8Array): readonly RangeSummary[] {
  if (body[0] !== version || (body.length - 1) % rangeLength !== 0 || body.length > maxSyncRequest) {
    throw new DecodeError('sync request: invalid version or length')
  }
  const view = new DataView(body.buffer, body.byteOffset, body.length)
  const ranges: RangeSummary[] = []
  for (let at = 1; at < body.length; at += rangeLength) {
    const upTo = Number(view.getBigUint64(at))
    if (!Number.isSafeInteger(upTo) || upTo <= (ranges.at(-1)?.upTo ?? -1)) {
      throw new DecodeError('sync request: ranges out of order')
    }
    ranges.push({ upTo, blocks: view.getUint32(at + 8), hash: body.slice(at + 12, at + rangeLength) })
  }
  return ranges
}

export function encodeSyncResponse (response: SyncResponse): Uint8Array {
  const kind = Uint8Array.of(kinds.indexOf(response.kind))
  if (response.kind === 'plan') return frame([kind, uint32(Math.min(maxPlan, response.blocks))])
  if (response.kind === 'end' || response.kind === 'refusal') return frame([kind])
  return frame([kind, concat(response.blocks.flatMap((bytes) => [uint32(bytes.length), bytes]))])
}

/** Decodes a response frame, or throws DecodeError. The returned blocks are views into `body`. */
export function decodeSyncResponse (body: Uint8Array): SyncResponse {
  const kind = kinds[body[0] ?? -1]
  const view = new DataView(body.buffer, body.byteOffset, body.length)
  if (kind === 'heads' || kind === 'blocks') return { kind, blocks: decodeBlocks(body, view) }
  if (kind === 'plan' && body.length === 5) return { kind, blocks: view.getUint32(1) }
  if ((kind === 'end' || kind === 'refusal') && body.length === 1) return { kind }
  throw new DecodeError('sync response: unknown kind')
}

function decodeBlocks (body: Uint8Array, view: DataView): readonly Uint8Array[] {
  const blocks: Uint8Array[] = []
  for (let at = 1; at < body.length;) {
    const length = at + 4 <= body.length ? view.getUint32(at) : 0
    if (length === 0 || length > maxBlockBytes || at + 4 + length > body.length) {
      throw new DecodeError('sync response: invalid block length')
    }
    blocks.push(body.subarray(at + 4, at + 4 + length))
    at += 4 + length
  }
  if (blocks.length === 0) throw new DecodeError('sync response: no blocks')
  return blocks
}

function uint32 (value: number): Uint8Array {
  const bytes = new Uint8Array(4)
  new DataView(bytes.buffer).setUint32(0, value)
  return bytes
}
