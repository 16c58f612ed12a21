/**
 * Counts how many store calls, store operations and decodes each pinset change needs. An increase would slow down every
 * pin, and no other test would detect it.
 */
import { expect, it } from 'vitest'
import { silentLogger } from '../../../../src/base/component.ts'
import { MemoryStore } from '../../../../src/base/store/memory.ts'
import type { Store } from '../../../../src/base/store/store.ts'
import { cidKey } from '../../../../src/model/pin/keys.ts'
import { asStored } from '../../../../src/model/pin/pin-json.ts'
import { encodePin } from '../../../../src/model/pin/pin-proto.ts'
import type { Pin } from '../../../../src/model/pin/pin.ts'
import type { DeltaBlock } from '../../../../src/pinset/crdt/block.ts'
import { pinView } from '../../../../src/pinset/reader/pin-view.ts'
import type { View } from '../../../../src/pinset/records/view.ts'
import { testPin } from '../../../contract/consensus.ts'
import { Model } from '../crdt/model.ts'
import { keyOf, valueOf } from '../crdt/random-dag.ts'
import { PinMap } from './pin-map.ts'

const calls: string[] = []
let decoded = 0

/** Returns a store that records each call with its number of keys or operations. */
function recordingStore (): Store {
  const store: Store = new MemoryStore()
  return new Proxy(store, {
    get: (_, name: keyof Store) => {
      const member: unknown = store[name]
      if (typeof member !== 'function') return member
      return (...values: readonly unknown[]): unknown => {
        calls.push([name, ...Array.isArray(values[0]) ? [values[0].length] : []].join(' '))
        return Reflect.apply(member, store, values)
      }
    }
  })
}

async function openMap (): Promise<PinMap> {
  const view: View<Pin> = {
    ...pinView,
    read: (key, value) => {
      decoded++
      return pinView.read(key, value)
    }
  }
  const map = new PinMap({ store: recordingStore(), logger: silentLogger.forComponent('crdt') }, { view })
  await map.open()
  calls.length = 0
  decoded = 0
  return map
}

it('writes a new pin with one single-key read and one batch, without decoding it', async () => {
  const map = await openMap()
  const pin = testPin(1, { name: 'new' })
  await map.commit(() => [{ key: cidKey(pin.cid), value: encodePin(pin), item: asStored(pin) }])
  // The batch writes five entries: the block, its entry in the sorted block index, the pin record, the map's state,
  // and the entry in the pin name index.
  expect(calls).toEqual(['getMany 1', 'batch 5'])
  expect(decoded).toBe(0)
})

it('merges bulk-synced blocks in one batch without reading the store', async () => {
  const author = new Model()
  const blocks = Array.from(
    { length: 2003 },
    (_, index) => author.commit([[keyOf(index), valueOf(index, '')]]) as DeltaBlock
  )
  const map = await openMap()
  await map.expectMany(blocks.length)
  calls.length = 0
  for (const block of blocks) map.prepare(block)
  await map.merge(blocks)
  expect(calls).toEqual(['batch 4010'])
  expect(decoded).toBe(blocks.length)
})
