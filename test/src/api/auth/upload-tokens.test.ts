/** Tests that an upload token reads and changes nothing outside its prefix, and stays within its limits. */
import { expect, test, vi } from 'vitest'
import { createApi } from '../../../../src/api/api.ts'
import { loginWith } from '../../../../src/api/auth/auth.ts'
import { type Scope, scopes } from '../../../../src/api/auth/scopes.ts'
import { tokenGate } from '../../../../src/api/auth/token-gate.ts'
import { type Grant, grantProblem, newToken, type TokenRecord } from '../../../../src/api/auth/tokens.ts'
import { ClusterClient, localTransport, type UploadEntry } from '../../../../src/api/client.ts'
import { nameRoutes } from '../../../../src/api/routes/names.ts'
import { silentLogger } from '../../../../src/base/component.ts'
import { MemoryStore } from '../../../../src/base/store/memory.ts'
import { prefixRange } from '../../../../src/base/store/store.ts'
import { readNames } from '../../../../src/content/versions/reader.ts'
import { saveSettings } from '../../../../src/features/publishing/account-limits.ts'
import { each } from '../../../contract/ipfs-connector.ts'
import { collect } from '../../../contract/values.ts'
import { EditingCluster } from '../../features/editing/editing-cluster.ts'

const quotaError = (text: string) => ({
  code: 403,
  errorCode: 'quota_exceeded',
  message: expect.stringContaining(text) as string
})
const fileOf = (content: AsyncIterable<Uint8Array>) =>
  ({ kind: 'file', entries: [{ kind: 'file', path: 'file', content }] }) as const

async function setUp (store = new MemoryStore()) {
  const cluster = await EditingCluster.of({ store })
  const { peer } = cluster.at(0)
  const records = new Map<string, TokenRecord>()
  const warn = vi.fn()
  const options = {
    login: loginWith({ root: 'password' }),
    tokens: tokenGate({ find: async (id) => records.get(id) }),
    log: { ...silentLogger.forComponent('api'), warn }
  }
  const api = createApi(peer, { ...options, routes: nameRoutes })
  async function user (owner: string, grant?: Partial<Grant>, transport = localTransport(api)) {
    const { token, record } = await newToken({ owner, scopes: ['publish'], maxBytes: 1_000_000, ...grant }, 0)
    records.set(record.id, record)
    const headers = new Headers({ authorization: `Bearer ${token}` })
    // Unlike `fetch`, this does not normalize the path.
    const send = async (method: string, path: string, json?: object): Promise<Response> =>
      (await api.fetch({
        method,
        url: `http://x${path}`,
        headers,
        body: json ? each([new TextEncoder().encode(JSON.stringify(json))]) : null,
        signal: new AbortController().signal
      }))
        .response
    return { ...new ClusterClient({ transport, credentials: { token } }).names, send }
  }
  return { api, cluster, peer, options, warn, user, ana: await user('ana') }
}

test("other users' names look the same whether or not they exist", async () => {
  const { ana, user } = await setUp()
  const other = await user('ana2')
  const { version } = await other.publish('users/ana2/secret', 'equal')
  await ana.publish('users/ana/own', 'equal')
  for (const prefix of [undefined, 'users/', 'users/ana', 'users/ana/o']) {
    expect(await collect(ana.list({ prefix }))).toMatchObject([{ name: 'users/ana/own' }])
  }
  for (const prefix of ['users/ana2', 'users/ana/../']) expect(await collect(ana.list({ prefix }))).toEqual([])

  for (const [method, pattern] of nameRoutes.filter(([, path]) => path.includes(':name'))) {
    const responseFor = async (name: string) => {
      const path = pattern.replace(':name', encodeURIComponent(name)).replace(/:path.*/, 'x')
      const response = await ana.send(
        method,
        `${path}?path=${version.content}&replaces=none`,
        pattern.endsWith('/blocks') ? { links: ['0'] } : undefined
      )
      return [response.status, await response.text()]
    }
    // An upload token cannot read the progress of any name.
    const status = pattern.endsWith('/progress') ? 403 : 404
    expect(await responseFor('users/ana2/secret')).toEqual([status, (await responseFor('users/ana2/missing'))[1]])
  }
  const own = '/names/users%2Fana%2Fown'
  for (
    const [method, path, status] of [
      ['GET', '/names/users%2Fana%2F..%2Fana2%2Fsecret/content', 404],
      ['GET', `${own}/content?version=${version.cid}`, 404],
      ['DELETE', `${own}?version=${version.cid}`, 404],
      ['GET', `${own}/content/../../${version.content}`, 400],
      ['GET', `${own}/content/%2E%2E%2Frecord.json`, 400],
      ['GET', `${own}/content/%2Fipfs%2F${version.content}`, 404]
    ] as const
  ) expect((await ana.send(method, path)).status, path).toBe(status)

  await ana.remove('users/ana/own')
  expect(await (await other.read(version)).text()).toBe('equal')
})

test('an upload token can have no other scope than share', () => {
  const problemWith = (scope: Scope) => grantProblem({ owner: 'ana', scopes: ['publish', scope], maxBytes: 1_000_000 })
  expect(scopes.filter((scope) => problemWith(scope) === undefined).toSorted()).toEqual(['publish', 'share'])
  expect(problemWith('read')).toContain('can be combined only with share')
})

test('reads its own files, folders and earlier versions', async () => {
  const { ana } = await setUp()
  const { version: first } = await ana.publish('users/ana/a.svg', [new File(['inner'], 'ü/100%.txt')])
  const { version } = await ana.update('users/ana/a.svg', () => '<svg/>')
  expect(version.keep).toBe(1)
  expect(await (await ana.read(first, { path: 'ü/100%.txt' })).text()).toBe('inner')
  await expect(ana.read(first)).rejects.toThrow('is a directory')
  const response = await ana.send('GET', '/names/users%2Fana%2Fa.svg/content')
  expect(await response.text()).toBe('<svg/>')
  expect(Object.fromEntries(response.headers)).toMatchObject({
    'content-type': 'image/svg+xml',
    'content-security-policy': expect.stringContaining('sandbox'),
    'cache-control': 'private, no-cache'
  })
})

test('publishes only bounded uploads with the default settings', async () => {
  const { ana, peer, cluster } = await setUp()
  const { version } = await ana.publish('users/ana/a', [new File(['a'], 'a')])
  await saveSettings(cluster.at(0).store, 'ana', { maxEntries: 1000 })
  await expect(ana.publish('users/ana/b', { kind: 'path', path: version.content })).rejects.toMatchObject({
    errorCode: 'forbidden'
  })
  const folder = (path: string): UploadEntry => ({ kind: 'directory', path })
  for (
    const content of [
      { kind: 'path', path: `${version.content}/a` },
      Array.from({ length: 1001 }, (_, index) => folder(`${index}`)),
      [folder('a/'.repeat(17))],
      [folder('a'.repeat(1025))]
    ] as const
  ) await expect(ana.publish('users/ana/a', content)).rejects.toMatchObject({ errorCode: 'forbidden' })
  for (
    const options of [
      { keep: 2 },
      { keepFor: 1 },
      { keepDaily: 1 },
      { keepMonthly: 1 },
      { hidden: ['.a'] },
      { replicationFactorMax: 9 },
      { share: true }
    ]
  ) {
    await expect(ana.publish('users/ana/a', 'b', options)).rejects.toMatchObject({ errorCode: 'forbidden' })
  }
  for (const name of ['users/ana/', 'users/ana/../ben/a', 'users/ana/..\\ben']) {
    await expect(ana.publish(name, 'b')).rejects.toMatchObject({ code: 400 })
  }
  expect(await collect(peer.pins())).toMatchObject([{ metadata: { owner: 'users/ana' } }])
})

test('the quota counts each version as at least 64 KiB, and a removal frees it', async () => {
  const ana = await (await setUp()).user('ana', { maxBytes: 2 * 65_536 })
  await ana.publish('users/ana/a', '1')
  const last = await ana.publish('users/ana/a', '2', { request: 'last' })
  await expect(ana.publish('users/ana/b', '3')).rejects.toMatchObject(quotaError('0 B of 131 kB is free'))
  expect(await ana.publish('users/ana/a', '2', { request: 'last' })).toEqual(last)
  await ana.remove('users/ana/a')
  await ana.publish('users/ana/b', '3')
})

test('stops an endless upload that announces a small size', async () => {
  const { ana } = await setUp()
  async function* zeros (): AsyncGenerator<Uint8Array> {
    for (;;) yield new Uint8Array(65_536)
  }
  await expect(ana.publish('users/ana/a', fileOf(zeros()), { size: 1 })).rejects.toMatchObject(quotaError('quota'))
  expect(await collect(ana.list())).toEqual([])
  await ana.publish('users/ana/a', new Uint8Array(900_000))
})

test('parallel uploads with several tokens share the quota of their owner', async () => {
  const { ana, user } = await setUp()
  const tokens = await Promise.all(Array.from({ length: 20 }, async () => await user('ana')))
  const results = await Promise.allSettled(
    tokens.map(async (each, index) => await each.publish(`users/ana/${index}`, new Uint8Array(100_000).fill(index)))
  )
  for (const result of results) {
    if (result.status === 'rejected') expect(result.reason).toMatchObject(quotaError('quota'))
  }
  expect(await collect(ana.list())).toHaveLength(10)
})

test('a stalled upload gives up its share of the quota after a minute', async () => {
  const { ana, cluster } = await setUp()
  const stalled = Promise.withResolvers<void>()
  async function* content (): AsyncGenerator<Uint8Array> {
    yield new Uint8Array(100_000)
    stalled.resolve()
    await new Promise(() => {})
  }
  const first = ana.publish('users/ana/file', fileOf(content()), { size: 900_000 }).catch((error: unknown) => error)
  await stalled.promise
  const retry = async () => await ana.publish('users/ana/file', new Uint8Array(900_000))
  await cluster.clock.advance(50_000)
  await expect(retry()).rejects.toMatchObject(quotaError('Other uploads of this user hold the rest'))
  await cluster.clock.advance(10_000)
  expect(await first).toMatchObject({ code: 400, message: expect.stringContaining('sent nothing') as string })
  await expect(retry()).resolves.toMatchObject({ changed: true })
})

test('refused uploads count against the daily bytes, also after a restart, unless they announce their size', async () => {
  const store = new MemoryStore()
  const before = await setUp(store)
  const large = new Uint8Array(2_000_000)
  const streamed = () => fileOf(each([large]))
  for (const content of [large, new File([large], 'a'), large, streamed(), streamed()]) {
    await expect(before.ana.publish('users/ana/a', content)).rejects.toMatchObject(quotaError('quota'))
  }
  await before.peer.stop()
  const { ana, user, cluster } = await setUp(store)
  const fitting = new Uint8Array(900_000)
  await expect(ana.publish('users/ana/a', fitting)).rejects.toMatchObject(quotaError('daily limit'))
  await (await user('ben')).publish('users/ben/a', fitting)

  vi.spyOn(cluster.clock, 'now').mockReturnValue(cluster.clock.now() + 86_400_000)
  await ana.publish('users/ana/a', fitting)
})

test('an owner can send 1,000 uploads per day', async () => {
  const store = new MemoryStore()
  const { ana, cluster } = await setUp(store)
  const value = new TextEncoder().encode(`${Math.floor(cluster.clock.now() / 86_400_000)} 999 0`)
  await store.batch([{ type: 'put', key: '/names/daily/users%2Fana%2F', value }])
  await ana.publish('users/ana/a', 'a')
  await expect(ana.publish('users/ana/b', 'b')).rejects.toMatchObject(quotaError('1,000 uploads'))
})

test('deletes the daily count of an owner after that day', async () => {
  const store = new MemoryStore()
  const { ana, user, cluster } = await setUp(store)
  await ana.publish('users/ana/a', 'a')
  vi.spyOn(cluster.clock, 'now').mockReturnValue(cluster.clock.now() + 86_400_000)
  await (await user('ben')).publish('users/ben/a', 'b')
  await cluster.clock.advance(3_600_000)
  expect((await collect(store.keys(prefixRange('/names/daily/')))).flat()).toEqual(['/names/daily/users%2Fben%2F'])
})

test('logs the cause of a failure instead of sending it', async () => {
  const store = new MemoryStore()
  const { ana, warn } = await setUp(store)
  vi.spyOn(store, 'get').mockRejectedValueOnce(new Error('cannot read /srv/private'))
  await expect(ana.publish('users/ana/a', 'a')).rejects.toMatchObject({
    code: 500,
    message: expect.not.stringContaining('/srv/private')
  })
  expect(warn.mock.calls.join()).toContain('/srv/private')
})

test('a listing of names reads the pinset once, unless the pins exceed its memory limit', async () => {
  const { ana, peer } = await setUp()
  for (const [index, name] of ['b', 'a', 'b', 'c', 'a'].entries()) await ana.publish(`users/ana/${name}`, `${index}`)
  const { pinset } = peer.consensus.log
  const listed = vi.fn(pinset.listed.bind(pinset))
  const states = await collect(readNames({ listed }))
  expect(states.map(({ versions }) => versions.length)).toEqual([2, 2, 1])
  expect(listed).toHaveBeenCalledOnce()
  for (const maxHeld of [0, 1, 2, 3, 4]) expect(await collect(readNames(pinset, {}, maxHeld))).toEqual(states)
})

test('after a network error, the client finds out whether the server refused the upload', async () => {
  const { api, user } = await setUp()
  const ana = await user('ana', {}, async (request) => {
    if (request.body instanceof Blob && request.body.size > 100_000) throw new TypeError('NetworkError')
    return await localTransport(api)(request)
  })
  await expect(ana.publish('users/ana/a', new Uint8Array(2_000_000))).rejects.toMatchObject(quotaError('the quota'))
  await expect(ana.publish('users/ana/a', new Uint8Array(200_000))).rejects.toThrow('NetworkError')
  expect(await collect(ana.list())).toEqual([])
})
