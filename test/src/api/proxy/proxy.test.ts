/**
 * Tests the IPFS proxy on an in-memory cluster: compares its responses with those recorded from the Go implementation,
 * and checks the cases in which Go has known bugs.
 */
import * as fc from 'fast-check'
import { CID } from 'multiformats/cid'
import { describe, expect, test, vi } from 'vitest'
import type { ApiRequest } from '../../../../src/api/http/response.ts'
import { ApiResponse } from '../../../../src/api/http/response.ts'
import type { ProxyOptions } from '../../../../src/api/proxy/proxy.ts'
import { createProxy } from '../../../../src/api/proxy/proxy.ts'
import { parseTarget } from '../../../../src/api/proxy/target.ts'
import recorded from '../../../vectors/rest/ipfs-proxy.json' with { type: 'json' }
import { abortAfterNextPin, MemoryCluster } from '../memory-cluster.ts'

const cid = 'bafkreibpmsjuqdvcgjat6job2dyepgswvawrnlda6vlolommnivog6v5ky'
const other = 'bafkreifjjcie6lypi6ny7amxnfftagclbuxndqonfipmb64f2km2devei4'
const lines = (...values: readonly unknown[]): string => values.map((value) => `${JSON.stringify(value)}\n`).join('')
const exposed = 'X-Stream-Output, X-Chunked-Output, X-Content-Length'

/** Creates a proxy in front of a mock kubo, and records the requests that reach the mock. */
function open (
  kubo: (request: ApiRequest) => ApiResponse | Promise<ApiResponse> = () =>
    new ApiResponse({ status: 200, body: 'from kubo' }),
  options: ProxyOptions = {}
) {
  const cluster = new MemoryCluster()
  const seen: string[] = []
  const forward = async (request: ApiRequest): Promise<ApiResponse> => {
    const path = request.url.replace('http://localhost', '')
    if (request.method === 'OPTIONS') {
      return new ApiResponse({
        status: 204,
        headers: [
          ['Vary', 'Origin, Access-Control-Request-Method, Access-Control-Request-Headers'],
          ...request.headers.get('origin') === null
            ? []
            : [['Access-Control-Allow-Origin', request.headers.get('origin') ?? ''] as const]
        ]
      })
    }
    seen.push(`${request.method} ${path}`)
    if (path === '/api/v0/version') {
      return new ApiResponse({
        status: 200,
        headers: [['Access-Control-Expose-Headers', exposed], ['X-Extra', 'one'], ['Server', 'kubo']],
        body: '{}'
      })
    }
    return await kubo(request)
  }
  const proxy = createProxy(cluster, { forward, resolve: async (path) => (await cluster.content(path)).cid }, options)
  const call = async (
    path: string,
    { method = 'POST', headers = {}, body = '' }: { method?: string, headers?: Record<string, string>, body?: string } =
      {}
  ) => {
    const result = await proxy.fetch({
      method,
      url: `http://localhost${path}`,
      headers: new Headers(headers),
      body: body === '' ? null : new Blob([body]).stream(),
      signal: new AbortController().signal
    })
    const text = await result.response.text()
    return { status: result.status, headers: result.headers, text, trailers: await result.trailers ?? [] }
  }
  return { cluster, proxy, seen, call }
}

const upload = (content: string): { readonly headers: Record<string, string>, readonly body: string } => ({
  headers: { 'Content-Type': 'multipart/form-data; boundary=XX' },
  body:
    `--XX\r\nContent-Disposition: form-data; name="file"; filename="a.txt"\r\nContent-Type: application/octet-stream\r\n\r\n${content}\r\n--XX--\r\n`
})

const serverHeaders = new Set(['content-length', 'connection', 'transfer-encoding', 'server'])
const comparable = (headers: Iterable<readonly string[]>): string[] =>
  [...headers].map(([name = '', value = '']) => `${name.toLowerCase()}: ${value}`).filter((line) =>
    !serverHeaders.has(line.split(':')[0] ?? '')
  ).toSorted()

test('matches the recorded Go response for every command', async () => {
  const { cluster, call } = open()
  for (const each of recorded) {
    if (!each.headers.some(([name, value]) => name === 'Server' && value?.startsWith('ipfs-cluster/ipfsproxy/'))) {
      continue
    }
    if (each.name === 'pin add /ipfs path') {
      cluster.contents.set('QmX9skq5gAxy9CNxAtR66rw4paPNtTjkb5EmjkSqYPSZke', { kind: 'file', bytes: new Uint8Array() })
    }
    const result = await call(each.request.path, {
      method: each.request.method,
      headers: { ...each.request.headers } as Record<string, string>,
      body: each.request.body
    })
    expect(result.status, each.name).toBe(each.status)
    expect(comparable(result.headers), each.name).toEqual(comparable(each.headers))
    // Compare the body only for some commands, because the others depend on the pinset, repo size and hashes, which
    // differ from the recording.
    if (/^(?:pin add|pin rm|pin ls (?:one|missing)|pin update)/.test(each.name)) {
      expect(result.text, each.name).toBe(each.body)
    } else if (/^(?:add|repo stat)/.test(each.name)) {
      // Go's proxy omits the fields of `repo/stat` that kubo's clients need.
      const text = result.text.replace(',"NumObjects":0,"RepoPath":"","Version":""', '')
      expect(text.replaceAll(/"(Hash|Size)":"[^"]*"|\d+/g, '$1'), each.name).toBe(
        each.body.replaceAll(/"(Hash|Size)":"[^"]*"|\d+/g, '$1')
      )
    } else {
      expect(
        () => result.text.split('\n').filter((line) => line !== '').map((line) => JSON.parse(line) as unknown),
        each.name
      ).not.toThrow()
    }
  }
})

describe('commands handled by the cluster', () => {
  test('pin/add pins every argument with the requested mode, and pin/ls reports that mode', async () => {
    const { cluster, call } = open()
    expect((await call(`/api/v0/pin/add?arg=${cid}&arg=${other}&recursive=false&name=two`)).text).toBe(
      JSON.stringify({ Pins: [cid, other] })
    )
    expect([...cluster.pinset.values()].map(({ mode, name }) => [mode, name])).toEqual([
      ['direct', 'two'],
      ['direct', 'two']
    ])
    expect((await call(`/api/v0/pin/ls?arg=${cid}`)).text).toBe(JSON.stringify({ Keys: { [cid]: { Type: 'direct' } } }))
    expect((await call('/api/v0/pin/ls?names=true')).text).toBe(
      JSON.stringify({ Keys: { [cid]: { Type: 'direct', Name: 'two' }, [other]: { Type: 'direct', Name: 'two' } } })
    )
    expect((await call('/api/v0/pin/ls?stream=true')).text).toBe(
      lines({ Cid: cid, Type: 'direct' }, { Cid: other, Type: 'direct' })
    )
    expect((await call(`/api/v0/pin/ls?s=true&arg=${cid}`)).text).toBe(JSON.stringify({ Cid: cid, Type: 'direct' }))
  })

  test('reads additional arguments from the body, as `ipfs pin add < list` sends them', async () => {
    const { cluster, call } = open()
    expect((await call(`/api/v0/pin/add?arg=${cid}`, upload(`${other}\r\n\n`))).text).toBe(
      JSON.stringify({ Pins: [cid, other] })
    )
    expect(JSON.parse((await call(`/api/v0/pin/rm?arg=${cid}`, upload(`${other}\nnonsense\n`))).text)).toMatchObject({
      Message: expect.stringContaining('Error parsing IPFS Path') as string
    })
    expect(JSON.parse((await call(`/api/v0/pin/rm?arg=${cid}`, upload('x'.repeat(17 * 2 ** 20)))).text)).toMatchObject({
      Message: 'the arguments exceed the limit of 16 MiB. Split them into several calls'
    })
    expect(cluster.pinset.size).toBe(2)
    expect((await call(`/api/v0/pin/rm?arg=${cid}`, upload(other))).text).toBe(JSON.stringify({ Pins: [cid, other] }))
  })

  test('accepts gateway URLs and ipfs:// URLs as CIDs', async () => {
    const { call } = open()
    for (const written of [`ipfs://${cid}`, `https://ipfs.io/ipfs/${cid}/`, `${cid}/`]) {
      expect(JSON.parse((await call(`/api/v0/pin/add?arg=${encodeURIComponent(written)}`)).text), written).toEqual({
        Pins: [cid]
      })
    }
  })

  test('pin/ls filters by type, name and multiple CIDs', async () => {
    const { call } = open()
    await call(`/api/v0/pin/add?arg=${cid}&recursive=false&name=the first`)
    await call(`/api/v0/pin/add?arg=${other}&name=second`)
    const [first, second] = [{ [cid]: { Type: 'direct' } }, { [other]: { Type: 'recursive' } }]
    const list = async (query: string): Promise<unknown> => JSON.parse((await call(`/api/v0/pin/ls?${query}`)).text)
    for (
      const query of ['', 'type=all', `arg=${cid}&arg=${other}`, `arg=/ipfs/${cid}&arg=${other}&arg=${cid}&type=all`]
    ) expect(await list(query), query).toEqual({ Keys: { ...first, ...second } })
    for (const query of ['type=direct', `type=direct&arg=${cid}`]) {
      expect(await list(query), query).toEqual({ Keys: first })
    }
    expect(await list('type=recursive')).toEqual({ Keys: second })
    expect(await list('name=first')).toEqual({ Keys: { [cid]: { Type: 'direct', Name: 'the first' } } })
    expect(await list('name=First&type=all')).toEqual({ Keys: {} })
    expect((await call(`/api/v0/pin/ls?stream=true&arg=${cid}&arg=${other}`)).text).toBe(
      `${JSON.stringify({ Cid: cid, Type: 'direct' })}\n${JSON.stringify({ Cid: other, Type: 'recursive' })}`
    )
    const failures = {
      [`arg=${cid}&arg=${other}&type=direct`]: `Error: path '${other}' is not pinned`,
      'type=lost': "invalid type 'lost', must be one of {direct, indirect, recursive, all}",
      'type=indirect': 'the cluster does not track indirect pins. Query kubo directly to list them'
    }
    for (const [query, Message] of Object.entries(failures)) {
      expect(await list(query)).toEqual({ Message, Code: 0, Type: 'error' })
    }
  })

  test('pin/rm with recursive=false does not remove recursive pins', async () => {
    const { cluster, call } = open()
    await call(`/api/v0/pin/add?arg=${cid}&recursive=false`)
    await call(`/api/v0/pin/add?arg=${other}`)
    expect(JSON.parse((await call(`/api/v0/pin/rm?arg=${cid}&arg=${other}&recursive=false`)).text)).toMatchObject({
      Message: `${other} is pinned recursively`
    })
    expect(cluster.pinset.size).toBe(2)
    expect((await call(`/api/v0/pin/rm?arg=${cid}&recursive=false`)).text).toBe(JSON.stringify({ Pins: [cid] }))
  })

  test('accepts a CID or IPFS path as an argument in the URL path', async () => {
    const { cluster, call, seen } = open()
    for (const path of [
      `/api/v0/pin/add/${cid}`,
      `/api/v0/pin/add/ipfs/${cid}`,
      `/api/v0/pin/add/${encodeURIComponent(`/ipfs/${cid}`)}`
    ]) {
      cluster.pinset.clear()
      expect((await call(path)).text, path).toBe(JSON.stringify({ Pins: [cid] }))
      expect([...cluster.pinset.keys()], path).toEqual([cid])
    }
    expect((await call(`/api/v0/pin/rm/${cid}`, { method: 'PUT' })).text).toBe(JSON.stringify({ Pins: [cid] }))
    expect(seen).toEqual(['POST /api/v0/version'])
  })

  test('intercepts a command whose path is percent-encoded', async () => {
    const { cluster, call, seen } = open()
    expect((await call(`/api/v0/pin%2Fadd?arg=${cid}`)).text).toBe(JSON.stringify({ Pins: [cid] }))
    expect((await call(`/api/v0/%70in/add%2F${other}`)).text).toBe(JSON.stringify({ Pins: [other] }))
    expect([...cluster.pinset.keys()]).toEqual([cid, other])
    expect((await call('/api/v0/pin%ZZ')).text).toBe('from kubo')
    expect(seen).toEqual(['POST /api/v0/version', 'POST /api/v0/pin%ZZ'])
  })

  test('pins nothing if any argument is invalid', async () => {
    const { cluster, call } = open()
    expect(await call(`/api/v0/pin/add?arg=${cid}&arg=nothing`)).toMatchObject({
      status: 500,
      text: JSON.stringify({
        Message: 'Error parsing IPFS Path: invalid path "nothing": path does not have enough components',
        Code: 0,
        Type: 'error'
      })
    })
    expect(cluster.pinset.size).toBe(0)
  })

  test('leaves a pin unchanged when it is updated to the same CID', async () => {
    const { cluster, call } = open()
    expect((await call(`/api/v0/pin/update?arg=${cid}&arg=${cid}`)).text).toContain('pin is not part of the pinset')
    await cluster.pin(CID.parse(cid), {
      name: 'mine',
      metadata: { a: 'b' },
      replicationFactorMin: 1,
      replicationFactorMax: 1
    })
    const pins = [...cluster.pinset.values()]
    expect((await call(`/api/v0/pin/update?arg=${cid}&arg=${cid}`)).text).toBe(JSON.stringify({ Pins: [cid, cid] }))
    expect([...cluster.pinset.values()]).toEqual(pins)
    expect((await call(`/api/v0/pin/update?arg=${cid}&arg=${other}&unpin=false`)).status).toBe(200)
    expect([...cluster.pinset.keys()].toSorted()).toEqual([cid, other].toSorted())
  })

  test('completes an update even if the client disconnects', async () => {
    const { cluster, proxy } = open()
    await cluster.pin(CID.parse(cid))
    await proxy.fetch({
      method: 'POST',
      url: `http://localhost/api/v0/pin/update?arg=${cid}&arg=${other}`,
      headers: new Headers(),
      body: null,
      signal: abortAfterNextPin(cluster)
    })
    expect([...cluster.pinset.keys()]).toEqual([other])
  })

  test('pin/update responds with 400 and names the missing argument', async () => {
    const { call } = open()
    expect(await call('/api/v0/pin/update')).toMatchObject({
      status: 400,
      text: JSON.stringify({ Message: 'argument "from-path" is required', Code: 0, Type: 'error' })
    })
    expect(await call(`/api/v0/pin/update?arg=${cid}`)).toMatchObject({
      status: 400,
      text: JSON.stringify({ Message: 'argument "to-path" is required', Code: 0, Type: 'error' })
    })
  })

  test('reports a pin/ls failure in the trailer when streaming, and as an error response when not', async () => {
    const { cluster, call } = open()
    await call(`/api/v0/pin/add?arg=${cid}&arg=${other}`)
    cluster.breakAfter = 1
    expect(await call('/api/v0/pin/ls?stream=true')).toMatchObject({
      status: 200,
      trailers: [['X-Stream-Error', 'the listing broke']]
    })
    expect(await call('/api/v0/pin/ls')).toMatchObject({
      status: 500,
      text: JSON.stringify({ Message: 'the listing broke', Code: 0, Type: 'error' })
    })
  })

  test.each(['', '?stream=true'])(
    'pin/ls%s closes the pinset iterator if the client stops reading after the first chunk',
    async (query) => {
      const { cluster, call, proxy } = open()
      await call(`/api/v0/pin/add?arg=${cid}`)
      const [pin] = cluster.pinset.values()
      let released = false
      cluster.pins = async function* () {
        try {
          while (pin !== undefined) yield pin
        } finally {
          released = true
        }
      }
      const result = await proxy.fetch({
        method: 'POST',
        url: `http://localhost/api/v0/pin/ls${query}`,
        headers: new Headers(),
        body: null,
        signal: new AbortController().signal
      })
      for await (const _ of result.body as AsyncIterable<Uint8Array>) break
      expect(released).toBe(true)
    }
  )
})

describe('add', () => {
  test('rejects unsupported or invalid options and adds nothing', async () => {
    const { cluster, call } = open()
    const useCar = 'omit it. To keep the CID from another program, add its CAR file with `pinswarm add --format car`'
    const useAttributes =
      'set it on the files, and use `pinswarm add` or this call with `--preserve-mode --preserve-mtime`'
    const refused = (query: string, remedy: string) => [
      query,
      `${query.split('=', 1)[0]} is not supported when adding to cluster: ${remedy}`
    ]
    for (const [query, message] of [
      ...['inline=true&inline-limit=32', 'max-directory-links=5', 'max-hamt-fanout=16'].map((each) =>
        refused(each, useCar)
      ),
      ...['mode=420', 'mtime=1'].map((each) => refused(each, useAttributes)),
      refused('to-files=/a', 'to add files to a folder, use `pinswarm name put`'),
      [
        'nocopy=true',
        'nocopy is not supported when adding to cluster: omit it, because other peers cannot read the files on this machine'
      ],
      ['max-file-links=1', 'max-file-links must be from 2 to 8192'],
      ['pin=false&pin-name=x', 'pin-name option requires pin to be set'],
      [`pin-name=${'x'.repeat(256)}`, 'pin name is over 255 bytes']
    ]) {
      expect(await call(`/api/v0/add?${query}`, upload('x')), query).toMatchObject({
        status: 500,
        text: JSON.stringify({ Message: message, Code: 0, Type: 'error' })
      })
    }
    expect([cluster.pinset.size, cluster.contents.size]).toEqual([0, 0])
  })

  test('applies pin-name and accepts the options that the kubo CLI sends by default', async () => {
    const { cluster, call } = open()
    const query =
      'empty-dirs=true&encoding=json&fast-provide-root=true&inline-limit=32&pin=true&pin-name=my%20name&progress=false&stream-channels=true'
    expect((await call(`/api/v0/add?${query}`, upload('x'))).status).toBe(200)
    expect([...cluster.pinset.values()]).toMatchObject([{ name: 'my name' }])
  })

  test('rejects a non-multipart body and invalid option values', async () => {
    const { call } = open()
    expect(JSON.parse((await call('/api/v0/add')).text)).toMatchObject({
      Message: "error reading request: request Content-Type isn't multipart/form-data"
    })
    expect(JSON.parse((await call('/api/v0/add?raw-leaves=maybe', upload('x'))).text)).toMatchObject({
      Message: 'error parsing options:parameter raw-leaves invalid'
    })
  })

  test('rejects sharding combined with pin=false or no-pin=true', async () => {
    const { cluster, call } = open()
    for (const query of ['pin=false', 'no-pin=true']) {
      expect(JSON.parse((await call(`/api/v0/add?shard=true&${query}`, upload('x'))).text)).toMatchObject({
        Message: 'error parsing options:no-pin cannot be combined with shard, because shards must be pinned'
      })
    }
    expect([cluster.pinset.size, cluster.contents.size]).toEqual([0, 0])
  })

  test('completes the add even if the client stops reading the response', async () => {
    const { cluster, proxy } = open()
    const { headers, body } = upload('stay')
    const result = await proxy.fetch({
      method: 'POST',
      url: 'http://localhost/api/v0/add?progress=true',
      headers: new Headers(headers),
      body: new Blob([body]).stream(),
      signal: new AbortController().signal
    })
    const reader = (result.body as AsyncIterable<Uint8Array>)[Symbol.asyncIterator]()
    await reader.next()
    expect(cluster.pinset.size).toBe(0)
    await reader.return?.()
    await expect.poll(() => cluster.pinset.size).toBe(1)
  })
})

describe('block/put and dag/put', () => {
  test('pins the blocks that kubo stored, and reports failures in trailers', async () => {
    const { cluster, call, seen } = open(() =>
      new ApiResponse({ status: 200, body: lines({ Key: cid, Size: 3 }, { Key: other, Size: 4 }) })
    )
    const pin = cluster.pin.bind(cluster)
    cluster.pin = async (wanted, options) => {
      if (wanted.equals(CID.parse(cid))) throw new Error('no room')
      return await pin(wanted, options)
    }
    expect(await call('/api/v0/block/put?pin=true')).toMatchObject({
      status: 200,
      text: lines({ Key: cid, Size: 3 }, { Key: other, Size: 4 }),
      trailers: [['X-Stream-Error', 'no room']]
    })
    expect([...cluster.pinset.keys()]).toEqual([other])
    expect(seen.at(-1)).toMatch(/block\/put/)
  })

  test('dag/put tells kubo not to pin', async () => {
    const { cluster, call, seen } = open(() => new ApiResponse({ status: 200, body: lines({ Cid: { '/': cid } }) }))
    expect((await call('/api/v0/dag/put?store-codec=dag-cbor&pin=true')).text).toBe(lines({ Cid: { '/': cid } }))
    expect(seen).toContain('POST /api/v0/dag/put?store-codec=dag-cbor&pin=false')
    expect([...cluster.pinset.keys()]).toEqual([cid])
  })

  test('dag/import pins only the roots that are complete, and reports a refused pin with its root', async () => {
    const root = (each: string, PinErrorMsg: string) => ({ Root: { Cid: { '/': each }, PinErrorMsg } })
    const body = lines(root(cid, ''), root(other, 'a block is missing'), { Stats: { BlockCount: 1 } })
    const { cluster, call } = open(() => new ApiResponse({ status: 200, body }))
    await call('/api/v0/dag/import?pin-roots=false')
    expect(cluster.pinset.size).toBe(0)
    expect((await call('/api/v0/dag/import')).text).toBe(body)
    expect([...cluster.pinset.keys()]).toEqual([cid])
    vi.spyOn(cluster, 'pin').mockRejectedValue(new Error('refused'))
    expect((await call('/api/v0/dag/import')).text).toContain(lines(root(cid, 'refused')))
  })

  test('forwards kubo errors, and fails on a malformed kubo response', async () => {
    const refused = open(() => new ApiResponse({ status: 400, headers: [['Content-Type', 'text/plain']], body: 'no' }))
    expect(await refused.call('/api/v0/block/put?pin=true')).toMatchObject({ status: 400, text: 'no' })
    const strange = open(() => new ApiResponse({ status: 200, body: '{"Key":"x"}\n' }))
    expect(await strange.call('/api/v0/block/put?pin=true')).toMatchObject({
      status: 500,
      text: JSON.stringify({ Message: 'invalid cid: cid too short', Code: 0, Type: 'error' })
    })
    expect(strange.cluster.pinset.size).toBe(0)
  })
})

describe('requests from web pages', () => {
  /** Creates a proxy whose mock kubo allows one origin, or all origins. */
  const guarded = (allowed: string) => {
    const cluster = new MemoryCluster()
    const proxy = createProxy(cluster, {
      resolve: async () => CID.parse(cid),
      forward: async ({ method, headers }) =>
        new ApiResponse({
          status: 204,
          headers: method === 'OPTIONS' && [headers.get('origin'), '*'].includes(allowed)
            ? [['Access-Control-Allow-Origin', allowed]]
            : []
        })
    })
    const pin = async (headers: Record<string, string>, path = `pin/add?arg=${cid}`): Promise<number> =>
      (await proxy.fetch({
        method: 'POST',
        url: `http://localhost/api/v0/${path}`,
        headers: new Headers(headers),
        body: null,
        signal: new AbortController().signal
      })).status
    return { cluster, pin }
  }
  const page = 'https://pins.example'
  const browser = 'Mozilla/5.0 (X11) Firefox/140.0'

  test('rejects changes from origins that kubo does not allow, but permits listing', async () => {
    const { cluster, pin } = guarded(page)
    for (const headers of [
      { origin: 'https://evil.example' },
      { origin: 'null' },
      { referer: 'https://evil.example/x' },
      { referer: 'x' },
      { 'user-agent': browser },
      { origin: page, referer: 'https://evil.example/' },
      { host: 'evil.example:9095', origin: 'http://evil.example:9095' }
    ] as Array<Record<string, string>>) {
      expect(await pin(headers), JSON.stringify(headers)).toBe(403)
      expect(await pin(headers, 'pin/ls')).toBe(200)
    }
    expect(cluster.pinset.size).toBe(0)
    for (const headers of [
      { origin: page },
      { referer: `${page}/x`, 'user-agent': browser },
      { host: 'localhost:9095', origin: 'http://localhost:9095' },
      { 'user-agent': 'curl/8' },
      { 'user-agent': `${browser} Electron/39` }
    ] as Array<Record<string, string>>) expect(await pin(headers), JSON.stringify(headers)).toBe(200)
    expect(await guarded('*').pin({ origin: 'https://any.example' })).toBe(200)
  })
})

describe('requests forwarded to kubo', () => {
  test('forwards requests and responses unchanged', async () => {
    const { call, seen } = open(() => new ApiResponse({ status: 418, headers: [['X-Own', 'yes']], body: 'tea' }))
    const requests = [
      ['POST', '/api/v0/cat?arg=a%2Fb'],
      ['HEAD', '/api/v0/pin/ls'],
      ['OPTIONS', '/webui'],
      ['DELETE', `/api/v0/pin/add?arg=${cid}`],
      ['GET', '/ipfs//x/../y'],
      ['POST', '/api/v0/block/put?x=1'],
      ['POST', '/api/v0/dag/put?pin=false'],
      ['POST', '/api/v1/pin/ls'],
      ['POST', '/pin/ls']
    ] as const
    for (const [method, path] of requests.filter(([each]) => each !== 'OPTIONS')) {
      expect(await call(path, { method })).toMatchObject({ status: 418, headers: [['X-Own', 'yes']], text: 'tea' })
    }
    expect(seen).toEqual(requests.filter(([each]) => each !== 'OPTIONS').map((each) => each.join(' ')))
  })

  test('responds with a kubo-style 502 if kubo is down, while cluster commands keep working', async () => {
    const cluster = new MemoryCluster()
    const proxy = createProxy(cluster, {
      forward: async () => {
        throw new Error('connection refused')
      },
      resolve: async () => {
        throw new Error('down')
      }
    })
    const fetch = async (path: string): Promise<readonly [number, string]> => {
      const result = await proxy.fetch(new Request(`http://localhost${path}`, { method: 'POST' }) as ApiRequest)
      return [result.status, await result.response.text()]
    }
    expect(await fetch('/api/v0/id')).toEqual([
      502,
      JSON.stringify({ Message: 'connection refused', Code: 0, Type: 'error' })
    ])
    expect(await fetch(`/api/v0/pin/add?arg=${cid}`)).toEqual([200, JSON.stringify({ Pins: [cid] })])
  })

  test("copies kubo's response headers, including the CORS headers for the request's origin, and caches them", async () => {
    let now = 0
    const { call, seen } = open(undefined, {
      extractHeadersExtra: ['x-extra', 'Server'],
      extractHeadersTtl: 1000,
      clock: { now: () => now, sleep: async () => {} }
    })
    const get = async () =>
      new Headers(
        (await call('/api/v0/pin/ls', { headers: { Origin: 'http://a.example' } })).headers.map(([name, value]) =>
          [name, value] as [string, string]
        )
      )
    const headers = await get()
    expect([
      headers.get('access-control-allow-origin'),
      headers.get('x-extra'),
      headers.get('access-control-expose-headers'),
      headers.get('content-type')
    ]).toEqual(['http://a.example', 'one', exposed, 'application/json'])
    expect(headers.get('server')).toMatch(/^ipfs-cluster\/ipfsproxy\/1\.1\.6/)
    now = 999
    await get()
    expect(seen).toEqual(['POST /api/v0/version'])
    now = 1000
    await get()
    expect(seen).toEqual(['POST /api/v0/version', 'POST /api/v0/version'])
    // Setting the clock back must also expire the cache.
    now = -100_000
    await get()
    expect(seen).toHaveLength(3)
  })
})

test('given an arbitrary argument, pin/add either pins it or returns an error and pins nothing', async () => {
  const { cluster, call } = open()
  await fc.assert(
    fc.property(
      fc.oneof(
        fc.string({ unit: 'binary' }),
        fc.constantFrom(cid, `/ipfs/${cid}`, `/ipns/x`, '/ipld', `${cid}/a//b/`),
        fc.array(fc.constantFrom('/', 'ipfs', 'ipns', cid, '..', '%', ' ')).map((parts) => parts.join(''))
      ),
      async (text) => {
        cluster.pinset.clear()
        let target: ReturnType<typeof parseTarget> | undefined
        try {
          target = parseTarget(text)
        } catch (error) {
          expect((error as Error).message).toMatch(/^invalid path "/)
        }
        if (target !== undefined && 'path' in target) expect(parseTarget(target.path)).toEqual(target)
        const { status, text: body } = await call(`/api/v0/pin/add?arg=${encodeURIComponent(text.toWellFormed())}`)
        expect([200, 500]).toContain(status)
        expect(cluster.pinset.size).toBe(status === 200 ? 1 : 0)
        if (status !== 200) {
          expect(JSON.parse(body)).toMatchObject({ Code: 0, Type: 'error' })
        }
      }
    ),
    { numRuns: 200 }
  )
})
