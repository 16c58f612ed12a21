import * as fc from 'fast-check'
import { expect, it } from 'vitest'
import { encodeRecords, pageSize, recordLength } from '../../../../node/ipfs/packs/records.ts'
import { carBlock } from '../../../../src/content/ipfs/dag/car-writer.ts'
import { testCid } from '../../../contract/values.ts'

it('encodes any mix of small and large blocks as the sections of a CAR file', async () => {
  await fc.assert(
    fc.property(fc.array(fc.oneof(fc.nat(200), fc.constantFrom(0, pageSize), fc.nat(20_000))), (sizes) => {
      const blocks = sizes.map((size, at) => ({ cid: testCid(at), bytes: new Uint8Array(size).fill(at + 1) }))
      const sections = blocks.map(carBlock)
      expect(Buffer.concat(encodeRecords(blocks)).equals(Buffer.concat(sections))).toBe(true)
      expect(blocks.map(recordLength)).toEqual(sections.map(({ length }) => length))
    }),
    { seed: 1 }
  )
})
