import { expect, it, vi } from 'vitest'
import { replicationRoutes } from '../../../../../src/api/routes/replication.ts'
import { StoreError } from '../../../../../src/base/store/errors.ts'
import { MemoryStore } from '../../../../../src/base/store/memory.ts'
import { recordPinsetLoss } from '../../../../../src/features/repair/lag/pinset-loss.ts'
import { testCid } from '../../../../contract/values.ts'
import { freePort } from '../../../../ports.ts'
import { createPeerProcess, fastFailureDetection } from '../../../../processes.ts'
import { startReady } from '../../../../runs/raft/processes.ts'
import { repinning, runningCluster, TestCluster } from '../../../../src/cluster/test-cluster.ts'
import { watched } from '../../../../src/features/repair/watched.ts'
import { scrape } from '../../../observations/metrics-text.ts'
import { ctlFor } from '../peer.ts'

const withoutTimes = (text: string): string =>
  text.replace(/last seen [^|]+/, 'last seen … ').replace(/offline since .*?\. Start/, 'offline since …. Start')

it('exits with 0 if all is well, with 1 if it cannot tell yet, and with 4 and the remedies otherwise', async () => {
  const cluster = await runningCluster(3, { replicationFactorMin: 2, replicationFactorMax: 2 })
  const [a, c] = [cluster.at(0), cluster.at(2)]
  const { ctl } = await ctlFor(a.peer, { routes: replicationRoutes(await watched(a)) })
  await a.peer.pin(testCid(1), { name: 'a\nb', userAllocations: [a.id, c.id] })
  expect(await ctl('health', 'replication')).toMatchObject({ code: 0, error: '' })
  await c.peer.stop()
  await cluster.clock.advance(35_000)
  expect(await ctl('health', 'replication')).toMatchObject({
    code: 1,
    error: expect.stringContaining('just started') as string
  })
  await cluster.clock.advance(60_000)
  const { code, out, error } = await ctl('health', 'replication')
  expect([code, error]).toEqual([4, '1 pin under-replicated\n'])
  expect(withoutTimes(out).replace(c.id.toString(), 'C')).toMatchInlineSnapshot(`
    "Pins:             1
    Under-replicated: 1 (0 for longer than the grace period of 1h0m0s)
    Unavailable:      0
    Unverified:       0

    Offline machines:
      C | peer-3 | last seen … | 1 file allocated

    No machine is repairing files, so lost copies are not replaced.
    To turn repair on, run "pinswarm service replication enable" on the trusted servers.

    What to do:
      - peer-3 has been offline since …. Start it again, or replace it if it is gone for good.
        To add a machine: pinswarm invite
        To remove the lost one: pinswarm peers rm peer-3
      - Automatic repair is off. If a machine fails, its copies are not replaced.
        To turn it on for each trusted server: pinswarm service replication enable
      - List the affected pins with "ipfs-cluster-ctl health replication --list under_replicated".
    "
  `)
  expect(await ctl('health', 'replication', '--list', 'under_replicated')).toMatchObject({
    code: 0,
    out: `${testCid(1).toString()} | a\\nb | 1 of 2 replicas healthy | offline: ${c.id.toString()}\n`
  })
})

it("shows the reconciler's report on another peer, and falls back to pings if it is refused", async () => {
  const cluster = new TestCluster()
  const [a, b, c] = [cluster.create(repinning(2)), cluster.create(), cluster.create()]
  await cluster.start()
  const { ctl } = await ctlFor(b.peer, { routes: replicationRoutes(await watched(b)) })
  const report = async (...flags: string[]): Promise<string> =>
    cluster.members.reduce(
      (text, { id }, index) => text.replaceAll(id.toString(), 'ABC'.charAt(index)),
      withoutTimes((await ctl('health', 'replication', ...flags)).out)
    )
  await a.peer.pin(testCid(1), { userAllocations: [a.id, c.id] })
  await a.peer.pin(testCid(2), { replicationFactorMin: 1, replicationFactorMax: 1, userAllocations: [c.id] })
  vi.spyOn(b.connector, 'pin').mockImplementation(async (_, options) => await cluster.clock.sleep(3_600_000, options))
  await c.peer.stop()
  await cluster.clock.advance(90_000)
  expect(await report()).toMatchInlineSnapshot(`
    "Pins:             2
    Under-replicated: 2 (0 for longer than the grace period of 2m0s)
    Unavailable:      1
    Blocked:          1 (no source: 1)
    Unverified:       0
    Reappeared:       0

    Offline machines:
      C | peer-3 | last seen … | 2 files allocated

    Fetching new copies:
      B | peer-2 | 1 file

    Repair is on. Active reconciler: A | peer-1

    What to do:
      - peer-3 has been offline since …. Start it again, because 1 item has no copy on any reachable machine. If it is gone for good, add that content again, or restore it from a backup.
        To see the state of each file: pinswarm ls
      - List the affected pins with "ipfs-cluster-ctl health replication --list under_replicated".
    "
  `)
  expect(await report('--list', 'blocked')).toBe(
    `${testCid(2).toString()} | 0 of 1 replicas healthy | offline: C | blocked: no source\n`
  )
  a.peer.consensus.trust.configure([a.id])
  a.peer.consensus.trust.distrust(b.id)
  expect(await report()).toMatch(/Active reconciler: A \| peer-1\nIt did not provide its report.*\n.*uses only pings/)
})

it('reports a shard that reappeared, and removes it only after a confirmation', async () => {
  const cluster = new TestCluster()
  const [a, b, c] = [cluster.create(repinning(2)), cluster.create(), cluster.create()]
  await cluster.start()
  const { ctl } = await ctlFor(a.peer, { routes: replicationRoutes(await watched(a)) })
  const shard = {
    ...await a.peer.pin(testCid(2)),
    cid: testCid(1),
    type: 'shard-pin' as const,
    allocations: [a.id, c.id]
  }
  await a.peer.consensus.log.put(shard)
  await cluster.until(() => expect(c.peer.pinCount()).toBe(2))
  cluster.network.partition([c.id])
  await c.peer.consensus.log.delete(shard.cid)
  await cluster.until(async () => expect((await a.peer.pinGet(shard.cid)).allocations).toContainEqual(b.id))
  cluster.network.heal()
  await cluster.until(() => {
    expect(a.peer.alerts().map(({ value }) => value)).toContainEqual(expect.stringContaining('1 item has reappeared'))
  }, 300_000)
  expect((await ctl('health', 'replication')).out).toMatch(/Reappeared: +1\n[^]*pin rm --reappeared/)
  expect(await (await watched(a)).removeReappeared(testCid(2))).toBeUndefined()
  expect((await ctl('pin', 'rm', '--reappeared')).error).toMatch(
    `${shard.cid.toString()}\nerror : confirmation required`
  )
  expect(a.peer.pinCount()).toBe(2)
  expect(await ctl('pin', 'rm', '--reappeared', '--yes')).toMatchObject({ code: 0, out: '1 unpinned\n' })
  expect([a.peer.pinCount(), (await ctl('pin', 'rm', '--reappeared')).error]).toEqual([
    1,
    'No files have reappeared.\n'
  ])
})

it('exits with 1 if the peer that counts cannot write its pinset, even within the first minute', async () => {
  const cluster = await runningCluster(2, { replicationFactorMin: 2, replicationFactorMax: 2 })
  const [a, b] = [cluster.at(0), cluster.at(1)]
  const { ctl } = await ctlFor(a.peer, { routes: replicationRoutes(await watched(a)) })
  await cluster.clock.advance(60_000)
  const batch = vi.spyOn(a.store, 'batch').mockRejectedValue(new StoreError('full', 'no space left'))
  await b.peer.pin(testCid(1))
  await cluster.clock.advance(1000)
  const refusal = { code: 1, error: expect.stringContaining('lacks changes') as string }
  expect(await ctl('health', 'replication')).toMatchObject(refusal)
  await cluster.clock.advance(70_000)
  const result = await ctl('health', 'replication')
  expect(result).toMatchObject(refusal)
  expect(result.out).toMatch(/^Pins: +0\n.*Machines that are behind:.*these counts prove nothing/s)
  expect((await ctl('health', 'replication', '--list', 'unavailable')).code).toBe(2)
  batch.mockRestore()
  await cluster.clock.advance(30_000)
  expect(await ctl('health', 'replication')).toMatchObject({
    code: 0,
    out: expect.stringMatching(/^Pins: +1/) as string
  })
})

it('a Raft daemon reports a killed holder', { timeout: 120_000 }, async ({ onTestFinished }) => {
  const waitOptions = { timeout: 60_000, interval: 100 }
  const port = await freePort()
  const env = {
    ...fastFailureDetection,
    // With repair, the report would count the pin from the start, because no peer has its content.
    CLUSTER_REPLICATION_REPAIR: 'false',
    CLUSTER_REPLICATION_GRACEPERIOD: '1s',
    CLUSTER_METRICS_PROMETHEUSENDPOINT: `/ip4/127.0.0.1/tcp/${port}`
  }
  const create = async (name: string) => {
    const peer = await createPeerProcess({ name, secret: '7c'.repeat(32), ipfs: 'helia', consensus: 'raft', env })
    onTestFinished(async () => {
      await peer.stop('SIGKILL')
      await peer.remove()
    })
    return peer
  }
  const [a, b] = await Promise.all([create('a'), create('b')])
  const get = async (path: string): Promise<unknown> => await (await fetch(a.base + path)).json()
  await startReady(a, ['--stats'])
  const { addresses: [address = ''] } = await get('/id') as { addresses: string[] }
  await startReady(b, ['--bootstrap', address])
  expect(await get('/health/replication')).toMatchObject({ pins: 0 })
  await vi.waitFor(async () => {
    const response = await fetch(`${a.base}/pins/bafkqaaa?replication=2`, { method: 'POST' })
    expect(response.status, await response.text()).toBe(200)
  }, waitOptions)
  await vi.waitFor(async () => {
    expect(await get('/health/replication')).toMatchObject({ pins: 1, counts: { under_replicated: 0 } })
  }, waitOptions)

  await b.stop('SIGKILL')
  await vi.waitFor(() => expect(a.log()).toContain('1 item has too few copies'), waitOptions)
  expect((await a.ctl('health', 'alerts')).stdout.toString()).toContain('1 item has too few copies')
  expect((await a.ctl('health', 'replication')).code).toBe(4)
  expect([...(await scrape(port)).get('ipfscluster_replication_pins')?.samples ?? []]).toEqual([
    ['ipfscluster_replication_pins{state="under_replicated"}', 1],
    ['ipfscluster_replication_pins{state="unavailable"}', 0],
    ...['blocked', 'unverified', 'reappeared'].map((state) => [`ipfscluster_replication_pins{state="${state}"}`, 0])
  ])
})

it('neither expires a pin nor exits with 0 after a loss of changes, until they are given up', async () => {
  const cluster = new TestCluster()
  const store = new MemoryStore()
  const a = cluster.create({ replicationRepair: true, store, components: { store } })
  await recordPinsetLoss(store)
  await cluster.start()
  const { ctl } = await ctlFor(a.peer, { routes: replicationRoutes(await watched(a)) })
  await a.peer.pin(testCid(1), { expireAt: cluster.clock.now() + 1000 })
  await cluster.clock.advance(900_000)
  expect(a.peer.pinCount()).toBe(1)
  expect(await ctl('health', 'replication'))
    .toMatchObject({ code: 1, out: expect.stringMatching(/has lost changes.*What to do:.*--give-up/s) as string })
  expect(await ctl('health', 'sync', '--give-up')).toMatchObject({ code: 0 })
  await cluster.clock.advance(900_000)
  expect([a.peer.pinCount(), (await ctl('health', 'replication')).code]).toEqual([0, 0])
  expect((await ctl('health', 'sync', '--give-up')).code).not.toBe(0)
})
