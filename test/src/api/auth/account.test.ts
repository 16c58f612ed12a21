/** Tests the account of an upload token, and its edits. */
import { CID } from 'multiformats/cid'
import { expect, test, vi } from 'vitest'
import { createApi } from '../../../../src/api/api.ts'
import { loginWith } from '../../../../src/api/auth/auth.ts'
import { tokenGate } from '../../../../src/api/auth/token-gate.ts'
import { newToken, type TokenRecord } from '../../../../src/api/auth/tokens.ts'
import { ClusterClient, localTransport, type UploadEntry } from '../../../../src/api/client.ts'
import { accountRoutes } from '../../../../src/api/routes/account.ts'
import { nameRoutes } from '../../../../src/api/routes/names.ts'
import type { ClusterPeer } from '../../../../src/cluster/peer.ts'
import { candidates } from '../../../../src/pinset/reader/candidates.ts'
import { beginningPrefix } from '../../../../src/pinset/reader/pin-view.ts'
import { collect } from '../../../contract/values.ts'
import { EditingCluster } from '../../features/editing/editing-cluster.ts'
import { watched } from '../../features/repair/watched.ts'

const [day, name] = [86_400_000, 'users/ana/a']
const file = (path: string, size = 1): UploadEntry => ({ kind: 'file', path, content: new Uint8Array(size).fill(7) })
const folder = (...entries: UploadEntry[]) => ({ kind: 'folder', entries }) as const
const edit = (...entries: UploadEntry[]) => ({ kind: 'edit', entries }) as const

async function setUp (servers = 1) {
  const cluster = await EditingCluster.of(...Array.from({ length: servers }, () => ({})))
  const { peer, store } = cluster.at(0)
  const { inventory } = await watched(cluster.at(0))
  const records = new Map<string, TokenRecord>()
  const api = createApi(peer, {
    login: loginWith({ root: 'password' }),
    tokens: tokenGate({ find: async (id) => records.get(id) }),
    routes: [...nameRoutes, ...accountRoutes({ ...(peer as ClusterPeer).context, store }, inventory)]
  })
  const transport = localTransport(api)
  async function user (owner: string, maxBytes = 1_000_000) {
    const { token, record } = await newToken({ owner, scopes: ['publish'], maxBytes }, 0)
    records.set(record.id, record)
    const { names, account } = new ClusterClient({ transport, credentials: { token } })
    const get = async (path: string): Promise<readonly [number, string]> => {
      const request = new Request(`http://localhost${path}`, { headers: { authorization: `Bearer ${token}` } })
      const { response } = await cluster.run(api.fetch(request))
      return [response.status, await cluster.run(response.text())]
    }
    /** Publishes a version, and waits until every server has it. */
    const publish: typeof names.publish = async (...args) => {
      const result = await cluster.run(names.publish(...args))
      await cluster.pinnedOn(servers, CID.parse(result.version.cid))
      return result
    }
    const states = async () => (await cluster.run(collect(account.files()))).map(({ state }) => state)
    return { names, account, get, publish, states }
  }
  const admin = new ClusterClient({ transport, credentials: { user: 'root', password: 'password' } })
  return { cluster, peer, inventory, admin, user, ana: await user('ana') }
}

test('reports the usage that the quota counts, and the limits of the day', async () => {
  const { ana, user, cluster, admin } = await setUp()
  await (await user('ana2')).publish('users/ana2/a', new Uint8Array(500_000))
  for (const size of [100_000, 10]) await ana.publish(name, new Uint8Array(size))
  const resetsAt = (Math.floor(cluster.clock.now() / day) + 1) * day
  expect(await ana.account.get()).toEqual({
    owner: 'ana',
    prefix: 'users/ana/',
    names: 1,
    versions: 2,
    bytes: 165_536,
    maxBytes: 1_000_000,
    maxEntries: 100_000,
    today: { uploads: 2, maxUploads: 1000, bytes: 100_010, maxBytes: 2_000_000, resetsAt }
  })
  await expect(admin.account.get()).rejects.toMatchObject({ code: 400 })
  vi.spyOn(cluster.clock, 'now').mockReturnValue(resetsAt)
  expect(await ana.account.get()).toMatchObject({ bytes: 165_536, today: { uploads: 0, bytes: 0 } })
})

test("reveals neither other customers' names nor their equal content", async () => {
  const responses = []
  for (const hasOther of [false, true]) {
    const { ana, user } = await setUp()
    if (hasOther) await (await user('ben')).publish('users/ben/a', folder(file('x', 200_000)))
    const { changed, version: { size } } = await ana.publish(name, folder(file('x', 200_000)))
    responses.push([
      changed,
      size,
      await ana.states(),
      await ana.get('/account'),
      await ana.get('/account/files?name=users/ben/a'),
      await ana.get('/names/users%2Fben%2Fa/block')
    ])
  }
  expect(responses[1]).toEqual(responses[0])
})

test('serves only the blocks and the states of its own versions', async () => {
  const { ana, user } = await setUp()
  const { version: { cid } } = await (await user('ben')).publish('users/ben/a', 'private')
  await ana.publish(name, [new File(['one'], 'a'), new File(['two'], 'b')])
  const block = '/names/users%2Fana%2Fa/block'
  expect(await ana.get(`${block}?links=1`)).toEqual([200, 'two'])
  for (
    const [path, status] of [
      [`${block}?version=${cid}`, 404],
      [`${block}?links=2`, 404],
      [`${block}?links=0.0`, 404],
      [`${block}?links=-1`, 400],
      [`${block}?links=${cid}`, 400],
      [`${block}?links=${'0.'.repeat(128)}0`, 400],
      [`/account/files?name=${name}&version=${cid}`, 404],
      [`/account/files?version=${cid}`, 400]
    ] as const
  ) expect((await ana.get(path))[0], path).toBe(status)
})

test('waits until a version is safe, and reports a lost copy without naming the machine', async () => {
  const { ana, cluster } = await setUp(3)
  const { clock } = cluster
  const { version } = await ana.publish(name, 'text')
  await cluster.run(ana.account.waitUntilSafe(version, { clock }))
  expect(await ana.states()).toEqual(['safe'])

  for (const index of [1, 2]) await cluster.at(index).peer.stop()
  await clock.advance(60_000)
  const [, text] = await ana.get('/account/files')
  expect(JSON.parse(text)).toEqual({ name, version: version.cid, state: 'at_risk' })
  const waiting = ana.account.waitUntilSafe(version, { clock }).catch((error: unknown) => error)
  await clock.advance(15_000)
  expect(await cluster.run(waiting)).toMatchObject({
    name: 'NotSafeError',
    message: '"users/ana/a" has too few copies. Keep your own copy until it is safe'
  })
})

test('calls nothing safe if the server lacks changes, or has no entry for it', async () => {
  const { ana, inventory } = await setUp()
  const { version } = await ana.publish(name, 'text')
  const check = await inventory.check({ cids: [version.cid] })
  const spy = vi.spyOn(inventory, 'check').mockResolvedValueOnce({ ...check, caveats: ['behind'] })
    .mockResolvedValueOnce({ ...check, files: [] })
  for (const state of ['unknown', 'unknown', 'safe']) expect(await ana.states()).toEqual([state])
  spy.mockRejectedValueOnce(new Error('attic is offline'))
  expect(await ana.get('/account/files')).toEqual([500, expect.not.stringContaining('attic')])
})

test("reads a number of pins that depends only on the customer's own names", async () => {
  const { ana, user, cluster } = await setUp()
  const { store } = cluster.at(0)
  async function reads (): Promise<number> {
    let count = 0
    async function* counted<T> (chunks: AsyncIterable<readonly T[]>): AsyncGenerator<T[]> {
      for await (const chunk of chunks) {
        count += chunk.length
        yield [...chunk]
      }
    }
    const [entries, keys] = [store.entries.bind(store), store.keys.bind(store)]
    const [get, getMany] = [vi.spyOn(store, 'get'), vi.spyOn(store, 'getMany')]
    vi.spyOn(store, 'entries').mockImplementation((range) => counted(entries(range)))
    vi.spyOn(store, 'keys').mockImplementation((range) => counted(keys(range)))
    await ana.account.get()
    await collect(ana.account.files())
    count += get.mock.calls.length + getMany.mock.calls.flatMap(([wanted]) => wanted).length
    vi.restoreAllMocks()
    return count
  }
  await ana.publish(name, 'text')
  const [alone, other] = [await reads(), await user('ana2', 1e9)]
  for (let index = 0; index < 50; index++) await other.publish(`users/ana2/${index}`, 'text')
  expect(await reads()).toBeLessThanOrEqual(alone)
  for (const index of [1, 2, 3]) await ana.publish(`${name}${index}`, 'text')
  expect(await reads()).toBeGreaterThan(alone)
})

test('uses the index of names however many versions a customer has', async () => {
  const { ana, cluster, peer } = await setUp()
  const listed = vi.spyOn(peer.consensus.log.pinset, 'listed')
  await ana.account.get()
  const [filter = {}] = listed.mock.lastCall ?? []
  const { store } = cluster.at(0)
  const keys = Array.from({ length: 6000 }, (_, index) => `/test/${beginningPrefix(filter.namePrefix ?? '')}a/${index}`)
  await store.batch(keys.map((key) => ({ type: 'put', key, value: new Uint8Array() })))
  expect((await collect(await candidates(store, '/test/', filter) ?? expect.unreachable())).flat()).toHaveLength(6000)
})

test('uploads, removes and moves paths in its own names', async () => {
  const { ana } = await setUp()
  await ana.publish(name, folder(file('a', 2), file('b'), file('kept', 3)))
  const { version } = await ana.publish(name, { ...edit(file('c')), remove: ['b'], move: [{ from: 'a', to: 'd/a' }] })
  const sizeOf = async (path: string) => await ana.names.read(version, { path }).then(({ size }) => size, () => 'none')
  expect(await Promise.all(['a', 'b', 'c', 'd/a', 'kept'].map(sizeOf))).toEqual(['none', 'none', 1, 2, 3])
})
