/** The content of the acceptance run: UnixFS files of three blocks, each large enough to be stored as its own file. */
import { CarWriter } from '@ipld/car'
import * as dagPb from '@ipld/dag-pb'
import { UnixFS } from 'ipfs-unixfs'
import { CID } from 'multiformats/cid'
import * as raw from 'multiformats/codecs/raw'
import { sha256 } from 'multiformats/hashes/sha2'
import { randomBytes } from 'node:crypto'
import { buffer } from 'node:stream/consumers'
import { smallBlock } from '../../../../node/ipfs/files/small-blocks.ts'

export interface Content {
  readonly cid: string
  /** The root, followed by the leaves. */
  readonly blocks: readonly CID[]
  readonly car: Uint8Array<ArrayBuffer>
}

const size = smallBlock + 1

const blockOf = async (codec: number, bytes: Uint8Array): Promise<{ cid: CID, bytes: Uint8Array }> => ({
  cid: CID.createV1(codec, await sha256.digest(bytes)),
  bytes
})

export async function randomContent (): Promise<Content> {
  const leaves = [await blockOf(raw.code, randomBytes(size)), await blockOf(raw.code, randomBytes(size))]
  const file = new UnixFS({ type: 'file', data: randomBytes(size), blockSizes: leaves.map(() => BigInt(size)) })
  const links = leaves.map(({ cid }) => ({ Hash: cid, Name: '', Tsize: size }))
  const root = await blockOf(dagPb.code, dagPb.encode({ Data: file.marshal(), Links: links }))
  const { writer, out } = CarWriter.create([root.cid])
  const car = buffer(out)
  for (const block of [root, ...leaves]) await writer.put(block)
  await writer.close()
  return { cid: root.cid.toString(), blocks: [root, ...leaves].map(({ cid }) => cid), car: new Uint8Array(await car) }
}
