/** Encodes block uploads to kubo. Blocks that arrive during one request are batched into the next. */
import * as dagPb from '@ipld/dag-pb'
import * as raw from 'multiformats/codecs/raw'
import { hasPbLinks } from '../../../model/blocks/block.ts'
import type { Block } from '../../../model/blocks/connector.ts'
import { hashOf } from '../../../model/blocks/hashes.ts'

/** Codec names for the `cid-codec` parameter. Other codecs are passed by number. */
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
 * Returns the `block/put` request path for this block's CID version, codec and hash function. A CIDv0 needs the legacy
 * `format=v0`. With `cid-codec=dag-pb`, kubo would store a CIDv1, and a pin that is waiting for the CIDv0 would not
 * notice the block. The hash function is passed by name, because kubo rejects numeric codes. If kubo does not support
 * the function, its error message includes that name.
 */
export const blockPutPath = ({ cid }: Block): string =>
  `block/put?allow-big-block=true&${
    cid.version === 0 ? 'format=v0' : `cid-codec=${codecNames[cid.code] ?? hex(cid.code)}`
  }&mhlen=${cid.multihash.size}&mhtype=${hashOf(cid.multihash.code)?.name ?? hex(cid.multihash.code)}&pin=false`

const utf8 = new TextEncoder()

/**
 * Returns the parts of a multipart body that holds the blocks. The boundary is random, so no block can be crafted to
 * contain it.
 */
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
 * Request path for CAR uploads. A CAR upload costs half as much as `block/put`, because kubo writes its blocks in
 * batches and not one at a time.
 */
export const importPath = 'dag/import?pin-roots=false'
const smallBlock = 16_384

/**
 * Returns true for a small block without links. Only such leaves are uploaded in a CAR, because kubo does not notify a
 * waiting pin of imported blocks. A leaf needs no notification: the pin continues when the parent block arrives, and
 * then finds the leaf already stored.
 */
export const isSmallLeaf = ({ cid, bytes }: Block): boolean =>
  bytes.length <= smallBlock && (cid.code === raw.code || cid.code === dagPb.code && !hasPbLinks({ cid, bytes }))
  && cid.multihash.code !== 0
