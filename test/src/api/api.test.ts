import { sign } from 'hono/jwt'
import { base16 } from 'multiformats/bases/base16'
import { CID } from 'multiformats/cid'
import { expect, test } from 'vitest'
import type { ApiOptions } from '../../../src/api/api.ts'
import { createApi } from '../../../src/api/api.ts'
import { loginWith } from '../../../src/api/auth/auth.ts'
import { statusLineType } from '../../../src/api/http/stream.ts'
import { contentTypeOf, multipartBlob } from '../../../src/api/multipart/writer.ts'
import { alpha, MemoryCluster } from './memory-cluster.ts'

const cid = 'bafkreibpmsjuqdvcgjat6job2dyepgswvawrnlda6vlolommnivog6v5ky'

function setup (options: ApiOptions = {}) {
  const cluster = new MemoryCluster()
  const api = createApi(cluster, options)
  const call = async (
    method: string,
    path: string,
    headers: Record<string, string> = {},
    body: BodyInit | null = null,
    signal = new AbortController().signal
  ) => {
    const raw = await api.fetch({
      method,
      url: `http://x${path}`,
      headers: new Headers(headers),
      body: body === null ? null : new Response(body).body,
      signal
    })
    return {
      raw,
      status: raw.status,
      header: (name: string) => raw.response.headers.get(name),
      text: async () => await raw.response.text()
    }
  }
  return { cluster, api, call }
}

type Form = ReadonlyArray<readonly [path: string, content: string]>
const form = (...parts: Form): Form => parts
/** Encodes a form as a multipart body with its Content-Type header. */
function encodeForm (parts: Form): readonly [Record<string, string>, Blob] {
  const body = multipartBlob(
    parts.map(([path, content]) => ({ kind: 'file', path, content: new TextEncoder().encode(content) })),
    'FORM'
  )
  if (body === undefined) throw new Error('not a Blob')
  return [{ 'content-type': contentTypeOf('FORM') }, body]
}

test('redirects to the normalized path, never to another host', async () => {
  const { call } = setup()
  const location = async (path: string): Promise<string | null> => (await call('GET', path)).header('location')
  expect(await location('/id/?a=1')).toBe('/id?a=1')
  expect(await location('//evil.example/')).toBe('/evil.example')
  expect(await location('//evil.example/x')).toBe('/evil.example/x')
  expect((await call('POST', '/pins//recover')).status).toBe(301)
  expect((await call('DELETE', '/id/')).status).toBe(307)
})

test('responds with 405 for an unsupported method and 404 for an unknown path', async () => {
  const { call } = setup()
  for (
    const [method, path] of [
      ['POST', '/id'],
      ['HEAD', '/id'],
      ['OPTIONS', '/pins'],
      ['DELETE', '/pins'],
      ['GET', '/pins/ipfs/x/recover'],
      ['GET', '/token'],
      ['PUT', '/ipfs/x']
    ] as const
  ) expect((await call(method, path)).status, path).toBe(405)
  for (const path of ['/', '/nope', '/id/x', '/allocations/a/b', '/pins/xipfs/a/b', '/ipfs']) {
    expect((await call('GET', path)).status, path).toBe(404)
  }
  expect((await call('GET', '/monitor/metrics/%ff')).status).toBe(400)
})

test('uses the trailer or the last line to report an error that occurs partway through a list', async () => {
  const { cluster, call } = setup()
  for (let i = 0; i < 3; i++) {
    await call(
      'POST',
      `/pins/ipfs/${
        [
          'bafkreibm6jg3ux5qumhcn2b3flc3tyu6dmlb4xa7u5bf44yegnrjhc4yeq',
          cid,
          'QmX9skq5gAxy9CNxAtR66rw4paPNtTjkb5EmjkSqYPSZke'
        ][i]
      }`
    )
  }
  cluster.breakAfter = 2
  for (const path of ['/allocations', '/pins']) {
    const plain = await call('GET', path)
    expect((await plain.text()).trim().split('\n')).toHaveLength(2)
    expect(await plain.raw.trailers).toEqual([['X-Stream-Error', 'the listing broke']])
    const closed = await call('GET', path, { accept: statusLineType })
    expect(closed.header('content-type')).toBe(statusLineType)
    expect((await closed.text()).trim().split('\n').at(-1)).toBe(
      '{"stream_status":"failed","code":500,"message":"the listing broke"}'
    )
  }
  cluster.breakAfter = 0
  const failed = await call('GET', '/allocations')
  expect([failed.status, await failed.text()]).toEqual([500, '{"code":500,"message":"the listing broke"}\n'])
})

test('streams a list on demand and stops when the client disconnects', async () => {
  const { cluster, call } = setup()
  for (const each of [cid, 'QmX9skq5gAxy9CNxAtR66rw4paPNtTjkb5EmjkSqYPSZke']) await call('POST', `/pins/${each}`)
  const controller = new AbortController()
  const { raw } = await call('GET', '/allocations', {}, null, controller.signal)
  const reader = raw.response.body?.getReader()
  await reader?.read()
  controller.abort()
  await reader?.cancel()
  expect(cluster.aborted).toBe(1)
  expect(await raw.trailers).toEqual([['X-Stream-Error', '']])
})

test('reports the error in the trailer if the status query fails for one of several CIDs', async () => {
  const { cluster, call } = setup()
  const status = cluster.status.bind(cluster)
  cluster.status = async (requested) => {
    if (requested.toString() === cid) throw new Error('no answer')
    return await status(requested)
  }
  const result = await call('GET', `/pins?cids=${cid},QmX9skq5gAxy9CNxAtR66rw4paPNtTjkb5EmjkSqYPSZke`)
  expect(result.status).toBe(200)
  expect((await result.text()).trim().split('\n')).toHaveLength(1)
  expect(await result.raw.trailers).toEqual([['X-Stream-Error', 'no answer']])
  for (const cids of [`${cid},x`, `${cid},`, ',']) {
    expect((await call('GET', `/pins?cids=${cids}`)).status, cids).toBe(400)
  }
})

test('rejects an upload with invalid parameters or an invalid body before adding anything', async () => {
  const { cluster, call } = setup()
  const message = async (
    path: string,
    data: Form | string = form(['a', 'x']),
    type?: string
  ): Promise<readonly [number, string]> => {
    const [headers, body] = typeof data === 'string'
      ? [{ 'content-type': type ?? 'multipart/form-data; boundary=B' }, data] as const
      : encodeForm(data)
    const result = await call('POST', path, headers, body)
    return [result.status, (JSON.parse(await result.text()) as { message: string }).message]
  }
  expect(await message('/add?raw-leaves=yes')).toEqual([400, 'parameter raw-leaves invalid'])
  expect(await message('/add?cid-version=7')).toEqual([400, 'bad CID Version: unknown CID version: 7'])
  expect(await message('/add?shard=true&no-pin=true')).toEqual([
    400,
    'no-pin cannot be combined with shard, because shards must be pinned'
  ])
  expect((await message('/add?nocopy=true'))[0]).toBe(400)
  expect(await message('/add', '--B--\r\n')).toEqual([400, 'multipart: the body has no parts'])
  expect(await message('/add', '')).toEqual([400, 'multipart: unexpected EOF'])
  expect(await (await call('POST', '/add', { 'content-type': 'multipart/form-data; boundary=B' })).text()).toContain(
    'multipart: the body has no parts'
  )
  expect(await message('/add', 'x', 'multipart/form-data')).toEqual([
    400,
    'no multipart boundary param in Content-Type'
  ])
  expect(await message('/add?stream-channels=false', '--B\r\nContent-Disposition: form-data; filename="a"\r\n\r\ncut'))
    .toEqual([400, 'multipart: unexpected EOF'])
  expect(cluster.pinset.size).toBe(0)
})

test('uses the trailer or the last line to report an upload that fails after its first part', async () => {
  const { call } = setup()
  const cut = '--B\r\nContent-Disposition: form-data; filename="a"\r\n\r\ncut'
  const headers = { 'content-type': 'multipart/form-data; boundary=B' }
  const plain = await call('POST', '/add', headers, cut)
  expect([plain.status, await plain.text()]).toEqual([200, ''])
  expect(await plain.raw.trailers).toEqual([['X-Stream-Error', 'multipart: unexpected EOF']])
  const closed = await call('POST', '/add', { ...headers, accept: statusLineType }, cut)
  expect(await closed.text()).toBe('{"stream_status":"failed","code":500,"message":"multipart: unexpected EOF"}\n')
  const none = await call('POST', '/add?chunker=nope&stream-channels=false', ...encodeForm(form(['a', 'x'])))
  expect([none.status, await none.text()]).toEqual([
    500,
    '{"code":500,"message":"unrecognized chunker option: nope"}\n'
  ])
})

test('serves an added tree: files with range support, directories as JSON lines', async () => {
  const { call } = setup()
  const added = await call(
    'POST',
    '/add?stream-channels=false&wrap-with-directory=true',
    ...encodeForm(form(['d/page.html', '<b>0123456789</b>'], ['d/sub/b.txt', 'b'], ['e.bin', 'e']))
  )
  const root = (JSON.parse(await added.text()) as Array<{ cid: string }>).at(-1)?.cid ?? ''
  const listing = await call('GET', `/ipfs/${root}`)
  expect(listing.header('content-type')).toBe('application/x-ndjson; kind=directory')
  expect((await listing.text()).trim().split('\n').map((line) => JSON.parse(line) as unknown)).toEqual([
    { name: 'e.bin', cid: expect.any(String) as string, size: 1, type: 'file' },
    { name: 'd', cid: expect.any(String) as string, size: 18, type: 'directory' }
  ])
  const file = await call('GET', `/ipfs/${root}/d/page.html`)
  expect([file.status, file.header('content-type'), file.header('content-length'), await file.text()]).toEqual([
    200,
    'text/html; charset=utf-8',
    '17',
    '<b>0123456789</b>'
  ])
  // The sandbox prevents user content from running as a page of the API's origin.
  expect(file.header('content-security-policy')).toContain('sandbox')
  const part = await call('GET', `/ipfs/${root}/d/page.html`, { range: 'bytes=3-12' })
  expect([part.status, part.header('content-range'), await part.text()]).toEqual([206, 'bytes 3-12/17', '0123456789'])
  expect((await call('GET', `/ipfs/${root}/d/page.html`, { range: 'bytes=17-' })).status).toBe(416)
  const known = await call('GET', `/ipfs/${root}/d/page.html`, { 'if-none-match': file.header('etag') ?? '' })
  expect([known.status, known.header('etag')]).toEqual([304, file.header('etag')])
  expect((await call('GET', `/ipfs/${CID.parse(root).toString(base16)}/d/page.html`)).status).toBe(200)
  expect((await call('GET', `/ipfs/${root}/nope`)).status).toBe(404)
  expect((await call('GET', '/ipfs/nope')).status).toBe(400)
})

test('explains why a request to add or remove a peer is invalid', async () => {
  const { call } = setup()
  const message = async (body: string): Promise<string> =>
    (JSON.parse(await (await call('POST', '/peers', {}, body)).text()) as { message: string }).message
  expect(await message('{')).toBe('error decoding request body')
  expect(await message('{"peer_id":""}')).toBe('error decoding peer_id')
  expect(await message('x'.repeat(70_000))).toBe('request body too large')
  expect((await call('DELETE', '/peers/x')).status).toBe(400)
})

test('adds custom headers to all responses except redirects and 405 responses', async () => {
  const { call } = setup({ headers: { 'X-Extra': ['one', 'two'] } })
  for (const path of ['/id', '/nope', '/allocations']) {
    expect((await call('GET', path)).header('x-extra'), path).toBe('one, two')
  }
  for (const path of ['/id/', '//id']) expect((await call('GET', path)).header('x-extra'), path).toBeNull()
  expect((await call('PUT', '/id')).header('x-extra')).toBeNull()
})

test('allows neither wildcards nor the origin null while only exact origins are allowed', async () => {
  const origins = ['https://app.example.com', 'https://a.example.org', 'null']
  const allowedWith = async (isExactOnly: boolean) => {
    const allowedOrigins = ['https://app.example.com', 'https://*.example.org', 'null']
    const { call } = setup({ cors: { allowedOrigins, exactOriginsOnly: () => isExactOnly } })
    const responses = await Promise.all(origins.map(async (origin) => await call('GET', '/id', { origin })))
    return responses.flatMap(({ header }) => header('access-control-allow-origin') ?? [])
  }
  expect(await allowedWith(false)).toEqual(origins)
  expect(await allowedWith(true)).toEqual(['https://app.example.com'])
})

test('applies the CORS rules for origins, methods and headers', async () => {
  const { call } = setup({
    cors: {
      allowedOrigins: ['https://*.example.org'],
      allowedMethods: ['GET', 'POST'],
      allowedHeaders: ['Accept', 'Authorization'],
      maxAge: 90_500,
      allowCredentials: false
    }
  })
  const preflight = {
    origin: 'https://a.example.org',
    'access-control-request-method': 'POST',
    'access-control-request-headers': 'accept,authorization'
  }
  const allowed = await call('OPTIONS', '/pins/x', preflight)
  expect([
    allowed.status,
    allowed.header('access-control-allow-origin'),
    allowed.header('access-control-allow-methods'),
    allowed.header('access-control-allow-headers'),
    allowed.header('access-control-max-age'),
    allowed.header('access-control-allow-credentials')
  ]).toEqual([204, 'https://a.example.org', 'POST', 'accept,authorization', '90', null])
  for (const wrong of [
    { origin: 'https://example.org.evil' },
    { 'access-control-request-method': 'DELETE' },
    { 'access-control-request-headers': 'x-other' }
  ]) {
    const refused = await call('OPTIONS', '/id', { ...preflight, ...wrong })
    expect([refused.status, refused.header('access-control-allow-origin'), refused.header('vary')]).toEqual([
      204,
      null,
      'Origin, Access-Control-Request-Method, Access-Control-Request-Headers'
    ])
  }
  expect((await call('GET', '/id', { origin: 'https://b.example.org' })).header('access-control-allow-origin')).toBe(
    'https://b.example.org'
  )
  const elsewhere = await call('GET', '/id', { origin: 'https://evil.test' })
  expect([elsewhere.status, elsewhere.header('access-control-allow-origin'), elsewhere.header('vary')]).toEqual([
    200,
    null,
    'Origin'
  ])
})

test('requires Basic credentials or a token, except for health checks and preflights', async () => {
  const { call } = setup({ login: loginWith({ ana: 'secret', empty: '' }) })
  const basic = (text: string): Record<string, string> => ({ authorization: `Basic ${btoa(text)}` })
  const bearer = (token: string): Record<string, string> => ({ authorization: `bearer ${token}` })
  const refused = async (headers: Record<string, string>): Promise<readonly [number, string]> => {
    const result = await call('GET', '/id', headers)
    return [result.status, (JSON.parse(await result.text()) as { message: string }).message]
  }
  expect(await refused({})).toEqual([401, 'unauthorized: no auth provided'])
  for (const wrong of ['ana:wrong', 'bob:secret', 'empty:', ':', 'ana', 'toString:x', '__proto__:']) {
    expect(await refused(basic(wrong)), wrong).toEqual([401, 'unauthorized: access denied'])
  }
  expect((await call('GET', '/id')).raw.headers.filter(([name]) => name === 'Www-Authenticate')).toHaveLength(2)
  expect((await call('GET', '/id')).header('vary')).toBeNull()
  expect((await call('GET', '/id', basic('ana:secret'))).status).toBe(200)
  expect((await call('GET', '/health')).status).toBe(204)
  expect((await call('GET', '/health/ready')).status).toBe(200)
  expect((await call('POST', '/health/ready')).status).toBe(401)
  expect((await call('GET', '/health/graph')).status).toBe(401)
  expect((await call('OPTIONS', '/id', { origin: 'http://x', 'access-control-request-method': 'GET' })).status).toBe(
    204
  )

  const { token } = JSON.parse(await (await call('POST', '/token', basic('ana:secret'))).text()) as { token: string }
  expect((await call('GET', '/id', bearer(token))).status).toBe(200)
  expect((await call('POST', '/token', bearer(token))).status).toBe(200)
  const past = Math.floor(Date.now() / 1000) - 60
  const bad = [
    'x',
    `${token}x`,
    await sign({ iss: 'ana' }, 'wrong', 'HS256'),
    await sign({ iss: 'bob' }, 'secret', 'HS256'),
    await sign({}, 'secret', 'HS256'),
    await sign({ iss: 'empty' }, ' ', 'HS256'),
    await sign({ iss: 'ana', exp: past }, 'secret', 'HS256'),
    await sign({ iss: 'ana', nbf: past + 7200 }, 'secret', 'HS256'),
    `${btoa('{"alg":"none"}')}.${btoa('{"iss":"ana"}')}.`
  ]
  for (const each of bad) expect(await refused(bearer(each)), each).toEqual([401, 'unauthorized: invalid token'])
  expect((await call('GET', '/id', bearer(await sign({ iss: 'ana', exp: past + 7200 }, 'secret', 'HS512')))).status)
    .toBe(200)
})

test('accepts a web Request and returns a web Response', async () => {
  const { api } = setup()
  const { response } = await api.fetch(new Request('http://x/version'))
  expect([response.status, response.headers.get('content-type'), await response.json()]).toEqual([
    200,
    'application/json',
    { version: '1.1.6' }
  ])
  const data = new FormData()
  data.append('file', new Blob(['x']), 'a b.txt')
  const added = await api.fetch(new Request('http://x/add?stream-channels=false', { method: 'POST', body: data }))
  expect(await added.response.json()).toMatchObject([{ name: 'a b.txt', size: 1 }])
})

test('allocates a pin to the peers in user-allocations', async () => {
  const { call } = setup()
  const pin = JSON.parse(
    await (await call('POST', `/pins/${cid}?mode=direct&replication=1&user-allocations=${alpha.toString()}`)).text()
  ) as Record<string, unknown>
  // The Go implementation has a bug here and ignores `mode=direct` on this route. pinswarm applies it.
  expect(pin).toMatchObject({ mode: 'direct', max_depth: 0, allocations: [alpha.toString()] })
})

test('accepts a CID with whitespace, in uppercase, or as a path or gateway URL', async () => {
  const { call } = setup()
  const text = 'bafybeibm6jg3ux5qumhcn2b3flc3tyu6dmlb4xa7u5bf44yegnrjhc4yeq'
  for (const written of [
    `${text}%0A`,
    `%20${text}%0D%0A`,
    text.toUpperCase(),
    `ipfs/${text.toUpperCase()}`,
    encodeURIComponent(`https://ipfs.io/ipfs/${text}`)
  ]) {
    const result = await call('POST', `/pins/${written}`)
    expect([result.status, (JSON.parse(await result.text()) as { readonly cid: string }).cid], written).toEqual([
      200,
      text
    ])
  }
})
