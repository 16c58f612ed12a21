import * as fc from 'fast-check'
import { CID } from 'multiformats/cid'
import { expect, test } from 'vitest'
import { loginWith } from '../../../../src/api/auth/auth.ts'
import { createPinsvcApi } from '../../../../src/api/pinsvc/pinsvc.ts'
import { pinsvcRoutes } from '../../../../src/api/pinsvc/routes.ts'
import type { ServiceOptions } from '../../../../src/api/service.ts'
import { InsufficientAllocationsError } from '../../../../src/base/errors.ts'
import { candidates } from '../../../contract/rest-api-cases.ts'
import { abortAfterNextPin, alpha, beta, MemoryCluster } from '../memory-cluster.ts'
import { inventoryOf } from './inventory.ts'

const cid = 'bafkreibpmsjuqdvcgjat6job2dyepgswvawrnlda6vlolommnivog6v5ky'
const other = 'bafkreibm6jg3ux5qumhcn2b3flc3tyu6dmlb4xa7u5bf44yegnrjhc4yeq'
const at = '2026-11-25T12:00:00'
const info = {
  source: 'IPFS cluster API',
  warning1: 'CID used for requestID. Conflicts possible',
  warning2: 'experimental'
}

interface PinStatus {
  readonly requestid: string
  readonly status: string
  readonly created: string
  readonly pin: {
    readonly cid: string,
    readonly name?: string,
    readonly origins?: readonly string[],
    readonly meta?: Readonly<Record<string, string>>
  }
  readonly delegates: readonly string[]
}
interface PinResults {
  readonly count: number
  readonly results: readonly PinStatus[]
}

function setup (options: ServiceOptions = {}) {
  const cluster = new MemoryCluster()
  cluster.now = () => Date.parse(`${at}.750Z`)
  const api = createPinsvcApi(cluster, { inventory: inventoryOf(() => 'pinned'), ...options })
  const call = async (method: string, path: string, body?: BodyInit | object, headers: Record<string, string> = {}) => {
    const bytes = body === undefined
      ? null
      : new Response(typeof body === 'string' || body instanceof Uint8Array ? body as BodyInit : JSON.stringify(body))
        .body
    const { response } = await api.fetch({
      method,
      url: `http://x${path}`,
      headers: new Headers(headers),
      body: bytes,
      signal: new AbortController().signal
    })
    const result = await response.text()
    return { status: response.status, headers: response.headers, text: result, json: (): unknown => JSON.parse(result) }
  }
  const list = async (query = ''): Promise<PinResults> => (await call('GET', `/pins${query}`)).json() as PinResults
  return { cluster, api, call, list }
}

const reason = (text: string): unknown => ({ error: { reason: text } })

test('queues, reports, lists and removes a pin', async () => {
  const { cluster, call, list } = setup()
  const created = expect.stringMatching(new RegExp(`^${at}\\.\\d{9}Z$`)) as string
  const pin = {
    cid,
    name: 'mine',
    origins: [`/ip4/10.0.0.1/tcp/4001/p2p/${alpha.toString()}`],
    meta: { app: 'x', __proto__key: 'y' }
  }
  const added = await call('POST', '/pins', pin)
  expect([added.status, added.headers.get('content-type')]).toEqual([202, 'application/json'])
  expect(added.json()).toEqual({ requestid: cid, status: 'queued', created, pin, delegates: [], info })
  const reported = await call('GET', `/pins/${cid}`)
  expect([reported.status, reported.json()]).toEqual([200, { ...added.json() as object, status: 'pinned' }])
  expect(await list()).toEqual({ count: 1, results: [reported.json()] })
  expect(cluster.pinset.get(cid)).toMatchObject({ name: 'mine', mode: 'recursive', metadata: pin.meta })
  const removed = await call('DELETE', `/pins/${cid}`)
  expect([removed.status, removed.text, removed.headers.get('content-type')]).toEqual([202, '', 'application/json'])
  expect(cluster.pinset.size).toBe(0)
  const gone = await call('DELETE', `/pins/${cid}`)
  expect([gone.status, gone.json()]).toEqual([404, reason('pin is not part of the pinset')])
  expect((await call('GET', `/pins/${cid}`)).json()).toEqual(reason('pin not found'))
  expect((await call('GET', '/pins')).text).toBe('{"count":0,"results":[]}\n')
})

test('lists the candidate peers in the details of an allocation error', async () => {
  const { cluster, call } = setup()
  cluster.pin = async () => {
    throw new InsufficientAllocationsError(2, 2, 1, candidates)
  }
  const refused = await call('POST', '/pins', { cid })
  expect([refused.status, refused.json()]).toEqual([500, {
    error: {
      reason: expect.stringMatching(/^not enough peers/) as string,
      details: `holds it already: alpha; no free space, or its IPFS does not answer: ${beta.toString()} and 299 more`
    }
  }])
})

test('omits unset pin fields, and formats errors as the Pinning Service API specifies', async () => {
  const { call } = setup({ login: loginWith({ ada: 'analytical' }) })
  const basic = { authorization: `Basic ${btoa('ada:analytical')}` }
  expect((await call('POST', '/pins', { cid }, basic)).json()).toMatchObject({ pin: { cid }, delegates: [] })
  expect(Object.keys(((await call('GET', `/pins/${cid}`, undefined, basic)).json() as PinStatus).pin)).toEqual(['cid'])
  const refused = await call('GET', '/pins')
  expect([refused.status, refused.json()]).toEqual([401, reason('unauthorized: no auth provided')])
  expect((await call('GET', '/nope', undefined, basic)).json()).toEqual(reason('not found'))
  const token = ((await call('POST', '/token', undefined, basic)).json() as { token: string }).token
  expect((await call('GET', '/pins', undefined, { authorization: `Bearer ${token}` })).status).toBe(200)
  expect((await call('GET', '/pins', undefined, { authorization: `Bearer ${token}x` })).json()).toEqual(
    reason('unauthorized: invalid token')
  )
  expect((await call('GET', '/health')).status).toBe(204)
  expect((await call('DELETE', '/pins', undefined, basic)).status).toBe(405)
})

test('every endpoint except /health rejects invalid credentials and leaves the pinset unchanged', async () => {
  const { cluster, call } = setup({ login: loginWith({ ada: 'analytical' }) })
  await cluster.pin(CID.parse(cid))
  for (const [method, path] of pinsvcRoutes.filter(([, pattern]) => pattern !== '/health')) {
    for (
      const [authorization, challenges] of [
        [undefined, 2],
        [`Basic ${btoa('ada:analytic')}`, 1],
        [`Basic ${btoa('bob:')}`, 1],
        ['Basic %', 1],
        ['Bearer x.y.z', 1],
        ['analytical', 2]
      ] as const
    ) {
      const result = await call(
        method,
        path.replace(':requestid', cid),
        method === 'POST' ? { cid: other } : undefined,
        authorization === undefined ? {} : { authorization }
      )
      expect([
        method,
        path,
        authorization,
        result.status,
        result.headers.get('www-authenticate')?.match(/realm/g)?.length
      ]).toEqual([method, path, authorization, 401, challenges])
      expect(result.text).toMatch(/^\{"error":\{"reason":"unauthorized: [a-z ]+"\}\}\n$/)
    }
  }
  expect([...cluster.pinset.keys()]).toEqual([cid])
})

test('replaces a pin with a new CID, or updates it in place if the CID is the same', async () => {
  const { cluster, call, list } = setup()
  await call('POST', '/pins', { cid, name: 'first', meta: { a: '1' } })
  expect((await call('POST', `/pins/${cid}`, { cid: other })).json()).toMatchObject({
    requestid: other,
    status: 'queued'
  })
  expect([...cluster.pinset.keys()]).toEqual([other])
  const same = await call('POST', `/pins/${other}`, { cid: other, name: 'renamed' })
  expect([same.status, (same.json() as PinStatus).pin.name]).toEqual([202, 'renamed'])
  expect((await list()).results.map(({ requestid, pin }) => [requestid, pin.name])).toEqual([[other, 'renamed']])
  for (const target of [cid, other]) {
    const absent = await call('POST', `/pins/${cid}`, { cid: target })
    expect([absent.status, absent.json()]).toEqual([404, reason('pin is not part of the pinset')])
  }
  expect([...cluster.pinset.keys()]).toEqual([other])
})

test('completes a replacement even if the client disconnects', async () => {
  const { cluster, api } = setup()
  await cluster.pin(CID.parse(cid))
  const abortSignal = abortAfterNextPin(cluster)
  await api.fetch({
    method: 'POST',
    url: `http://x/pins/${cid}`,
    headers: new Headers(),
    body: new Response(JSON.stringify({ cid: other })).body,
    signal: abortSignal
  })
  expect([...cluster.pinset.keys()]).toEqual([other])
})

test('returns the IPFS addresses of the allocated peers as delegates', async () => {
  const { cluster, call } = setup()
  const address = `/dns4/a.example/tcp/4001/p2p/${beta.toString()}`
  const metrics = cluster.metrics
  cluster.metrics = (name) =>
    metrics(name).map((metric) =>
      metric.peer.equals(alpha)
        ? {
          ...metric,
          value: JSON.stringify({ ipfs_id: beta.toString(), ipfs_addresses: ['/dns4/a.example/tcp/4001'] })
        }
        : metric
    )
  expect((await call('POST', '/pins', { cid })).json()).toMatchObject({ delegates: [address] })
})

test('rejects malformed requests with 400 and changes nothing', async () => {
  const { cluster, call } = setup()
  const bodies: Readonly<Record<string, string>> = {
    '': 'invalid JSON',
    '{': 'invalid JSON',
    '[]': 'pin: not an object',
    'null': 'pin: not an object',
    '{}': 'cid is missing',
    '{"cid":""}': 'cid is missing',
    '{"cid":1}': 'cid: not a string',
    '{"cid":"x"}': 'invalid cid: cid too short',
    [`{"cid":"${cid}","name":1}`]: 'name: not a string',
    [`{"cid":"${cid}","name":"${'x'.repeat(256)}"}`]: 'pin name is over 255 chars',
    [`{"cid":"${cid}","origins":["x"]}`]: 'origins: failed to parse multiaddr "x": must begin with /',
    [`{"cid":"${cid}","origins":["/ip4/x"]}`]: '',
    [`{"cid":"${cid}","origins":{}}`]: 'origins: not a list',
    [`{"cid":"${cid}","meta":{"a":1}}`]: 'metadata.a: not a string',
    [`{"cid":"${cid}","meta":[]}`]: 'metadata: not an object',
    [`{"cid":"${cid}"} x`]: 'invalid JSON'
  }
  await call('POST', '/pins', { cid: other })
  for (const [body, text] of Object.entries(bodies)) {
    for (const path of ['/pins', `/pins/${other}`]) {
      const result = await call('POST', path, body)
      expect(result.status, body).toBe(400)
      expect((result.json() as { error: { reason: string } }).error.reason, body).toContain(
        `error decoding request body: ${text}`
      )
    }
  }
  expect((await call('POST', '/pins', new Uint8Array([0x22, 0xff, 0x22]))).status).toBe(400)
  expect((await call('POST', '/pins', { cid, meta: { a: 'x'.repeat(300_000) } })).status).toBe(413)
  for (const method of ['GET', 'POST', 'DELETE']) {
    expect((await call(method, '/pins/nope', method === 'POST' ? { cid } : undefined)).json(), method).toEqual(
      reason('error decoding requestID: invalid cid: selected encoding not supported')
    )
  }
  expect([...cluster.pinset.keys()]).toEqual([other])
  for (const query of [
    'cid=x',
    `cid=${cid},`,
    `name=${'n'.repeat(256)}`,
    'status=nope',
    'status=,',
    'before=yesterday',
    'after=2026-13-01T00:00:00Z',
    'limit=-1',
    'limit=x',
    'limit=1.5',
    'meta={',
    'meta=[]',
    'meta={"a":1}',
    `cid=${Array.from({ length: 1001 }, (_, index) => index).join()}`
  ]) expect((await call('GET', `/pins?${query}`)).status, query).toBe(400)
})

test('accepts common filter notations, rejects malformed filters and ignores other parameters', async () => {
  const { call, list } = setup()
  await call('POST', '/pins', { cid, meta: { app: 'mine', kind: 'photo' } })
  await call('POST', '/pins', { cid: other, meta: { app: 'theirs' } })
  const found = async (query: string): Promise<readonly string[]> =>
    (await list(`?${query}`)).results.map(({ requestid }) => requestid)
  for (const query of [
    'meta[app]=mine',
    'meta%5Bapp%5D=mine',
    'meta[app]=mine&meta[kind]=photo',
    'meta[app]=mine&meta={"kind":"photo"}',
    'meta[kind]=photo&_=123',
    `cid[]=${cid}`,
    `cid[0]=${cid}`
  ]) expect(await found(query), query).toEqual([cid])
  for (const query of [
    'meta[app]=nobody',
    'meta[app]=mine&meta[kind]=song',
    'meta[app]=',
    'meta[__proto__]=x',
    'status[]=failed'
  ]) expect(await found(query), query).toEqual([])
  for (const query of [
    `cid[]=${cid}&cid[]=${other}`,
    `cid=${cid}&cid=${other}`,
    'status[]=failed&status[]=pinned',
    '_=123',
    'metabolism=1',
    'page=2',
    'cid=',
    'meta='
  ]) expect((await found(query)).toSorted(), query).toEqual([cid, other].toSorted())
  for (const query of [
    'meta[app]=mine&meta[app]=theirs',
    'meta[]=mine',
    'meta[a][b]=c',
    'meta.app=mine',
    'meta-app=mine',
    'metadata={"app":"mine"}',
    'Meta={"app":"mine"}',
    `cids=${cid}`,
    `CID=${cid}`,
    'cid[]=',
    'cid[a]=b',
    'name[]=x',
    'statuses=failed',
    'limit[]=1'
  ]) {
    const refused = await call('GET', `/pins?${query}`)
    expect([query, refused.status, refused.json()]).toEqual([query, 400, reason(expect.any(String) as string)])
  }
})

test('accepts a name of 255 Unicode characters', async () => {
  const { call, list } = setup()
  for (const name of ['x'.repeat(255), 'ü'.repeat(255), '🦊'.repeat(255)]) {
    expect((await call('POST', '/pins', { cid, name })).status).toBe(202)
    expect((await list(`?name=${encodeURIComponent(name)}`)).count).toBe(1)
  }
})

test('responds to an arbitrary body with 202 or 400, and pins only on 202', async () => {
  const near = fc.record(
    {
      cid: fc.oneof(fc.constant(cid), fc.anything()),
      name: fc.oneof(fc.string(), fc.anything()),
      meta: fc.oneof(fc.dictionary(fc.string(), fc.string()), fc.anything()),
      origins: fc.oneof(fc.constant([`/ip4/1.2.3.4/tcp/1`]), fc.anything())
    },
    { requiredKeys: [] }
  )
    .map((value) =>
      JSON.stringify(value, (_key, inner: unknown) => typeof inner === 'bigint' ? inner.toString() : inner)
    )
  await fc.assert(
    fc.property(fc.oneof(near, fc.string(), fc.json(), fc.uint8Array()), async (body) => {
      const { cluster, call } = setup()
      const result = await call('POST', '/pins', body)
      expect([202, 400]).toContain(result.status)
      expect(cluster.pinset.size).toBe(result.status === 202 ? 1 : 0)
      if (result.status === 400) expect(result.json()).toEqual({ error: { reason: expect.any(String) as string } })
      else expect([...cluster.pinset.keys()]).toEqual([(result.json() as PinStatus).requestid])
    }),
    { numRuns: 300 }
  )
})

test('responds to an arbitrary query with 200 or 400', async () => {
  const { call } = setup()
  await call('POST', '/pins', { cid })
  const names = fc.constantFrom(
    'cid',
    'name',
    'match',
    'status',
    'before',
    'after',
    'limit',
    'meta',
    'cid[]',
    'status[0]',
    'meta[app]',
    'meta['
  )
  await fc.assert(
    fc.property(
      fc.array(fc.tuple(names, fc.oneof(fc.string(), fc.json(), fc.constantFrom('pinned', '10', `${at}Z`, cid, '{}')))),
      async (pairs) => {
        const result = await call('GET', `/pins?${new URLSearchParams(pairs).toString()}`)
        expect([200, 400]).toContain(result.status)
        if (result.status === 200) expect((result.json() as PinResults).count).toBeLessThanOrEqual(1)
      }
    ),
    { numRuns: 300 }
  )
})

test('matches JSON field names case-insensitively, but preserves the case of meta keys', async () => {
  const { cluster, call } = setup()
  const result = await call(
    'POST',
    '/pins',
    `{"Cid":"${cid}","name":"first","Name":"Fotos","META":{"App":"b","app":"c"}}`
  )
  expect([result.status, (result.json() as PinStatus).pin]).toEqual([202, {
    cid,
    name: 'Fotos',
    meta: { App: 'b', app: 'c' }
  }])
  expect(cluster.pinset.get(cid)).toMatchObject({ name: 'Fotos', metadata: { App: 'b', app: 'c' } })
  expect(
    (await call(
      'POST',
      `/pins/${cid}`,
      `{"CID":"${other}","name":"x","Origins":["/ip4/10.0.0.1/tcp/4001/p2p/${alpha.toString()}"]}`
    )).json()
  ).toMatchObject({ pin: { cid: other, origins: [`/ip4/10.0.0.1/tcp/4001/p2p/${alpha.toString()}`] } })
})
