/** Tests the inventory and its routes with in-memory peers. */
import type { PeerId } from '@libp2p/interface'
import { CID } from 'multiformats/cid'
import { expect, it, vi } from 'vitest'
import { createApi } from '../../../../src/api/api.ts'
import { ClusterClient, type InventoryFile, localTransport } from '../../../../src/api/client.ts'
import { nameCalls } from '../../../../src/api/client/names.ts'
import { awaitVerdict, checkFiles } from '../../../../src/api/client/verdict.ts'
import { ApiError } from '../../../../src/api/errors.ts'
import { headlineOf } from '../../../../src/api/overview/headline.ts'
import { inventoryRoutes } from '../../../../src/api/routes/inventory.ts'
import { nameRoutes } from '../../../../src/api/routes/names.ts'
import { RpcError } from '../../../../src/base/errors.ts'
import { MemoryStore } from '../../../../src/base/store/memory.ts'
import { prefixRange } from '../../../../src/base/store/store.ts'
import type { ClusterPeer } from '../../../../src/cluster/peer.ts'
import { keepWithin } from '../../../../src/cluster/tracker/budget/budget-keeper.ts'
import type { AddEntry, ExistingPin } from '../../../../src/content/adder/adder.ts'
import { forwardedInventory } from '../../../../src/features/repair/inventory/forwarded.ts'
import { defaultPinOptions, pinWith } from '../../../../src/model/pin/pin.ts'
import { DialError } from '../../../../src/network/transport/errors.ts'
import { collect, testCid, testPeer } from '../../../contract/values.ts'
import { type Member, runningCluster, TestCluster } from '../../cluster/test-cluster.ts'
import { EditingCluster } from '../editing/editing-cluster.ts'
import { watched } from './watched.ts'

const minute = 60_000
/** With repair, in-memory peers serve the inventory to each other. The grace period outlasts each test. */
const serving = { disableRepinning: false }

async function clientOf (member: Member): Promise<ClusterClient> {
  const routes = [...inventoryRoutes((await watched(member)).inventory), ...nameRoutes]
  return new ClusterClient({ transport: localTransport(createApi(member.peer, { routes })) })
}

async function allocate ({ peer }: Member, number: number, holders: readonly PeerId[], min = holders.length) {
  const factors = { replicationFactorMin: min, replicationFactorMax: holders.length }
  await peer.consensus.log.put({ ...pinWith(testCid(number), factors), allocations: holders })
}

async function filesOf (client: ClusterClient): Promise<ReadonlyMap<string, InventoryFile>> {
  await client.inventory()
  return new Map((await collect(client.inventoryFiles())).map((file) => [file.cid, file]))
}

/** Returns the state, the copies and the reasons for missing copies of the pins 1 to `count`. */
async function healthOf (client: ClusterClient, count: number): Promise<readonly string[]> {
  const files = await filesOf(client)
  return Array.from({ length: count }, (_, at) => {
    const file = files.get(testCid(at + 1).toString())
    return [file?.state, file?.copies, ...Object.values(file?.missing ?? {})].join(' ')
  })
}

async function* inTurn (entries: readonly AddEntry[]): AsyncGenerator<AddEntry> {
  yield* entries
}

const fileOf = (path: string, size: number, byte = 0): AddEntry => ({
  kind: 'file',
  path,
  content: (async function* () {
    yield new Uint8Array(size).fill(byte)
  })()
})

it('does not count a file for a holder that disconnected before the file was added', async () => {
  const cluster = await runningCluster(2, serving)
  const [a, b] = [cluster.at(0), cluster.at(1)]
  const client = await clientOf(a)
  await a.peer.pin(testCid(1))
  await cluster.clock.advance(2000)
  cluster.network.partition([b.id])
  await cluster.clock.advance(2000)
  await a.peer.pin(testCid(2))
  await cluster.clock.advance(minute)
  expect((await client.inventory()).peers.find(({ id }) => id === String(b.id)))
    .toMatchObject({ files: 2, held: { files: 1 } })
})

it('reports a file as lost when it is added again while its only holder is offline', async () => {
  const cluster = await runningCluster(2)
  const [a, b] = [cluster.at(0), cluster.at(1)]
  const pin = { ...defaultPinOptions, replicationFactorMin: 1, replicationFactorMax: 1 }
  await collect(a.peer.add(inTurn([fileOf('file', 10)]), { pin: { ...pin, userAllocations: [b.id] } }))
  await b.peer.stop()
  await cluster.clock.advance(minute)
  const onExisting = vi.fn()
  await collect(a.peer.add(inTurn([fileOf('file', 10)]), { pin, keepOptions: true, onExisting }))
  expect(onExisting.mock.calls).toMatchObject([[{ wasLost: true }]])
})

it('reports a file as lost if its holder completes a failed pin during the upload', async () => {
  const cluster = await runningCluster(2, serving)
  const [a, b] = [cluster.at(0), cluster.at(1)]
  const pin = { ...defaultPinOptions, replicationFactorMin: 1, replicationFactorMax: 1, userAllocations: [b.id] }
  let isFailing = true
  b.connector.before('pin', () => {
    if (isFailing) throw new Error('no peer has the content')
  })
  const [added] = await collect(a.peer.add(inTurn([fileOf('file', 10)]), { pin }))
  await cluster.clock.advance(1000)
  async function* slowUpload (): AsyncGenerator<AddEntry> {
    yield fileOf('file', 10)
    isFailing = false
    await b.peer.recover(added?.cid ?? expect.fail())
    await cluster.clock.advance(1000)
  }
  const onExisting = vi.fn<(existing: ExistingPin) => void>()
  for (const entries of [slowUpload(), inTurn([fileOf('file', 10)])]) {
    await collect(a.peer.add(entries, { pin, keepOptions: true, onExisting }))
    await cluster.clock.advance(1000)
  }
  expect(onExisting.mock.calls.map(([{ wasLost }]) => wasLost)).toEqual([true, undefined])
})

it('counts only the copies that holders have, without repair', async () => {
  const cluster = await runningCluster(3)
  const [a, b, c] = [cluster.at(0), cluster.at(1), cluster.at(2)]
  const client = await clientOf(a)
  b.connector.before('pin', (cid) => {
    if (cid?.equals(testCid(5)) === true) throw new Error('no space left on device')
  })
  await allocate(a, 1, [b.id, c.id])
  await allocate(a, 2, [c.id])
  await allocate(a, 3, [b.id, c.id], 1)
  await a.peer.pin(testCid(4))
  await allocate(a, 5, [b.id])
  await allocate(a, 6, [a.id, b.id])
  await cluster.clock.advance(minute)
  b.connector.losePin(testCid(6))
  expect(await healthOf(client, 6))
    .toEqual(['safe 2', 'safe 1', 'safe 2', 'safe 3', 'unavailable 0 full', 'at_risk 1 error'])
  const before = await client.inventory()
  expect(before).toMatchObject({ files: 6, single_copy: 1, states: { safe: { files: 4 } } })

  await c.peer.stop()
  await cluster.clock.advance(minute)
  expect(await healthOf(client, 4))
    .toEqual(['at_risk 1 offline', 'unavailable 0 offline', 'safe 1 offline', 'safe 2 offline'])
  const { peers } = await client.inventory()
  expect(peers.find(({ peername }) => peername === 'peer-3')).toMatchObject({
    problem: 'offline',
    last_seen: expect.any(String) as string,
    files: 4,
    unavailable: { files: 1 },
    at_risk: { files: 1 }
  })
  expect(peers.find(({ peername }) => peername === 'peer-2'))
    .toMatchObject({ problem: null, only_copy: { files: 2 }, failed: 2, files: 5, held: { files: 3 } })
  expect((await collect(client.inventoryFiles(before.version))).map(({ cid }) => cid).toSorted())
    .toEqual([1, 2, 3, 4].map((number) => testCid(number).toString()).toSorted())
  await expect(collect(client.inventoryFiles(NaN))).rejects.toMatchObject({ code: 400 })

  b.connector.fail('pins', new Error('IPFS is down'))
  await cluster.clock.advance(minute)
  expect(await healthOf(client, 1)).toEqual(['unavailable 0 unresponsive offline'])
})

it('after a start, counts the copies of a holder only when its ping has identified its computer', async () => {
  const cluster = await runningCluster(2, { hostId: 'shared' })
  const [a, b] = [cluster.at(0), cluster.at(1)]
  await allocate(a, 1, [a.id, b.id])
  await cluster.clock.advance(minute)
  const client = await clientOf(a)
  const headline = async (): Promise<string> =>
    headlineOf({ kind: 'loaded', inventory: await client.inventory() }).short
  const { monitor } = (a.peer as ClusterPeer).context
  const pings = monitor.latestValid('ping').filter(({ peer }) => peer.equals(b.id))

  // A starting peer stores such a placeholder for each peer that it has dialed.
  for (const ping of pings) monitor.log({ ...ping, value: '' })
  await cluster.clock.advance(1_000)
  expect(await headline()).toBe('1 item could not be checked')

  for (const ping of pings) monitor.log(ping)
  expect(await headline()).toBe('1 item is on one computer')
})

it('does not count a holder that has not received a new pin', async () => {
  const cluster = await runningCluster(2)
  const [a, b] = [cluster.at(0), cluster.at(1)]
  const client = await clientOf(a)
  await client.inventory()
  // The holder no longer receives pins, but still responds to requests.
  await (b.peer as ClusterPeer).consensus.stop()
  await allocate(a, 1, [a.id, b.id])
  await cluster.clock.advance(1000)
  expect(await healthOf(client, 1)).toEqual(['pending 1 fetching'])
})

it('reports unknown for a holder that it has never seen, until its ping is overdue', async () => {
  const cluster = await runningCluster(1)
  const client = await clientOf(cluster.at(0))
  await allocate(cluster.at(0), 1, [testPeer(9)])
  expect(await healthOf(client, 1)).toEqual(['unknown 0 unverified'])
  await cluster.clock.advance(minute)
  expect(await healthOf(client, 1)).toEqual(['unavailable 0 offline'])
})

it('has the caveat `starting` for as long as it awaits the members that it knew before its start', async () => {
  const cluster = new TestCluster()
  const [before, other] = [cluster.create({ ...serving, components: { store: new MemoryStore() } }), cluster.create()]
  await cluster.start()
  await allocate(before, 1, [before.id, other.id])
  await cluster.clock.advance(minute)
  await cluster.stop()
  // Loading the members takes a moment, so the wait for them ends later than the start.
  const store = new MemoryStore()
  const entries = store.entries.bind(store)
  store.entries = async function* (range) {
    if (range?.gte === '/member/') await cluster.clock.sleep(300)
    yield* entries(range)
  }
  const { peer } = cluster.create({ ...serving, store: before.store, components: { store } })
  await peer.start()
  const client = await clientOf(cluster.at(2))
  await cluster.clock.advance(44_000)
  const seen = new Set<string>()
  for (let step = 0; step < 40; step++) {
    const check = await checkFiles(client.json, { cids: [testCid(1).toString()] }, {})
    const { caveats } = await client.inventory()
    seen.add([check?.files[0]?.state, check?.caveats.includes('starting'), caveats.includes('starting')].join())
    await cluster.clock.advance(100)
  }
  expect([...seen]).toEqual(['unknown,true,true', 'unavailable,false,false'])
})

it('lets a verdict wait for a holder that it hears of long after its start', async () => {
  const cluster = await runningCluster(1, serving)
  const client = await clientOf(cluster.at(0))
  await cluster.clock.advance(minute)
  await allocate(cluster.at(0), 1, [cluster.at(0).id, testPeer(9)])
  const ended = vi.fn()
  const waiting = awaitVerdict(client.json, [testCid(1).toString()], { clock: cluster.clock }).finally(ended)
  await cluster.until(() => expect(ended).toHaveBeenCalled())
  expect(await waiting).toMatchObject({ unknown: [], short: [{ state: 'at_risk', copies: 1 }] })
})

it('says that it is untrusted only if most of the other servers refuse a check', async () => {
  const cluster = new TestCluster()
  const [a, refusing] = [cluster.create(), cluster.create({ crdt: { trustedPeers: [] } })]
  const trusting = cluster.create()
  await cluster.start()
  await allocate(a, 1, [refusing.id])
  const { json } = await clientOf(a)
  const check = async () => {
    await cluster.clock.advance(minute)
    return await checkFiles(json, { cids: [testCid(1).toString()] }, {})
  }
  expect(await check()).toMatchObject({ files: [{ state: 'unknown' }], untrusted: false })
  await trusting.peer.stop()
  expect(await check()).toMatchObject({ files: [{ state: 'unknown' }], untrusted: true })
})

it('reports unknown for a holder that refuses requests, and ignores budgeted peers for factor -1', async () => {
  const cluster = new TestCluster()
  const a = cluster.create()
  const b = cluster.create({ crdt: { trustedPeers: [] } })
  cluster.create({ tracker: { share: keepWithin(1) } })
  await cluster.start()
  await allocate(a, 1, [b.id])
  await a.peer.pin(testCid(2))
  await cluster.clock.advance(minute)
  expect(await healthOf(await clientOf(a), 2)).toEqual(['unknown 0 unverified', 'unknown 1 unverified'])
})

it('gets sizes from the holders once, and rates a sharded file by its worst shard', async () => {
  const cluster = new TestCluster()
  const store = new MemoryStore()
  const a = cluster.create({ ...serving, components: { store } })
  const [b, c] = [cluster.create(serving), cluster.create(serving)]
  await cluster.start()
  const add = async (entries: readonly AddEntry[], holder: Member, shard = false): Promise<string> => {
    const factors = { replicationFactorMin: 1, replicationFactorMax: 1 }
    const pin = { ...defaultPinOptions, ...factors, userAllocations: [holder.id], shardSize: 300_000 }
    const added = await collect(b.peer.add(inTurn(entries), { pin, shard }))
    return String(added.findLast(({ name }) => name === entries[0]?.path)?.cid)
  }
  const file = await add([fileOf('file', 600_000)], b)
  const folder = await add([{ kind: 'directory', path: 'd' }, fileOf('d/a', 1000)], b)
  const sharded = await add([{ kind: 'directory', path: 's' }, fileOf('s/a', 2e5, 1), fileOf('s/b', 2e5, 2)], c, true)
  const client = await clientOf(a)
  await cluster.clock.advance(minute)
  // The test peers cannot fetch blocks, so the block of the cluster DAG is copied.
  const clusterDag = (await collect(a.peer.pins())).find(({ type }) => type === 'clusterdag-pin')?.cid ?? testCid(0)
  for (const { connector } of [b, c]) {
    const bytes = await connector.blockGetLocal(clusterDag)
    if (bytes !== undefined && bytes.length > 0) a.connector.addBlock({ cid: clusterDag, bytes })
  }
  const files = await filesOf(client)
  expect(files.get(file)).toMatchObject({ kind: 'file', size: 600_000, state: 'safe' })
  expect(files.get(folder)).toMatchObject({ kind: 'folder', size: expect.closeTo(1050, -2) as number })
  expect(files.get(sharded)).toMatchObject({ kind: 'folder', size: expect.closeTo(4e5, -3) as number, copies: 1 })
  expect(await client.inventory()).toMatchObject({
    files: 3,
    unsized: 0,
    bytes: expect.closeTo(1_001_000, -4) as number
  })
  expect((await client.inventory()).peers.find(({ id }) => id === String(c.id))?.held)
    .toEqual({ files: 1, bytes: expect.closeTo(4e5, -4) as number })

  await c.peer.stop()
  await a.peer.unpin((await collect(a.peer.pins())).find(({ cid }) => String(cid) === folder)?.cid ?? testCid(0))
  // By now, the table has been dropped, so the size comes from the store.
  await cluster.clock.advance(6 * minute)
  expect((await filesOf(client)).get(sharded))
    .toMatchObject({ size: files.get(sharded)?.size, state: 'unavailable', missing: { [String(c.id)]: 'offline' } })
  expect((await collect(store.keys(prefixRange('/size/')))).flat()).toHaveLength(2)
})

it('a tab gets the inventory from a server, and fails if none responds', async () => {
  const cluster = new TestCluster()
  const server = cluster.create(serving)
  const tab = cluster.create({ lightPeer: { keepEverywhere: true } })
  await cluster.start()
  const peer = tab.peer as ClusterPeer
  const routes = inventoryRoutes(
    forwardedInventory(peer.context, () => peer.members(), () => new ApiError(503, 'no server'))
  )
  const client = new ClusterClient({ transport: localTransport(createApi(tab.peer, { routes })) })
  await tab.peer.pin(testCid(1))
  await cluster.clock.advance(minute)
  expect(await healthOf(client, 1)).toEqual(['safe 1'])
  await server.peer.stop()
  await cluster.clock.advance(minute)
  await expect(client.inventory()).rejects.toMatchObject({ code: 503 })
})

it('a tab asks the next server after any failure, and logs only the faults', async () => {
  const cluster = new TestCluster()
  const servers = [cluster.create(serving), cluster.create(serving)]
  const peer = cluster.create({ lightPeer: { keepEverywhere: true } }).peer as ClusterPeer
  await cluster.start()
  await cluster.clock.advance(minute)
  const [call, warn] = [vi.spyOn(peer.context.rpc, 'call'), vi.spyOn(peer.context.log, 'warn')]
  const { summary } = forwardedInventory(peer.context, () => peer.members(), () => new Error('no server'))
  let { source } = await summary({})
  expect((await summary({})).source).toBe(source)
  const failures = [
    new DialError('failed to dial'),
    new RpcError('denied', 'authorization'),
    new RpcError('no such method', 'server', { errorCode: 'unknown_method' }),
    new RpcError('the store is closed', 'application')
  ]
  for (const failure of failures) {
    call.mockRejectedValueOnce(failure)
    const other = servers.find(({ id }) => String(id) !== source)
    source = (await summary({})).source
    expect(source).toBe(String(other?.id))
  }
  expect(warn.mock.calls.map(([, cause]) => cause)).toEqual(['the store is closed'])
  call.mockResolvedValueOnce('{').mockRejectedValueOnce(new DialError('failed to dial'))
  await expect(summary({})).rejects.toThrow('no server')
  expect(warn).toHaveBeenLastCalledWith(`failed to get the inventory from ${source}:`, expect.stringContaining('JSON'))
})

it('counts a name once, and does not call it safe while an old version lacks copies', async () => {
  const cluster = await EditingCluster.of(serving, serving)
  const [a, b] = [cluster.at(0), cluster.at(1)]
  const client = await clientOf(a)
  const names = nameCalls(client.json)
  const publish = async (name: string, kind: 'file' | 'folder', size: number) => {
    const entries = [{ kind: 'file', path: 'a', content: new Uint8Array(size) }] as const
    const { version } = await names.publish(name, { kind, entries })
    await cluster.clock.advance(minute)
    return version
  }
  const old = await publish('notes', 'folder', 10)
  const before = await client.inventory()
  const current = await publish('notes', 'file', 300)
  await publish('same content', 'file', 300)
  expect(await client.inventory()).toMatchObject({ files: 2, bytes: 600, states: { safe: { files: 2 } } })
  expect(await collect(client.inventoryFiles(before.version)))
    .toContainEqual(expect.objectContaining({ cid: old.cid, kind: 'part' }))
  const named = { name: 'notes', content: current.content, versions: 2, conflicts: 0, degraded: 0 }
  expect((await filesOf(client)).get(current.cid)).toMatchObject({ kind: 'file', size: 300, named })

  for (const { connector } of [a, b]) connector.losePin(CID.parse(old.cid))
  await cluster.clock.advance(minute)
  const files = await filesOf(client)
  expect(files.get(old.cid)).toMatchObject({ state: 'unavailable' })
  expect(files.get(current.cid)).toMatchObject({ state: 'at_risk', named: { degraded: 1 } })
  expect(headlineOf({ kind: 'loaded', inventory: await client.inventory() }).sentence).toBe('1 item has too few copies')

  await names.remove('notes', { version: current.cid })
  await a.peer.recover(CID.parse(old.cid))
  await cluster.clock.advance(minute)
  expect((await filesOf(client)).get(old.cid)).toMatchObject({ kind: 'folder', size: old.size, named: { versions: 1 } })
})
