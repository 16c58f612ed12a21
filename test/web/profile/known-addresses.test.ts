/** Tests reading the peer addresses that a tab saved, including corrupt data. */
import * as fc from 'fast-check'
import { expect, it } from 'vitest'
import { MemoryStore } from '../../../src/base/store/memory.ts'
import { knownAddresses } from '../../../web/profile/known-addresses.ts'

const key = 'web/known-addresses'
const address = '/ip4/127.0.0.1/tcp/9098/ws/p2p/12D3KooWPjceQrSwdWXPyLLeABRXmuqt69Rg3sBYbU1Nft9HyQ6X'

async function read (value: Uint8Array): Promise<readonly string[]> {
  const store = new MemoryStore()
  await store.batch([{ type: 'put', key, value }])
  return (await knownAddresses(store)).map(String)
}

it('reads saved addresses, skips invalid ones and limits their number', async () => {
  expect(await knownAddresses(new MemoryStore())).toEqual([])
  expect(await read(new TextEncoder().encode(`${address}\n\nnonsense\n/ip4/999.1.1.1/tcp/1`))).toEqual([address])
  expect(await read(new TextEncoder().encode(Array.from({ length: 5_000 }, () => address).join('\n')))).toHaveLength(
    200
  )
})

it('never throws on corrupt data', async () => {
  await fc.assert(
    fc.property(
      fc.oneof(fc.uint8Array(), fc.string().map((text) => new TextEncoder().encode(`/ip4/${text}\n${address}`))),
      async (value) => {
        for (const text of await read(value)) expect(text).toMatch(/^\//)
      }
    )
  )
})
