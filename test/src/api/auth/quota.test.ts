/**
 * Tests that pin quotas are enforced in both commit modes: when each pin is committed immediately, and when pins are
 * queued and committed in batches.
 */
import * as fc from 'fast-check'
import { expect, it } from 'vitest'
import { scopedCluster } from '../../../../src/api/auth/scoped-cluster.ts'
import type { Cluster } from '../../../../src/cluster/cluster.ts'
import type { AddEntry, AddOptions } from '../../../../src/content/adder/adder.ts'
import { defaultPinOptions } from '../../../../src/model/pin/pin.ts'
import { each } from '../../../contract/ipfs-connector.ts'
import { collect, settle, testCid } from '../../../contract/values.ts'
import { TestCluster } from '../../cluster/test-cluster.ts'
import { file } from '../../content/adder/fake-cluster.ts'

const quotaError = 'forbidden: quota exceeded: ana is limited to 2 pins'
const isExpected = (error: unknown): boolean =>
  error instanceof Error && (error.message === quotaError || error.message === 'pin is not part of the pinset')

it('enforces the quota for a burst of queued pins', async () => {
  const cluster = new TestCluster()
  const { peer } = cluster.create({ crdt: { batching: { maxBatchSize: 100, maxBatchAge: 5_000 } } })
  await cluster.start()
  const ana = scopedCluster(peer, { owner: 'ana', scopes: ['pin'], maxPins: 2 })
  const results = []
  for (let number = 1; number <= 5; number++) {
    results.push(await ana.pin(testCid(number)).then(() => 'queued', (error: unknown) => (error as Error).message))
  }
  expect(results).toEqual(['queued', 'queued', quotaError, quotaError, quotaError])
  expect(peer.pinCount()).toBe(0)
  await cluster.until(() => {
    expect(peer.pinCount()).toBe(2)
  })
})

/** Uploads one small top-level file per name. Passes an `onAdded` callback, as the `POST /add` handler does. */
const upload = async (
  cluster: Pick<Cluster, 'add'>,
  names: readonly string[],
  options: Partial<AddOptions> = {}
): Promise<unknown> =>
  await collect(
    cluster.add(each(names.map((name) => file(name, `this is ${name}`))), {
      pin: defaultPinOptions,
      onAdded: () => undefined,
      ...options
    })
  )

it('creates no pins if the pins of an upload together exceed the quota', async () => {
  const cluster = new TestCluster()
  const { peer } = cluster.create()
  await cluster.start()
  const ana = scopedCluster(peer, { owner: 'ana', scopes: ['pin'], maxPins: 2 })
  await expect(upload(ana, ['a', 'b', 'c'])).rejects.toThrow(quotaError)
  expect(peer.pinCount()).toBe(0)
  // A sharded add creates three pins: a shard, the cluster DAG and the root.
  await expect(upload(ana, ['a'], { shard: true })).rejects.toThrow(quotaError)
  expect(peer.pinCount()).toBe(0)
  await upload(ana, ['a', 'b'])
  expect(peer.pinCount()).toBe(2)
  await expect(upload(ana, ['c'])).rejects.toThrow(quotaError)
  await peer.unpin((await collect(peer.pins()))[0]?.cid ?? testCid(0))
  await upload(ana, ['c'])
  expect(peer.pinCount()).toBe(2)
})

it('counts uploads against the quota while their pins are still queued', async () => {
  const cluster = new TestCluster()
  const { peer } = cluster.create({ crdt: { batching: { maxBatchSize: 100, maxBatchAge: 5_000 } } })
  await cluster.start()
  const ana = scopedCluster(peer, { owner: 'ana', scopes: ['pin'], maxPins: 2 })
  for (const name of ['a', 'b']) await upload(ana, [name])
  await expect(upload(ana, ['c'])).rejects.toThrow(quotaError)
  expect(peer.pinCount()).toBe(0)
  await cluster.until(() => {
    expect(peer.pinCount()).toBe(2)
  })
})

it('counts running uploads against the quota before their CIDs are known', async () => {
  const cluster = new TestCluster()
  const { peer } = cluster.create()
  await cluster.start()
  const ana = scopedCluster(peer, { owner: 'ana', scopes: ['pin'], maxPins: 2 })
  await ana.pin(testCid(1))
  const [started, resumed] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()]
  async function* entries (): AsyncGenerator<AddEntry> {
    started.resolve()
    await resumed.promise
    yield file('slow', 'this is slow')
  }
  const slow = collect(ana.add(entries(), { pin: defaultPinOptions }))
  await started.promise
  await expect(ana.pin(testCid(2)).finally(resumed.resolve)).rejects.toThrow(quotaError)
  await slow
  expect(peer.pinCount()).toBe(2)
})

it("updating from another owner's pin creates a pin that the caller owns and that counts against their quota", async () => {
  const cluster = new TestCluster()
  const { peer } = cluster.create()
  await cluster.start()
  const theirs = await peer.pin(testCid(9), {
    name: 'theirs',
    metadata: { owner: 'bob', a: 'b' },
    replicationFactorMin: 1,
    replicationFactorMax: 1
  })
  const ana = scopedCluster(peer, { owner: 'ana', scopes: ['read', 'pin'], maxPins: 2 })
  const copy = await ana.pin(testCid(1), { pinUpdate: theirs.cid })
  expect(copy).toMatchObject({
    name: 'theirs',
    metadata: { owner: 'ana', a: 'b' },
    replicationFactorMin: 1,
    replicationFactorMax: 1,
    allocations: theirs.allocations
  })
  // A pin update based on one of the caller's own pins works as usual.
  expect(await ana.pin(testCid(2), { pinUpdate: copy.cid, name: 'mine' })).toMatchObject({
    name: 'mine',
    metadata: { owner: 'ana', a: 'b' },
    pinUpdate: copy.cid
  })
  await expect(ana.pin(testCid(3), { pinUpdate: theirs.cid })).rejects.toThrow(quotaError)
  await expect(ana.pin(testCid(3), { pinUpdate: testCid(4) })).rejects.toThrow('pin is not part of the pinset')
  expect((await peer.pinGet(theirs.cid)).metadata).toEqual({ owner: 'bob', a: 'b' })
})

const step = fc.oneof(
  fc.record({ kind: fc.constant('pin' as const), number: fc.integer({ min: 1, max: 4 }), together: fc.boolean() }),
  fc.record({ kind: fc.constant('unpin' as const), number: fc.integer({ min: 1, max: 4 }), together: fc.boolean() }),
  fc.record({ kind: fc.constant('wait' as const), ms: fc.constantFrom(10, 1000) })
)

it('never exceeds the quota or leaks a reservation in any sequence of pins and unpins', async () => {
  await fc.assert(
    fc.property(
      fc.array(step, { maxLength: 16 }),
      fc.constantFrom(undefined, 1, 2, 5),
      async (steps, maxBatchSize) => {
        const cluster = new TestCluster()
        const { peer } = cluster.create({ crdt: { batching: { maxBatchSize, maxBatchAge: 500 } } })
        try {
          await cluster.start()
          const ana = scopedCluster(peer, { owner: 'ana', scopes: ['pin', 'unpin'], maxPins: 2 })
          const pinned = new Set<string>()
          let most = 0
          peer.addEventListener('pin:added', ({ detail }) => {
            most = Math.max(most, pinned.add(detail.cid.toString()).size)
          })
          peer.addEventListener('pin:removed', ({ detail }) => {
            pinned.delete(detail.toString())
          })
          const running: Array<Promise<unknown>> = []
          for (const each of steps) {
            if (each.kind === 'wait') {
              await cluster.clock.advance(each.ms)
              await settle()
              continue
            }
            const work = (each.kind === 'pin' ? ana.pin(testCid(each.number)) : ana.unpin(testCid(each.number))).catch(
              (error: unknown) => {
                if (!isExpected(error)) {
                  throw error
                }
              }
            )
            running.push(work)
            if (!each.together) await work
          }
          await Promise.all(running)
          // Queued changes are committed after maxBatchAge at the latest.
          for (let round = 0; round < 4; round++) {
            await cluster.clock.advance(1000)
            await settle()
          }
          expect(most).toBeLessThanOrEqual(2)
          for (const { cid } of await collect(peer.pins())) await peer.unpin(cid)
          await cluster.until(() => {
            expect(peer.pinCount()).toBe(0)
          })
          await settle()
          for (const number of [5, 6]) await ana.pin(testCid(number))
          await expect(ana.pin(testCid(7))).rejects.toThrow(quotaError)
        } finally {
          await cluster.stop()
        }
      }
    ),
    { numRuns: 60 }
  )
})
