/** Tests the availability record of complete in-memory peers: its count, its effect on uploads, and its storage. */
import { expect, it } from 'vitest'
import { headlineOf } from '../../../../src/api/overview/headline.ts'
import { silentLogger } from '../../../../src/base/component.ts'
import { MemoryStore } from '../../../../src/base/store/memory.ts'
import { resolveOptions } from '../../../../src/cluster/components.ts'
import { AvailabilityWatch } from '../../../../src/features/repair/availability-watch.ts'
import { availabilityKey } from '../../../../src/features/repair/reconciler/availability-record.ts'
import { pinWith } from '../../../../src/model/pin/pin.ts'
import { testCid } from '../../../contract/values.ts'
import { repinning, TestCluster } from '../../cluster/test-cluster.ts'
import { watched } from './watched.ts'

const minute = 60_000
const options = { ...repinning(2), replicationGracePeriod: 20 * minute, replicationAvailabilityWindow: 60 * minute }

/** Advances the clock until `work` has settled. */
async function complete<T> (cluster: TestCluster, work: Promise<T>): Promise<T> {
  let isSettled = false
  void Promise.allSettled([work]).then(() => isSettled = true)
  await cluster.until(() => expect(isSettled).toBe(true))
  return await work
}

/** Starts four servers, of which the last two have a file, and were cut off from the others for 3 minutes. */
async function afterNight () {
  const [cluster, store] = [new TestCluster(), new MemoryStore()]
  const hub = cluster.create({ ...options, store, components: { store } })
  for (let count = 0; count < 3; count++) cluster.create(options)
  await cluster.start()
  const sleepers = cluster.members.slice(2).map(({ id }) => id)
  const factors = { replicationFactorMin: 2, replicationFactorMax: 2 }
  await hub.peer.consensus.log.put({ ...pinWith(testCid(1), factors), allocations: sleepers })
  await cluster.clock.advance(2 * minute)
  const replication = await watched(hub)
  expect(replication.withoutSteadyHolder).toBe(0)
  cluster.network.partition([hub.id, cluster.at(1).id], sleepers)
  await cluster.clock.advance(3 * minute)
  cluster.network.heal()
  await cluster.network.connectAll()
  await cluster.clock.advance(3 * minute)
  return { cluster, hub, store, replication, sleepers: sleepers.map(String) }
}

it('counts the files without a steady holder, and gives each new file one', async () => {
  const { cluster, hub, replication, sleepers } = await afterNight()
  expect(replication.withoutSteadyHolder).toBe(1)
  const inventory = await complete(cluster, replication.inventory.summary())
  expect(inventory.without_steady_holder?.files).toBe(1)
  expect(headlineOf({ kind: 'loaded', inventory }).notes.at(-1)).toMatch(/^1 item has no steady holder: .*peers ls/)
  expect(inventory.peers.map(({ steadiness }) => steadiness)).toEqual(['unsteady', 'unsteady'])
  for (let number = 2; number < 22; number++) {
    const { allocations } = await complete(cluster, hub.peer.pin(testCid(number)))
    expect(allocations.filter((peer) => sleepers.includes(peer.toString()))).toHaveLength(1)
  }
})

it('the record survives a restart, and a damaged one is discarded', async () => {
  const { cluster, hub, store, sleepers: [sleeper = ''] } = await afterNight()
  await cluster.stop()
  const warnings: unknown[] = []
  const afterRestart = async (): Promise<string> => {
    const log = { ...silentLogger.forComponent(''), warn: (text: unknown) => void warnings.push(text) }
    const watch = new AvailabilityWatch({
      self: hub.id,
      options: resolveOptions({ ...options, peername: '' }),
      store,
      clock: cluster.clock,
      log
    })
    await watch.start({ repeat: () => {} }, () => [])
    return watch.availability.steadinessOf(sleeper)
  }
  expect([await afterRestart(), warnings.length]).toEqual(['unsteady', 0])
  const value = (await store.get(availabilityKey) ?? expect.unreachable()).map((byte, at) => at === 20 ? ~byte : byte)
  await store.batch([{ type: 'put', key: availabilityKey, value }])
  expect([await afterRestart(), warnings.length]).toEqual(['steady', 1])
})
