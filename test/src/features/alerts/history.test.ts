/** Tests what a peer records in its history, on complete in-memory peers. */
import { expect, it, onTestFinished, vi } from 'vitest'
import { silentLogger } from '../../../../src/base/component.ts'
import { MemoryStore } from '../../../../src/base/store/memory.ts'
import { History, maxDays, maxPerSubject } from '../../../../src/features/alerts/history.ts'
import { Recorder } from '../../../../src/features/alerts/recorder.ts'
import { ManualClock, testCid, testPeers } from '../../../contract/values.ts'
import { MemoryCluster } from '../../api/memory-cluster.ts'
import { type MemberOptions, runningCluster, TestCluster } from '../../cluster/test-cluster.ts'

async function recording (cluster = new TestCluster(), options: MemberOptions = {}) {
  const { clock } = cluster
  const store = new MemoryStore()
  const recorder = new Recorder({ cluster: () => peer, store, clock, log: silentLogger.forComponent('') })
  const { peer } = cluster.create({ ...options, hooks: (hooks) => recorder.hooks(hooks) })
  await peer.start()
  await recorder.start()
  onTestFinished(async () => await recorder.stop())
  return { cluster, peer, recorder, store, texts: () => recorder.entries().map(({ text }) => text) }
}

it('records added, changed and removed pins by name, and a bulk import as one entry', async () => {
  const { cluster, peer, recorder, texts } = await recording()
  await peer.pin(testCid(0), { name: 'notes.txt' })
  expect(recorder.entries()).toMatchObject([{ kind: 'pins:added', cid: testCid(0).toString(), count: 1 }])
  await cluster.clock.advance(31_000)
  await peer.pin(testCid(0), { name: 'diary.txt' })
  await cluster.clock.advance(2_000)
  for (let index = 1; index <= 40; index++) {
    await peer.pin(testCid(index), { name: `${index}.jpg` })
    await cluster.clock.advance(1_000)
  }
  await peer.unpin(testCid(0))
  expect(texts()).toEqual([
    'Removed “diary.txt”',
    'Added “1.jpg”, “2.jpg”, “3.jpg” and 37 more',
    'Changed the options or holders of “diary.txt”',
    'Added “notes.txt”'
  ])
})

it.each([0, 3_000])('lists the last change of a file first, with %i ms between changes', async (gap) => {
  const { cluster, peer, texts } = await recording()
  const add = async (): Promise<unknown> => await peer.pin(testCid(0), { name: 'notes.txt' })
  const remove = async (): Promise<unknown> => await peer.unpin(testCid(0))
  const newestAfter = async (...changes: ReadonlyArray<() => Promise<unknown>>): Promise<string | undefined> => {
    for (const change of changes) await change().then(async () => await cluster.clock.advance(gap))
    return texts()[0]
  }
  expect(await newestAfter(add, remove, add)).toMatch(/^Added “notes.txt”/)
  expect(await newestAfter(remove)).toMatch(/^Removed “notes.txt”/)
  expect(await newestAfter(add)).toMatch(/^Added “notes.txt”/)
})

it.each<[string, MemberOptions]>([
  ['server', {}],
  ['tab', { lightPeer: { keepEverywhere: false } }]
])('does not date earlier changes to the moment when a %s joins or returns', async (_, options) => {
  const cluster = await runningCluster(1)
  const { peer: server, id } = cluster.at(0)
  for (const index of [0, 1]) await server.pin(testCid(index), { name: `old-${index}.txt` })
  await cluster.clock.advance(5_000)
  const { peer, texts } = await recording(cluster, options)
  const expectNewest = async (...expected: unknown[]): Promise<void> => {
    await cluster.until(() => expect(peer.pinCount()).toBe(server.pinCount()))
    await cluster.clock.advance(31_000)
    expect(texts().filter((text) => text.includes('.txt')).slice(0, expected.length)).toEqual(expected)
  }
  await cluster.network.connectAll()
  await expectNewest(expect.stringMatching(/^Caught up: “old-..txt”, “old-..txt” were added or changed earlier$/))
  await server.pin(testCid(2), { name: 'live.txt' })
  await expectNewest('Added “live.txt”')

  cluster.network.partition([id], [peer.peerId])
  await server.unpin(testCid(0))
  await server.unpin(testCid(1))
  await server.pin(testCid(3), { name: 'missed.txt' })
  await cluster.clock.advance(60_000)
  cluster.network.heal()
  await expectNewest(
    expect.stringMatching(/^Caught up: “old-..txt”, “old-..txt” were removed earlier$/),
    'Caught up: “missed.txt” was added or changed earlier'
  )
  await server.unpin(testCid(2))
  await expectNewest('Removed “live.txt”')
})

it('does not date an old upload to the end of a partition in which the peer kept some connections', async () => {
  const cluster = await runningCluster(2)
  const [near, far] = [cluster.at(0), cluster.at(1)]
  const { peer, texts } = await recording(cluster)
  await cluster.network.connectAll()
  await cluster.clock.advance(31_000)
  cluster.network.partition([near.id, peer.peerId], [far.id])
  await far.peer.pin(testCid(0), { name: 'missed.txt' })
  await cluster.clock.advance(660_000)
  cluster.network.heal()
  await far.peer.pin(testCid(1), { name: 'live.txt' })
  await cluster.until(() => expect(peer.pinCount()).toBe(2))
  expect(texts()).toEqual(
    expect.arrayContaining(['Caught up: “missed.txt” was added or changed earlier', 'Added “live.txt”'])
  )
})

it('records new and removed servers and the storage use, and keeps both across a restart', async () => {
  const { cluster, peer, recorder, store, texts } = await recording()
  const other = cluster.create()
  await cluster.start([other])
  await cluster.until(() => expect(texts()).toEqual(['Saw peer-2 in the cluster for the first time']))
  await other.peer.stop()
  await cluster.until(() => expect(peer.members?.()[1]?.state).toBe('silent'))
  await peer.peerRemove(other.id)
  await recorder.stop()

  const reopened = new History({ store, clock: cluster.clock })
  await reopened.load()
  expect(reopened.entries()).toMatchObject([{ id: 2, text: 'peer-2 is no longer in the cluster' }, { id: 1 }])
  expect(reopened.days()).toEqual([{ date: expect.any(String) as string, used: 0, capacity: 10 * 1024 ** 3, pins: 0 }])
  expect(reopened.add({ kind: 'settings:changed', text: '' }).id).toBe(3)
})

it('records the servers that join a large cluster in one entry', async () => {
  const cluster = new MemoryCluster()
  const log = silentLogger.forComponent('')
  const recorder = new Recorder({ cluster: () => cluster, store: new MemoryStore(), clock: new ManualClock(), log })
  await recorder.start()
  onTestFinished(async () => await recorder.stop())
  for (const [number, id] of testPeers(2000).entries()) {
    cluster.emitter.emit('member:changed', { id, name: `home-${number}`, kind: 'server', state: 'present' })
  }
  const texts = (): readonly string[] => recorder.entries().map(({ text }) => text)
  expect(texts().length).toBeLessThanOrEqual(60)
  expect(texts()[0]).toMatch(/^Saw (home-\d+,? ){3}and 1,9\d\d more in the cluster for the first time$/)
})

it('leaves reclaimable content out of the daily storage use', async () => {
  const { cluster, peer, recorder } = await recording()
  vi.spyOn(peer, 'storage').mockResolvedValue({ kind: 'helia', repoSize: 100n, storageMax: 100n, reclaimable: 70n })
  await cluster.clock.advance(3_600_000)
  expect(recorder.history.days().at(-1)).toMatchObject({ used: 30, capacity: 100 })
})

it('bounds each subject separately, skips damaged records, and saves again after a failed write', async () => {
  const [store, clock] = [new MemoryStore(), new ManualClock()]
  await store.batch([{ type: 'put', key: '/history/entry/0', value: new TextEncoder().encode('{"id":') }])
  const history = new History({ store, clock })
  await history.load()
  history.add({ kind: 'alert:raised', text: 'alpha is offline' })
  for (let index = 0; index < maxPerSubject + 5; index++) history.add({ kind: 'pins:added', text: String(index) })
  for (let day = 0; day < maxDays + 5; day++) {
    history.setDay({ date: new Date(day * 86_400_000).toISOString().slice(0, 10), used: day, capacity: 1, pins: 0 })
  }
  vi.spyOn(store, 'batch').mockRejectedValueOnce(new Error('disk full'))
  await expect(history.save()).rejects.toThrow('disk full')
  await history.save()

  const reopened = new History({ store, clock })
  await reopened.load()
  expect(reopened.entries()).toHaveLength(maxPerSubject + 1)
  expect(reopened.entries().slice(-2).map(({ text }) => text)).toEqual(['5', 'alpha is offline'])
  expect([reopened.days().length, reopened.days()[0]?.used]).toEqual([maxDays, 5])
})
