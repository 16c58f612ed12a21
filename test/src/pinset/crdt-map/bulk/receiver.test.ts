import { expect, it } from 'vitest'
import { silentLogger } from '../../../../../src/base/component.ts'
import { MemoryStore } from '../../../../../src/base/store/memory.ts'
import { BulkReceiver } from '../../../../../src/pinset/crdt-map/bulk/receiver.ts'
import { chain } from '../../crdt/random-dag.ts'
import { PinMap } from '../pin-map.ts'

it('does not blame the sender for missing ancestors of a head that another peer announced', async () => {
  const map = new PinMap({ store: new MemoryStore(), logger: silentLogger.forComponent('crdt') })
  await map.open()
  const [senderBlocks, otherBlocks] = [chain(3, 0), chain(3, 10)]
  const incoming = new BulkReceiver(map, 100)
  await incoming.take({ kind: 'plan', blocks: senderBlocks.length })
  // Start merging a head from another peer first, so that the sender's head has to wait for the map's lock.
  const merging = map.merge(otherBlocks.slice(-1))
  await incoming.take({ kind: 'heads', blocks: senderBlocks.slice(-1).map(({ bytes }) => bytes) })
  await merging
  await incoming.take({ kind: 'blocks', blocks: senderBlocks.map(({ bytes }) => bytes) })
  expect(await incoming.end()).toBe(3)
  expect([...map.wanted.keys()]).toEqual([otherBlocks[1]?.id])
})
