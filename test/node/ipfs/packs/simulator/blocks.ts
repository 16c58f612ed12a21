/** The blocks of the simulations. No block's bytes occur in another one, so a search for them finds only its copies. */
import { CID } from 'multiformats/cid'
import { create } from 'multiformats/hashes/digest'
import assert from 'node:assert/strict'
import { packHeader } from '../../../../../node/ipfs/packs/records.ts'
import { carBlockHeader } from '../../../../../src/content/ipfs/dag/car-writer.ts'
import { hashFunctions } from '../../../../../src/model/blocks/hashes.ts'

export interface TestBlock {
  readonly name: string
  readonly cid: CID
  readonly bytes: Buffer
}

async function blockOf (name: string, bytes: Buffer, hashNumber = 0): Promise<TestBlock> {
  const hash = hashFunctions[hashNumber % hashFunctions.length] ?? assert.fail()
  const length = hash.maxLength ?? hash.length
  return { name, bytes, cid: CID.createV1(0x55, create(hash.code, await hash.digest(bytes, length))) }
}

export const testBlock = async (name: string, size = 100, hashNumber = 0): Promise<TestBlock> =>
  await blockOf(name, Buffer.from(`<${name}`.padEnd(size - 1, '.') + '>'), hashNumber)

export const testBlocks = async (prefix: string, count: number, size?: number): Promise<readonly TestBlock[]> =>
  await Promise.all(Array.from({ length: count }, async (_, number) => await testBlock(prefix + number, size)))

export const recordOf = ({ cid, bytes }: TestBlock): Buffer => Buffer.concat([carBlockHeader(cid, bytes.length), bytes])

/** Returns a block that is the start of a pack: one whole record, and one that is cut off. */
export async function packAsBlock (name: string): Promise<TestBlock> {
  const records = (await testBlocks(`in ${name} `, 2, 40)).map(recordOf)
  return await blockOf(name, Buffer.concat([packHeader, ...records]).subarray(0, -10))
}

/** Returns the same block under several codecs and CID versions. */
export function aliasesOf (block: TestBlock): readonly TestBlock[] {
  const { multihash } = block.cid
  const cids = [0x55, 0x0129].map((codec) => CID.createV1(codec, multihash))
  return [...cids, ...multihash.code === 0x12 ? [CID.decode(multihash.bytes)] : []].map((cid) => ({ ...block, cid }))
}
