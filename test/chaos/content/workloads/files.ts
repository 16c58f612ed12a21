/** The files of a seed. They start with the same chunks, so that pins share blocks, and sharded pins share shards. */
import type { CID } from 'multiformats/cid'
import type { AddEntry, AddOptions } from '../../../../src/content/adder/adder.ts'
import { blockKey } from '../../../../src/model/blocks/block.ts'
import { defaultPinOptions, type PinOptions } from '../../../../src/model/pin/pin.ts'
import { each } from '../../../contract/ipfs-connector.ts'
import { collect, testPeer } from '../../../contract/values.ts'
import { localAdder } from '../../../src/content/adder/local-adder.ts'

export const chunkSize = 256

export interface SimFile {
  readonly name: string
  /** A direct pin is one block. */
  readonly kind: 'recursive' | 'direct' | 'sharded'
  readonly bytes: Uint8Array
  readonly root: CID
  /** The keys of all of its blocks. */
  readonly blocks: readonly string[]
  /** The bytes of all of its blocks. */
  readonly size: number
}

/** Returns the arguments with which a peer adds this file. */
export function addArguments (
  { name, kind, bytes }: Pick<SimFile, 'name' | 'kind' | 'bytes'>,
  pin: Partial<PinOptions> = {},
  local = false
): [AsyncIterable<AddEntry>, AddOptions] {
  return [each<AddEntry>([{ kind: 'file', path: name, content: each([bytes]) }]), {
    pin: {
      ...defaultPinOptions,
      name,
      mode: kind === 'direct' ? 'direct' : 'recursive',
      shardSize: 2.5 * chunkSize,
      ...pin
    },
    chunker: `size-${chunkSize}`,
    cidVersion: 1,
    shard: kind === 'sharded',
    local
  }]
}

export async function createFile (number: number, kind: SimFile['kind']): Promise<SimFile> {
  const chunks = kind === 'direct' ? [`only ${number}`] : ['first', 'second', `third ${number}`, `fourth ${number}`]
  return await fileOf(`file ${number}`, kind, chunks)
}

/** Returns a file of `count` chunks that no other file has. */
export const uniqueFile = async (name: string, count: number): Promise<SimFile> =>
  await fileOf(name, 'recursive', Array.from({ length: count }, (_, index) => `${name} ${index}`))

async function fileOf (name: string, kind: SimFile['kind'], chunks: readonly string[]): Promise<SimFile> {
  const file = {
    name,
    kind,
    bytes: new TextEncoder().encode(chunks.map((text) => text.padEnd(chunkSize)).join(''))
  }
  const blocks: string[] = []
  let size = 0
  const adder = localAdder(testPeer(1), async (stream) => {
    for await (const { cid, bytes } of stream) {
      blocks.push(blockKey(cid))
      size += bytes.length
    }
  })
  const root = (await collect(adder.add(...addArguments({ ...file, kind: 'recursive' })))).at(-1)?.cid
  if (root === undefined) throw new Error(`${file.name} has no root`)
  return { ...file, root, blocks, size }
}
