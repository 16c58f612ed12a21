import { expect, it } from 'vitest'
import { silentLogger } from '../../../src/component.ts'
import { BulkReceiver } from '../../../src/replica/bulk/receiver.ts'
import { MemoryStore } from '../../../src/store/memory.ts'
import { chain } from '../../crdt/random-dag.ts'
import { PinReplica } from '../pin-replica.ts'

it('does not blame the sender for missing ancestors of a head that another peer announced', async () => {
  const replica = new PinReplica({ store: new MemoryStore(), logger: silentLogger.forComponent('crdt') })
  await replica.open()
  const [senderBlocks, otherBlocks] = [chain(3, 0), chain(3, 10)]
  const incoming = new BulkReceiver(replica, 100)
  await incoming.take({ kind: 'plan', blocks: senderBlocks.length })
  // Start merging a head from another peer first, so that the sender's head has to wait for the replica's lock.
  const merging = replica.merge(otherBlocks.slice(-1))
  await incoming.take({ kind: 'heads', blocks: senderBlocks.slice(-1).map(({ bytes }) => bytes) })
  await merging
  await incoming.take({ kind: 'blocks', blocks: senderBlocks.map(({ bytes }) => bytes) })
  expect(await incoming.end()).toBe(3)
  expect([...replica.wanted.keys()]).toEqual([otherBlocks[1]?.id])
})
