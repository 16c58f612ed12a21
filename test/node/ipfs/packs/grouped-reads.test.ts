import { randomBytes } from 'node:crypto'
import { expect, it, vi } from 'vitest'
import { GroupedReads } from '../../../../node/ipfs/packs/grouped-reads.ts'

const content = new Uint8Array(randomBytes(200_000))
const size = 100
const blockAt = (start: number) => ({ status: 'fulfilled', value: content.slice(start, start + size) })

async function readAll (starts: readonly number[], badByte = -1) {
  const calls: Array<readonly [start: number, length: number]> = []
  const read = async (buffer: Uint8Array, start: number): Promise<number> => {
    calls.push([start, buffer.length])
    if (badByte >= start && badByte < start + buffer.length) throw new Error('EIO')
    buffer.set(content.subarray(start, start + buffer.length))
    return buffer.length
  }
  const reads = new GroupedReads({ read, write: vi.fn(), sync: vi.fn(), close: vi.fn() })
  return { calls, results: await Promise.allSettled(starts.map((start) => reads.read(start, size))) }
}

it('joins the reads of neighbors in any order, and reads no extra bytes for a distant block', async () => {
  const starts = [500, 100_000, 100, 300, 300]
  expect(await readAll(starts)).toEqual({ calls: [[100, 500], [100_000, size]], results: starts.map(blockAt) })
})

it('fails only the block that has an unreadable byte', async () => {
  const { results } = await readAll([100, 300, 500], 350)
  expect(results).toEqual([blockAt(100), { status: 'rejected', reason: new Error('EIO') }, blockAt(500)])
})
