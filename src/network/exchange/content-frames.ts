/** Frames of `/pinswarm/content/1.0.0`, the content exchange between pinswarm peers. See docs/contributors/protocol.md. */
import type { CID } from 'multiformats/cid'
import { cidOfBytes } from '../../base/encoding/cid-bytes.ts'
import { decoding } from '../../base/encoding/decoding.ts'
import { frame, frameParts } from '../../base/encoding/frames.ts'
import { DecodeError } from '../../base/errors.ts'
import { maxBlockSize } from '../../model/blocks/block.ts'
import { hashOf, hasLength } from '../../model/blocks/hashes.ts'

export const contentProtocol = '/pinswarm/content/1.0.0'

/** `block` requests the block. `have` only asks whether the peer has it. */
export type Want = 'block' | 'have'
export interface ContentRequest {
  readonly want: Want
  readonly cids: readonly CID[]
}
/** The response for one CID. `bytes` is undefined in a positive response to a `have` request. */
export type ContentResponse = { readonly here: false } | {
  readonly here: true,
  readonly bytes?: Uint8Array | undefined
}

const wants: readonly Want[] = ['block', 'have']
/** Maximum number of CIDs in one request. */
export const maxCids = 128
const maxCidLength = 255
export const maxRequestLength = 1 + maxCids * (1 + maxCidLength)
export const maxResponseLength = 1 + maxBlockSize

/** Encodes a request. Each CID must fit in 255 bytes, which `isRequestable` checks. */
export const encodeRequest = ({ want, cids }: ContentRequest): Uint8Array =>
  frame([Uint8Array.of(wants.indexOf(want)), ...cids.flatMap(({ bytes }) => [Uint8Array.of(bytes.length), bytes])])

/** Returns true if the CID fits in a request and its block can be verified. */
export function isRequestable ({ bytes, multihash: { code, digest } }: CID): boolean {
  const hash = hashOf(code)
  return bytes.length <= maxCidLength && (code === 0 || (hash !== undefined && hasLength(hash, digest.length)))
}

export function decodeRequest (body: Uint8Array): ContentRequest {
  const want = wants[body[0] ?? -1]
  if (want === undefined) throw new DecodeError('content request: unknown kind')
  const cids: CID[] = []
  for (let offset = 1; offset < body.length;) {
    const length = body[offset] ?? 0
    const bytes = body.subarray(offset + 1, offset + 1 + length)
    if (bytes.length !== length || cids.length === maxCids) throw new DecodeError('content request: invalid length')
    cids.push(decodeCid(bytes))
    offset += 1 + length
  }
  return { want, cids }
}

function decodeCid (bytes: Uint8Array): CID {
  return decoding('content request: invalid CID', () => cidOfBytes(bytes))
}

const absent = Uint8Array.of(0)
const present = Uint8Array.of(1)
const blockFollows = Uint8Array.of(2)

/** Returns the parts of a response's frame, without copying the block. */
export const responseParts = (response: ContentResponse): readonly Uint8Array[] =>
  frameParts(response.here ? response.bytes === undefined ? [present] : [blockFollows, response.bytes] : [absent])

export function decodeResponse (body: Uint8Array): ContentResponse {
  if (body[0] === blockFollows[0]) return { here: true, bytes: body.subarray(1) }
  if (body.length !== 1 || (body[0] !== present[0] && body[0] !== absent[0])) {
    throw new DecodeError('content response: unknown kind')
  }
  return { here: body[0] === present[0] }
}
