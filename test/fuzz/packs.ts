/** Fuzzes the scanner of packs and the values of their index. They skip bad input, and never throw. */
import assert from 'node:assert/strict'
import * as values from '../../node/ipfs/packs/index-values.ts'
import { packHeader, RecordScanner } from '../../node/ipfs/packs/records.ts'
import { aliasesOf, packAsBlock, recordOf, testBlock } from '../node/ipfs/packs/simulator/blocks.ts'
import { SimFileSystem } from '../node/ipfs/packs/simulator/sim-file-system.ts'
import { type Decoder, readAll } from './decoder.ts'

const entry = { pack: '0123456789abcdef', offset: 26, length: 137, size: 100, isLeaf: true }
const pack = { indexed: 163, live: 100, used: 137, marked: 0 }

const indexValues = [
  ['entry', values.putEntry('at/key', entry), values.decodeEntry],
  ['entry-with-checksum', values.putEntry('at/key', { ...entry, checksum: new Uint8Array(16) }), values.decodeEntry],
  ['mark', values.putMark(entry), values.decodeMark],
  ['sums', values.putPack(entry.pack, pack), values.decodePack]
] as const

export const packDecoders: readonly Decoder[] = [
  {
    name: 'pack',
    errors: [],
    seeds: async () => {
      const blocks = [...aliasesOf(await testBlock('a', 8)), await testBlock('b', 8, 12), await packAsBlock('c')]
      return blocks.map((block) => Buffer.concat([packHeader, recordOf(block), recordOf(block)]))
    },
    decode: async (bytes) => {
      const fs = new SimFileSystem()
      const disk = fs.mount('pack')
      disk.restore(new Map([[disk.root, bytes]]))
      return await readAll(new RecordScanner(await fs.open().open(disk.root, 'read'), bytes.length).records())
    }
  },
  ...indexValues.map(([name, operation, decode]): Decoder => ({
    name: `pack-index-${name}`,
    errors: [],
    seeds: () => [operation.type === 'put' ? operation.value : assert.fail()],
    decode: (bytes) => decode(operation.key, bytes)
  }))
]
