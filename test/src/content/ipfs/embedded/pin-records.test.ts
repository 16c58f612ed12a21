import { expect, it } from 'vitest'
import { MemoryStore } from '../../../../../src/base/store/memory.ts'
import { PinRecords } from '../../../../../src/content/ipfs/embedded/pins/pin-records.ts'
import { decodePinValue } from '../../../../../src/content/ipfs/embedded/pins/pin-value.ts'
import { collect, testCid } from '../../../../contract/values.ts'

it('treats a pin with a damaged record as recursive, and still lists the other pins', async () => {
  const store = new MemoryStore()
  const records = new PinRecords(store)
  for (const [number, depth] of [[1, 0], [2, 3], [3, -1]] as const) await records.put(testCid(number), depth)
  await store.batch([
    { type: 'put', key: `pin/${testCid(2)}`, value: Uint8Array.of(255, 0) },
    { type: 'put', key: 'pin/no cid', value: Uint8Array.of(45, 49) }
  ])
  expect((await collect(records.all())).map(({ cid, maxDepth }) => [cid.toString(), maxDepth])).toEqual(
    [[1, 0], [2, -1], [3, -1]].map(([number = 0, depth]) => [testCid(number).toString(), depth])
  )
  expect((await records.get(testCid(2))).maxDepth).toBe(-1)
  expect([await records.delete(testCid(2)), (await records.get(testCid(2))).maxDepth]).toEqual([true, undefined])
})

/** Returns the records of a store in which one bit of the key or the value of a record was flipped. */
async function afterFlip (bit: number): Promise<PinRecords | undefined> {
  const store = new MemoryStore()
  await new PinRecords(store).put(testCid(1), 2)
  const [[key, value] = ['', new Uint8Array()]] = (await collect(store.entries({}))).flat()
  const bytes = Uint8Array.of(...new TextEncoder().encode(key.slice(4)), ...value)
  if (bit >= 8 * bytes.length) return undefined
  bytes[bit >> 3] = (bytes[bit >> 3] ?? 0) ^ (1 << bit % 8)
  const flipped = `pin/${new TextDecoder().decode(bytes.subarray(0, key.length - 4))}`
  await store.batch([{ type: 'del', key }, { type: 'put', key: flipped, value: bytes.subarray(key.length - 4) }])
  return new PinRecords(store)
}

it('keeps the pin, and makes no other, whichever bit of its record is flipped', async () => {
  const outcomes = new Set<string>()
  for (let bit = 0, records; (records = await afterFlip(bit)) !== undefined; bit++) {
    if (bit % 2 === 0) await records.load()
    const all = await collect(records.all())
    const { maxDepth, isDamaged = false } = await records.get(testCid(1))
    expect([[...new Set(all.map(({ cid }) => String(cid)))], records.mayHave(testCid(1))]).toEqual([[
      String(testCid(1))
    ], true])
    outcomes.add(`${maxDepth} ${isDamaged}`)
  }
  expect([...outcomes]).toEqual(['2 false', '-1 true'])
})

it('adds checksums to the records of an earlier release', async () => {
  const [store, key] = [new MemoryStore(), `pin/${testCid(1)}`]
  await store.batch([{ type: 'put', key, value: new TextEncoder().encode('0') }])
  expect(await new PinRecords(store).load()).toBe(1)
  expect(decodePinValue(key, await store.get(key) ?? new Uint8Array())).toEqual({ state: 'intact', maxDepth: 0 })
})
