import { CID } from 'multiformats/cid'
import * as raw from 'multiformats/codecs/raw'
import { expect, test } from 'vitest'
import { PinTotals } from '../../../../src/cluster/status/pin-totals.ts'
import { testCid } from '../../../contract/values.ts'

/**
 * Creates a PinTotals with an empty block store that the test can fill through `blocks`. `settled` waits for all
 * pending block reads.
 */
function setUp () {
  const blocks = new Map<string, Uint8Array>()
  const reads: string[] = []
  let running: Promise<void> = Promise.resolve()
  const totals = new PinTotals({
    connector: {
      blockGetLocal: async (cid) => {
        reads.push(cid.toString())
        return blocks.get(cid.toString())
      }
    },
    spawn: (_name, work) => {
      running = Promise.all([running, work({})]).then(() => {})
    }
  })
  return {
    blocks,
    reads,
    totals,
    settled: async () => {
      await running
    }
  }
}
const rawCid = (number: number): CID => CID.createV1(raw.code, testCid(number).multihash)

test('adds the total size to progress events once the root block is stored, and caches the size', async () => {
  const { blocks, reads, totals, settled } = setUp()
  const cid = rawCid(1)
  expect(totals.complete({ cid, blocks: 1, bytes: 10 })).toEqual({ cid, blocks: 1, bytes: 10 })
  await settled()
  blocks.set(cid.toString(), new Uint8Array(50))
  totals.complete({ cid, blocks: 2, bytes: 20 })
  await settled()
  for (let bytes = 30; bytes <= 50; bytes += 10) {
    expect(totals.complete({ cid, blocks: bytes / 10, bytes })).toEqual({
      cid,
      blocks: bytes / 10,
      bytes,
      totalBytes: 50
    })
  }
  expect(reads).toHaveLength(2)
  totals.forget(cid)
  expect(totals.complete({ cid, blocks: 6, bytes: 60 }).totalBytes).toBeUndefined()
})

test('reads no root block for progress events without a byte count, and evicts old sizes from its cache', async () => {
  const { reads, blocks, totals, settled } = setUp()
  totals.complete({ cid: rawCid(1), blocks: 1 })
  expect(reads).toEqual([])
  for (let number = 1; number <= 1500; number++) {
    blocks.set(rawCid(number).toString(), new Uint8Array(number))
    totals.complete({ cid: rawCid(number), blocks: 1, bytes: 1 })
  }
  await settled()
  expect(totals.complete({ cid: rawCid(1500), blocks: 1, bytes: 1 }).totalBytes).toBe(1500)
  expect(totals.complete({ cid: rawCid(1), blocks: 1, bytes: 1 }).totalBytes).toBeUndefined()
})
