/** How blocks go to kubo: those that came while the last request ran go together in the next. */
import * as dagPb from '@ipld/dag-pb'
import * as raw from 'multiformats/codecs/raw'
import { hasPbLinks } from '../block.ts'
import { hashOf } from '../hashes.ts'
import type { Block } from '../ipfs.ts'

/** Names as `cid-codec` takes them; other codecs that kubo knows go by number. */
const codecNames: Readonly<Record<number, string>> = {
  0x51: 'cbor',
  0x55: 'raw',
  0x70: 'dag-pb',
  0x71: 'dag-cbor',
  0x72: 'libp2p-key',
  0x78: 'git-raw',
  0x85: 'dag-jose',
  0x129: 'dag-json',
  0x200: 'json'
}
const hex = (code: number): string => `0x${code.toString(16)}`

/**
 * The request path that stores blocks of this kind. `cid-codec=dag-pb` would store a CIDv1, and a pin that waits for
 * the `Qm…` of the same block would not notice. So version 0 is asked for by its older name. Hash functions go by name,
 * because kubo refuses numbers. Where it lacks the function, its error then names it.
 */
export const blockPutPath = ({ cid }: Block): string =>
  `block/put?allow-big-block=true&${
    cid.version === 0 ? 'format=v0' : `cid-codec=${codecNames[cid.code] ?? hex(cid.code)}`
  }&mhlen=${cid.multihash.size}&mhtype=${hashOf(cid.multihash.code)?.name ?? hex(cid.multihash.code)}&pin=false`

const utf8 = new TextEncoder()

/** One multipart body with all these blocks, in parts. The boundary is random: no block can be made to contain it. */
export function multipartOf (
  blocks: ReadonlyArray<Pick<Block, 'bytes'>>
): { readonly body: readonly Uint8Array[], readonly contentType: string } {
  const boundary = `pinswarm-${
    Array.from(crypto.getRandomValues(new Uint8Array(16)), (byte) => byte.toString(16).padStart(2, '0')).join('')
  }`
  const head = utf8.encode(
    `--${boundary}\r\nContent-Disposition: form-data; name="file"; filename="block"\r\nContent-Type: application/octet-stream\r\n\r\n`
  )
  const end = utf8.encode('\r\n')
  return {
    body: [...blocks.flatMap(({ bytes }) => [head, bytes, end]), utf8.encode(`--${boundary}--\r\n`)],
    contentType: `multipart/form-data; boundary=${boundary}`
  }
}

/**
 * Kubo writes each block of a `block/put` before it reads the next; those of a CAR it writes together, at half of the
 * cost.
 */
export const importPath = 'dag/import?pin-roots=false'
const smallBlock = 16_384

/**
 * Small, and without links. Only such blocks go in a CAR, because kubo does not tell those who wait for a block, such
 * as a pin, that it came in a CAR. They are told of the block that links to it, and then find it.
 */
export const isSmallLeaf = ({ cid, bytes }: Block): boolean =>
  bytes.length <= smallBlock && (cid.code === raw.code || cid.code === dagPb.code && !hasPbLinks({ cid, bytes }))
  && cid.multihash.code !== 0

/** `{"roots":[],"version":1}`, with its length. */
const carHeader = Uint8Array.of(17, 0xa2, 0x65, ...utf8.encode('roots'), 0x80, 0x67, ...utf8.encode('version'), 1)

/** A CAR of small blocks, without roots. */
export function carOf (blocks: readonly Block[]): Uint8Array {
  // A length of at most three bytes stands before each.
  const car = new Uint8Array(
    blocks.reduce((sum, { cid, bytes }) => sum + 3 + cid.bytes.length + bytes.length, carHeader.length)
  )
  car.set(carHeader)
  let at = carHeader.length
  for (const { cid, bytes } of blocks) {
    let length = cid.bytes.length + bytes.length
    for (; length > 127; length >>= 7) car[at++] = length & 127 | 128
    car[at++] = length
    car.set(cid.bytes, at)
    car.set(bytes, at += cid.bytes.length)
    at += bytes.length
  }
  return car.subarray(0, at)
}
