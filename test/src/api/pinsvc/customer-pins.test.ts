/** Tests the Pinning Service API with upload tokens. */
import { CID } from 'multiformats/cid'
import { expect, test } from 'vitest'
import { collect } from '../../../contract/values.ts'
import { file, folder, leaf } from './dags.ts'
import { type PinStatus, startService } from './service.ts'

const hour = 3_600_000
const reason = (text: string) => ({ error: { reason: expect.stringContaining(text) as string } })
const photos = async () =>
  await folder({ 'a.txt': await leaf('one'), b: await file([await leaf('two'), await leaf('three')]) })

test('stores a pin under the prefix of its customer, once its content is complete, and without its origins', async () => {
  const { customer, peer, supply, cluster } = await startService()
  const [ana, dag] = [await customer('ana'), await photos()]
  const origins = [`/ip4/203.0.113.1/tcp/4001/p2p/${peer.peerId.toString()}`]
  supply(dag.blocks.slice(0, -1))
  const added = await ana.pins.add(dag.cid, { name: 'photos', origins, meta: { app: 'x' } })
  expect(added).toMatchObject({ code: 202, status: 'queued', delegates: ['/p2p/delegate'], pin: { origins } })
  await ana.pins.until(added.requestid, 'pinning')
  await cluster.clock.advance(10_000)
  expect(await collect(peer.pins())).toEqual([])

  supply(dag.blocks)
  const pinned = await ana.pins.until(added.requestid, 'pinned')
  expect([pinned.created, pinned.pin]).toEqual([added.created, {
    cid: dag.cid.toString(),
    name: 'photos',
    meta: { app: 'x' }
  }])
  expect(await collect(peer.pins())).toMatchObject([{ origins: [], metadata: { owner: 'users/ana' } }])
  const [{ current } = expect.unreachable()] = await collect(ana.names.list())
  expect(current).toMatchObject({
    name: expect.stringMatching(/^users\/ana\/pins\//),
    size: dag.size,
    entries: 2,
    shared: false
  })
  expect(await (await ana.names.read(current, { path: 'b' })).text()).toBe('twothree')
  expect(await ana.account.get()).toMatchObject({ names: 1, bytes: 65_536, today: { uploads: 1 } })
  for (
    const [query, count] of [
      ['name=photos', 1],
      ['name=x', 0],
      [`cid=${dag.cid.toV0()}`, 1],
      ['status=queued', 0]
    ] as const
  ) {
    expect(await ana.pins.list(query), query).toHaveLength(count)
  }
})

test("two customers pin one CID independently, and neither sees the other's pin", async () => {
  const { customer, supply, fetched, operator } = await startService()
  const [ana, ben, dag] = [
    await customer('ana'),
    await customer('ana2', { scopes: ['publish', 'share'] }),
    await photos()
  ]
  supply(dag.blocks)
  const { requestid } = await ana.pins.until((await ana.pins.add(dag.cid)).requestid, 'pinned')
  expect(await ben.pins.list()).toEqual([])
  const [{ requestid: version } = expect.unreachable()] = await operator.list()
  for (const id of [requestid, version, dag.cid.toString()]) {
    for (const method of ['GET', 'DELETE', 'POST']) {
      const body = method === 'POST' ? { cid: dag.cid.toString() } : undefined
      expect(await ben.pins.call(method, `/pins/${id}`, body)).toEqual({ code: 404, ...reason('pin not found') })
    }
  }
  const own = await ben.pins.until((await ben.pins.add(dag.cid)).requestid, 'pinned')
  expect(fetched).toHaveLength(2 * dag.blocks.length)
  expect(await collect(ben.names.list())).toMatchObject([{ current: { shared: true } }])
  expect(await ben.pins.call('DELETE', `/pins/${own.requestid}`)).toEqual({ code: 202 })
  expect([await ben.pins.list(), await collect(ben.names.list())]).toEqual([[], []])
  expect(await ana.pins.list()).toMatchObject([{ requestid, status: 'pinned' }])
})

test('a CID of the cluster behaves like one that exists nowhere, also below a supplied root', async () => {
  const { customer, supply, cluster } = await startService()
  const [ana, ben] = [await customer('ana'), await customer('ben')]
  const { version } = await cluster.run(ana.names.publish('users/ana/secret', 'a secret'))
  const [secret, missing] = [await leaf('a secret'), await leaf('no secret')]
  const wrappers = [await folder({ a: secret }), await folder({ a: missing })]
  expect(secret.cid.toString()).toBe(version.content)
  supply(wrappers.flatMap(({ blocks }) => blocks.slice(0, 1)))
  const ids: string[] = []
  for (const cid of [secret.cid, missing.cid, version.cid, ...wrappers.map((each) => each.cid)]) {
    ids.push((await ben.pins.add(cid)).requestid)
  }
  const outcomes: Array<PinStatus['info']> = []
  for (const id of ids) outcomes.push((await ben.pins.until(id, 'failed', hour / 4)).info)
  expect(outcomes).toEqual(
    ids.map(() => ({ status_details: expect.stringContaining('no node has delivered') as string }))
  )
  expect(await collect(ben.names.list())).toEqual([])
  // Only a transfer counts, and a request makes at most three.
  expect((await ben.account.get()).today.uploads).toBeLessThanOrEqual(6)

  // The owner can pin her own content without supplying it.
  await ana.pins.until((await ana.pins.add(secret.cid)).requestid, 'pinned')
}, 120_000)

test('a waiting request survives a restart, and a failed one is forgotten after a week', async () => {
  const { customer, supply, restart, cluster } = await startService()
  const [ana, dag, large] = [await customer('ana'), await photos(), await leaf(new Uint8Array(1_000_001))]
  supply(large.blocks)
  const [waiting, refused] = [await ana.pins.add(dag.cid), await ana.pins.add(large.cid)]
  expect((await ana.pins.until(refused.requestid, 'failed')).info.status_details).toContain('exceeds the quota')
  await restart()
  expect((await ana.pins.get(refused.requestid)).status).toBe('failed')
  supply(dag.blocks)
  await ana.pins.until(waiting.requestid, 'pinned')
  const { now } = cluster.clock
  cluster.clock.now = () => now() + 9 * 24 * hour
  await restart()
  await cluster.until(async () => expect((await ana.pins.get(refused.requestid)).code).toBe(404))
})

test('a replaced pin stays until its successor is stored, and returns if that fails', async () => {
  const { customer, supply, peer } = await startService()
  const [ana, first, second] = [await customer('ana'), await leaf('first'), await leaf('second')]
  const replace = async ({ requestid }: PinStatus, cid: CID, name?: string) =>
    await ana.pins.call('POST', `/pins/${requestid}`, { cid: cid.toString(), name })
  const lying = await folder({ a: { ...first, size: 1 } })
  supply(lying.blocks)
  const old = await ana.pins.until((await ana.pins.add(first.cid)).requestid, 'pinned')
  const failed = await ana.pins.until((await replace(old, lying.cid)).requestid, 'failed')
  expect(failed.info.status_details).toContain('false size')
  await ana.pins.call('DELETE', `/pins/${failed.requestid}`)
  expect(await ana.pins.list()).toMatchObject([{ requestid: old.requestid, status: 'pinned' }])

  const next = await replace(old, second.cid)
  expect([(await ana.pins.get(old.requestid)).code, await ana.pins.list()]).toMatchObject([404, [{
    requestid: next.requestid
  }]])
  expect(await collect(ana.names.list())).toMatchObject([{ current: { content: first.cid.toString() } }])
  supply(second.blocks)
  await ana.pins.until(next.requestid, 'pinned')
  const renamed = await ana.pins.until((await replace(next, second.cid, 'renamed')).requestid, 'pinned')
  expect(await ana.pins.list()).toMatchObject([{ requestid: renamed.requestid, pin: { name: 'renamed' } }])
  await expect.poll(async () => await collect(peer.pins())).toHaveLength(1)

  const abandoned = await replace(renamed, (await leaf('never')).cid)
  await ana.pins.call('DELETE', `/pins/${abandoned.requestid}`)
  expect([await ana.pins.list(), await collect(peer.pins())]).toEqual([[], []])
})

test('limits the waiting requests, and lets other customers pass them', async () => {
  const { customer, supply, requests } = await startService()
  const [ana, ben, dag] = [await customer('ana'), await customer('ben'), await photos()]
  const { requestid } = await ana.pins.add((await leaf('never')).cid)
  const [{ request } = expect.unreachable()] = requests.of('ana')
  for (let at = 1; at < 1000; at++) {
    await requests.add({ ...request, id: `${String(at).padStart(16, '0')}-${'0'.repeat(16)}` })
  }
  expect(await ana.pins.add(dag.cid)).toEqual({ code: 429, ...reason('1,000 waiting requests') })
  expect(await ben.pins.add(dag.cid, { meta: { a: 'x'.repeat(20_000) } })).toMatchObject({ code: 413 })
  supply(dag.blocks)
  await ben.pins.until((await ben.pins.add(dag.cid)).requestid, 'pinned')
  await ana.pins.call('DELETE', `/pins/${requestid}`)
  expect(await ana.pins.add(dag.cid)).toMatchObject({ code: 202 })
})

test('refuses a request that cannot succeed, with the cause', async () => {
  const cid = CID.parse('bafkqaaa')
  const closed = await (await startService([{}], false)).customer('ana')
  expect(await closed.pins.add(cid)).toEqual({ code: 403, ...reason('ipfs_connector.helia.network') })
  const { customer, accounts, cluster } = await startService()
  expect(await (await customer('eve', { requiresEncryption: true })).pins.add(cid)).toMatchObject(
    reason('only encrypted')
  )
  const ana = await customer('ana', { maxBytes: 100_000 })
  const { requestid } = await ana.pins.until((await ana.pins.add(cid)).requestid, 'pinned')
  expect(await ana.pins.add(cid)).toEqual({ code: 403, ...reason('exceeds the quota') })
  await cluster.run(accounts.customerSuspend({ owner: 'ana' }))
  expect(await ana.pins.add(cid)).toEqual({ code: 403, ...reason('suspended') })
  expect(await ana.pins.call('DELETE', `/pins/${requestid}`)).toEqual({ code: 202 })
})

test('removing an account ends its waiting requests', async () => {
  const { customer, accounts, cluster, supply, peer, requests } = await startService()
  const [ana, dag] = [await customer('ana'), await photos()]
  await ana.pins.add(dag.cid)
  await cluster.run(collect(accounts.customerRemove({ owner: 'ana' })))
  supply(dag.blocks)
  await cluster.clock.advance(120_000)
  expect([requests.of('ana'), await collect(peer.pins())]).toEqual([[], []])
  expect(await ana.pins.call('GET', '/pins')).toMatchObject({ code: 401 })
})
