/** Real daemons in the situations in which the cluster itself could destroy content. */
import { randomBytes } from 'node:crypto'
import { mkdir, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { expect, it } from 'vitest'
import { openLevelStore } from '../../../node/store/level-store.ts'
import { prefixRange } from '../../../src/base/store/store.ts'
import { layoutOf } from '../../../src/pinset/crdt-map/store/layout.ts'
import { collect } from '../../contract/values.ts'
import { fastFailureDetection, run } from '../../processes.ts'
import {
  add,
  allocations,
  createServers,
  eventually,
  factor,
  problems,
  replicated,
  request,
  type Server,
  startServers,
  stores
} from '../support/servers.ts'
import { corrupt } from '../support/stored-bytes.ts'

const timeout = 300_000
const quick = { ...fastFailureDetection, CLUSTER_DISK_METRICTTL: '6s', CLUSTER_REPLICATION_GRACEPERIOD: '24s' }

// The first three tests wait for a minute each, so they run at once.
it.concurrent('drains a peer only after the other one has its blocks again', { timeout }, async (test) => {
  const { a, b } = await createServers(test, quick, { a: {}, b: {} })
  await a.start()
  await startServers(a, [b])
  const contents = await Promise.all(Array.from({ length: 10 }, async () => await add(a, 20_000, 'name=file')))
  const hasAll = async (server: Server): Promise<boolean> =>
    (await Promise.all(contents.map(async (content) => await stores(server, content)))).every(Boolean)
  await eventually(async () => expect(await hasAll(b)).toBe(true))
  await a.stop()
  await rm(join(a.folder, 'helia/blocks'), { recursive: true })
  await mkdir(join(a.folder, 'helia/blocks'))
  await a.start()
  await eventually(async () => expect(await problems(a)).toContain('storage_failed'))
  expect((await a.ctl('health', 'replication')).code).toBe(4)
  expect((await a.ctl('peers', 'drain', '--wait', '--wait-timeout', '5s', b.id)).code).toBe(62)
  expect((await a.ctl('peers', 'rm', b.id)).stdout.toString()).toContain('holds the last copy')

  await a.ctl('peers', 'drain', '--cancel', b.id)
  await run('ipfs-cluster-service', ['store', 'accept'], { env: a.env })
  await eventually(async () => await a.ctlInProcess('health', 'replication'))
  await eventually(async () => expect(await hasAll(a)).toBe(true))
  // After this restart, only hashing shows that the blocks have rotted.
  await a.stop()
  for (const content of contents) await corrupt(a.folder, content)
  await a.start()
  expect((await a.ctl('peers', 'drain', '--wait', b.id)).code).toBe(0)
  expect((await a.ctl('peers', 'rm', b.id)).code).toBe(0)
  expect(await hasAll(a)).toBe(true)
})

it.concurrent(
  'expires nothing on a peer that boots alone with its clock two years ahead',
  { timeout },
  async (test) => {
    const preload = pathToFileURL(join(import.meta.dirname, '../support/clock-ahead.ts')).href
    const shared = { ...quick, CLUSTER_STATESYNCINTERVAL: '1s' }
    const { a, b } = await createServers(test, shared, { a: {}, b: { NODE_OPTIONS: `--import ${preload}` } })
    const marker = b.env['CLOCK_AHEAD_FILE'] = join(b.folder, 'clock-ahead')
    await a.start()
    await startServers(a, [b])
    const content = await add(a, 20_000, `${factor(2)}&expire-in=8760h`)
    await replicated([b, a], [content], 2)
    await Promise.all([a.stop(), b.stop()])
    await writeFile(marker, '')
    await b.start()
    // A peer waits a minute for the clocks of the others.
    await new Promise((resolve) => setTimeout(resolve, 70_000))
    const [ping] = await request<{ expire: number }>(b, '/monitor/metrics/ping')
    expect((ping?.expire ?? 0) / 1e6 - Date.now()).toBeGreaterThan(700 * 86_400_000)
    expect((await allocations(b)).size).toBe(1)
    await b.stop()
    await rm(marker)
    await Promise.all([a.start(), b.start()])
    await replicated([a, b], [content], 2)
  }
)

it.concurrent('repairs although the last changes of a dead server are missing', { timeout }, async (test) => {
  const { a, b, c } = await createServers(test, quick, { a: {}, b: {}, c: {} })
  await a.start()
  await startServers(a, [b, c])
  const content = await add(a, 20_000, factor(2, [a, c]))
  await replicated([c, a], [content], 2)
  await Promise.all([a.stop(), b.stop()])
  // The others will get the newest change of `c`, but never the one before it.
  const changeBlocks = async (change: (blocks: readonly string[]) => readonly string[]): Promise<readonly string[]> => {
    await c.stop()
    const store = await openLevelStore(join(c.folder, 'leveldb'))
    const keys = (await collect(store.keys(prefixRange(layoutOf('/c').blocks)))).flat()
    await store.batch(change(keys).map((key) => ({ type: 'del', key })))
    await store.close()
    await c.start()
    return keys
  }
  const known = await changeBlocks(() => [])
  const { cid } = await add(c, 100, 'name=lost')
  const lost = (await changeBlocks(() => [])).filter((key) => !known.includes(key))
  await request(c, `/pins/${cid}`, { method: 'DELETE' })
  await changeBlocks(() => lost)
  await Promise.all([a.start(), b.start()])
  for (const server of [a, b]) {
    await eventually(async () => expect(await request(server, '/sync')).toMatchObject([{ dirty: true }]))
  }
  await c.stop('SIGKILL')

  await eventually(async () => expect(await stores(b, content)).toBe(true))
  await eventually(async () => expect(await problems(a)).toContain('history_gap'))
  expect((await allocations(a)).get(content.cid)).toHaveLength(3)
  expect((await a.ctl('health', 'replication')).stdout.toString()).toContain('--give-up')
  expect((await a.ctl('health', 'sync', '--give-up')).code).toBe(0)
  await replicated([a, b], [content], 2)
  await eventually(async () => expect(await problems(b)).not.toContain('history_gap'))
})

it('keeps an add through garbage collection while its pin waits in a batch', { timeout }, async (test) => {
  const batching = { CLUSTER_CRDT_BATCHING_MAXBATCHSIZE: '100', CLUSTER_CRDT_BATCHING_MAXBATCHAGE: '10s' }
  const { a, b, c } = await createServers(test, batching, { a: {}, b: {}, c: {} })
  await a.start()
  await startServers(a, [b, c])
  const content = await add(a, 20_000, factor(3))
  await request(a, '/ipfs/gc', { method: 'POST' })
  expect((await allocations(b)).size).toBe(0)
  expect(await Promise.all([a, b, c].map(async (server) => await stores(server, content)))).toEqual([true, true, true])
  await replicated([a, b, c], [content], 3)
})

it('keeps the shards that another upload shares with an expired one', { timeout }, async (test) => {
  const { a } = await createServers(test, { CLUSTER_STATESYNCINTERVAL: '1s' }, { a: {} })
  await a.start()
  const common = randomBytes(1_000_000)
  const upload = async (query: string): Promise<{ readonly cid: string, readonly bytes: Buffer }> => {
    const bytes = Buffer.concat([common, randomBytes(300_000)])
    const body = new FormData()
    body.append('file', new Blob([bytes]), 'file')
    const path = `/add?shard=true&shard-size=600000&name=upload&${query}`
    const added = await eventually(async () =>
      await request<{ name: string, cid: string }>(a, path, { method: 'POST', body })
    )
    return { cid: added.find(({ name }) => name === 'file')?.cid ?? '', bytes }
  }
  const [kept, expiring] = [await upload(''), await upload('expire-in=5s')]
  await eventually(async () => expect((await allocations(a)).has(expiring.cid)).toBe(false))
  expect((await a.ctl('ipfs', 'gc')).code).toBe(0)
  expect((await a.ctl('cat', kept.cid)).stdout.equals(kept.bytes)).toBe(true)
  expect((await a.ctl('health', 'replication')).code).toBe(0)
})

it('never places both copies of a pin on the two peers that share a machine', { timeout }, async (test) => {
  const cellar = { CLUSTER_HOSTID: 'cellar' }
  const { a, b, c } = await createServers(test, {}, { a: cellar, b: cellar, c: { CLUSTER_HOSTID: 'attic' } })
  await a.start()
  await startServers(a, [b, c])
  // A placeholder ping does not name the machine.
  await eventually(async () => {
    const pings = await request<{ value: string }>(a, '/monitor/metrics/ping')
    expect(pings.filter(({ value }) => value.includes('"host"'))).toHaveLength(3)
  })
  const contents = await Promise.all(Array.from({ length: 30 }, async () => await add(a, 20_000, factor(2))))
  for (const holders of (await replicated([a, b, c], contents, 2)).values()) expect(holders).toContain(c.id)
})
