import { expect, it, onTestFinished, vi } from 'vitest'
import { MemoryStore } from '../../../../src/base/store/memory.ts'
import type { ClusterPeer } from '../../../../src/cluster/peer.ts'
import { EraseRequests } from '../../../../src/features/customers/erase-requests.ts'
import { each } from '../../../contract/ipfs-connector.ts'
import { ManualClock } from '../../../contract/values.ts'
import { file } from '../../content/adder/fake-cluster.ts'
import { EditingCluster } from '../editing/editing-cluster.ts'

it('erases what customers had removed or replaced when they asked, together and at most daily', async () => {
  const cluster = await EditingCluster.of({})
  const { context, removedPins, names = expect.unreachable() } = cluster.at(0).peer as ClusterPeer
  // The timers of the requests run on a clock of their own, so that the cluster need not simulate days.
  const [timers, store, runs] = [new ManualClock(0), new MemoryStore(), [] as string[][]]
  const clock = { now: () => context.clock.now() + timers.now(), sleep: timers.sleep }
  function pinErase (cids: readonly unknown[]) {
    runs.push(cids.map(String).toSorted())
    return each([])
  }
  const create = () => new EraseRequests({ ...context, clock, store, editor: { removedPins, pinErase } })
  let requests = create()
  onTestFinished(async () => await requests.stop())
  const publish = async (name: string, text: string): Promise<string> =>
    (await cluster.run(names.publish(`users/${name}`, { kind: 'file', entries: each([file('', text)]) }))).version.cid
  const remove = async (name: string, version?: string) => await cluster.run(names.remove(`users/${name}`, { version }))
  async function wait (hours: number): Promise<void> {
    for (let hour = 0; hour < hours; hour++) {
      await timers.advance(3_600_000)
      await cluster.run(vi.waitFor(() => expect(timers.waiting).toBe(1), { interval: 1 }))
    }
  }
  const [gone, ofBen, replaced] = [
    await publish('ana/a', 'a'),
    await publish('ben/a', 'b'),
    await publish('ana/b', '1')
  ]
  await publish('ana/b', '2')
  await publish('eve/a', 'e')
  for (const name of ['ana/a', 'ben/a', 'eve/a']) await remove(name)
  for (const owner of ['ana', 'ben']) await cluster.run(requests.add(owner, {}))
  await wait(1)
  expect(runs).toEqual([[gone, ofBen].toSorted()])

  // The version that was current at the time of the request stays restorable.
  await requests.stop()
  await cluster.run((requests = create()).start())
  await cluster.run(context.clock.sleep(1000))
  await remove('ana/b')
  await wait(22)
  expect(runs).toHaveLength(1)
  await wait(50)
  // The first version is listed again, because this test only records the requests to erase.
  expect(runs.slice(1)).toEqual([[gone, replaced].toSorted()])
})
