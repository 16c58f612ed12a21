/** Tests `GET /invite`: the contents of the link, and which callers receive the secret. */
import { multiaddr } from '@multiformats/multiaddr'
import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import type { ApiOptions } from '../../../src/api/api.ts'
import { createApi, endpoints } from '../../../src/api/api.ts'
import { loginWith } from '../../../src/api/auth/auth.ts'
import type { TokenGate } from '../../../src/api/auth/token-gate.ts'
import type { Grant } from '../../../src/api/auth/tokens.ts'
import { ClusterClient, localTransport, webTransport } from '../../../src/api/client.ts'
import { decoded } from '../../../src/api/client/requests/route-call.ts'
import { peersApi } from '../../../src/api/definitions/peers.ts'
import type { Json } from '../../../src/base/encoding/go/json.ts'
import { browserAddresses } from '../../../src/network/join/browser-addresses.ts'
import { decodeJoinLink } from '../../../src/network/join/join-link.ts'
import { alpha, beta, MemoryCluster } from './memory-cluster.ts'

const secret = 'ab'.repeat(32)
const invitation = {
  clusterName: 'photos',
  secret,
  addresses: [multiaddr(`/ip4/127.0.0.1/tcp/9098/ws/p2p/${alpha.toString()}`)],
  trustedPeers: [alpha],
  allowLightPeers: true
}

interface Call {
  readonly headers?: Readonly<Record<string, string>>
  readonly remoteAddress?: string
  readonly query?: string
  readonly options?: ApiOptions
}
async function send ({ headers = { host: '127.0.0.1:9094' }, remoteAddress, query = '', options = {} }: Call) {
  const api = createApi(new MemoryCluster(), { invitation: () => invitation, ...options })
  const result = await api.fetch({
    method: 'GET',
    url: `http://localhost/invite${query}`,
    headers: new Headers(headers),
    body: null,
    remoteAddress,
    signal: new AbortController().signal
  })
  const text = await result.response.text()
  return {
    status: result.status,
    header: (name: string) => result.response.headers.get(name),
    text,
    hasSecret: text.includes('"has_secret":true'),
    link: result.status === 200 ? decodeJoinLink((JSON.parse(text) as { fragment: string }).fragment) : undefined
  }
}

describe('join links', () => {
  test("includes the peer's settings and the requested role", async () => {
    const { link, header } = await send({})
    expect(link).toMatchObject({ clusterName: 'photos', role: 'member', allowLightPeers: true })
    expect(link?.addresses.map(String)).toEqual(invitation.addresses.map(String))
    expect(link?.trustedPeers.toString()).toBe(alpha.toString())
    expect(header('cache-control')).toBe('no-store')
    expect((await send({ query: '?role=reader' })).link).toMatchObject({ role: 'reader' })
    expect((await send({ options: { invitation: () => ({ ...invitation, trustedPeers: '*' }) } })).link?.trustedPeers)
      .toBe('*')
  })

  test('returns a link through the client', async () => {
    const client = new ClusterClient({
      transport: localTransport(createApi(new MemoryCluster(), { invitation: () => invitation }))
    })
    const found = await client.invite({ role: 'reader' })
    expect(found).toMatchObject({ hasSecret: true, role: 'reader', clusterName: 'photos' })
    expect(found.addresses.map(String)).toEqual(invitation.addresses.map(String))
    expect(decodeJoinLink(found.fragment)?.secret).toBe(secret)
    expect(await client.invite({ secret: false })).toMatchObject({ hasSecret: false })
    const without = new ClusterClient({ transport: localTransport(createApi(new MemoryCluster())) })
    await expect(without.invite()).rejects.toMatchObject({ code: 404 })
  })

  test('responds with 400 to invalid parameters, and with 409 if there is no secret or no address for browsers', async () => {
    expect(await send({ query: '?role=king' })).toMatchObject({ status: 400 })
    expect(await send({ query: '?secret=maybe' })).toMatchObject({ status: 400 })
    expect(await send({ options: { invitation: () => ({ ...invitation, secret: '' }) } })).toMatchObject({
      status: 409,
      text: expect.stringContaining('cluster.secret is empty') as string
    })
    expect(await send({ options: { invitation: () => ({ ...invitation, addresses: [] }) } })).toMatchObject({
      status: 409,
      text: expect.stringContaining('listen_multiaddress') as string
    })
  })

  test('throws a decoding error for a malformed invite response', async () => {
    for (const value of [null, {}, { fragment: 'x', role: 'member' }, { fragment: 'join=x', role: 1 }] as const) {
      expect(() => decoded(peersApi.invite, value)).toThrow()
    }
    await fc.assert(fc.property(fc.jsonValue(), (value) => {
      try {
        decoded(peersApi.invite, value as Json)
      } catch (error) {
        expect(['DecodeError', 'InvalidValueError']).toContain((error as Error).name)
      }
    }))
  })
})

describe('cluster secret in join links', () => {
  const token = 'pwt_of-the-folder'
  const grants: Readonly<Record<string, Grant>> = {
    [token]: { owner: 'invite', scopes: ['invite'] },
    'pwt_reads': { owner: 'ana', scopes: ['read', 'pin', 'unpin'] },
    'pwt_admin': { owner: 'ben', scopes: ['admin'] }
  }
  const tokens: TokenGate = { check: async (text) => grants[text], limit: (cluster) => cluster }
  const bearer = (text: string) => ({ host: '127.0.0.1:9094', authorization: `Bearer ${text}` })

  /**
   * Requests that must not receive the secret. Many come from a loopback address, but a reverse proxy on the same
   * machine could have forwarded them for a remote client.
   */
  const unprivileged: Readonly<Record<string, Call>> = {
    'a program on this machine': { headers: { host: '127.0.0.1:9094' }, remoteAddress: '127.0.0.1' },
    'nginx with its default configuration': {
      headers: { host: '127.0.0.1:9094', connection: 'close' },
      remoteAddress: '127.0.0.1'
    },
    'a proxy that sets X-Forwarded-For': {
      headers: { host: '127.0.0.1:9094', 'x-forwarded-for': '8.8.8.8' },
      remoteAddress: '127.0.0.1'
    },
    'an IPv6 loopback client': { headers: { host: '[::1]:9094' }, remoteAddress: '::1' },
    'a Unix socket': { headers: { host: 'localhost' } },
    'a request without a Host header': { headers: {} },
    'a page without the token': {
      headers: { host: 'localhost:9094', origin: 'http://localhost:9094', 'sec-fetch-site': 'same-origin' },
      remoteAddress: '127.0.0.1'
    },
    'another machine': { headers: { host: '192.168.1.5:9094' }, remoteAddress: '192.168.1.77' },
    'a token with only the read, pin and unpin scopes': { headers: bearer('pwt_reads'), remoteAddress: '127.0.0.1' },
    'a token that does not exist': { headers: bearer('pwt_other'), remoteAddress: '127.0.0.1' }
  }
  test.each(Object.entries(unprivileged))('withholds the secret from %s', async (_name, call) => {
    for (const options of [{}, { tokens }]) {
      const { status, hasSecret, link, text } = await send({ ...call, options })
      expect([status, hasSecret, link?.secret, text.includes(secret)]).toEqual([200, false, undefined, false])
    }
  })

  test('gives the secret to any caller with an invite or admin token, even if the API has no authentication', async () => {
    for (const text of [token, 'pwt_admin']) {
      const call: Call = {
        options: { tokens },
        remoteAddress: '10.0.0.9',
        headers: { ...bearer(text), host: 'cluster.example' }
      }
      expect((await send(call)).link?.secret).toBe(secret)
      expect((await send({ ...call, query: '?secret=false' })).link?.secret).toBeUndefined()
    }
  })

  test('gives the secret to an in-process client, but not to an HTTP client without a token', async () => {
    const api = createApi(new MemoryCluster(), { invitation: () => invitation, tokens })
    expect(await new ClusterClient({ transport: localTransport(api) }).invite()).toMatchObject({ hasSecret: true })
    const overHttp: typeof fetch = async (input, init) => (await api.fetch(new Request(input, init))).response
    expect(await new ClusterClient({ transport: webTransport(overHttp) }).invite()).toMatchObject({ hasSecret: false })
    expect(await new ClusterClient({ credentials: { token }, transport: webTransport(overHttp) }).invite())
      .toMatchObject({ hasSecret: true })
  })

  test('with authentication, requires credentials or the invite token, and other routes reject that token', async () => {
    const options = { login: loginWith({ ana: 'pass' }), tokens }
    const remote: Call = {
      options,
      remoteAddress: '10.0.0.9',
      headers: { host: 'cluster.example', origin: 'https://pages.example' }
    }
    for (const authorization of [`Basic ${btoa('ana:pass')}`, `Bearer ${token}`]) {
      expect((await send({ ...remote, headers: { ...remote.headers, authorization } })).link?.secret).toBe(secret)
    }
    for (const authorization of [undefined, `Basic ${btoa('ana:wrong')}`, 'Bearer x']) {
      const refused = await send({
        options,
        remoteAddress: '127.0.0.1',
        headers: { host: '127.0.0.1:9094', ...authorization === undefined ? {} : { authorization } }
      })
      expect([refused.status, refused.text.includes('join=')]).toEqual([401, false])
    }
    const api = createApi(new MemoryCluster(), options)
    const statusOf = async (method: string, path: string) =>
      (await api.fetch(new Request(`http://localhost${path}`, { method, headers: bearer(token) }))).status
    for (const [method, pattern, operation] of endpoints) {
      if (['invite', 'health', 'ready'].includes(operation)) continue
      expect(await statusOf(method, pattern.replaceAll(/:\w+(\{[^}]*\})?/g, 'ipfs')), `${method} ${pattern}`).toBe(403)
    }
  })
})

const hash = 'uEiCXtSrrFwRNQLtH1nX9CRPPgm3Zp22IozyhaHSwMbtI5g'
const peer = `/p2p/${alpha.toString()}`

test('lists only addresses that a browser can dial, best first', () => {
  const listed = [
    `/ip4/127.0.0.1/tcp/1${peer}`,
    `/ip4/127.0.0.1/tcp/2/ws${peer}`,
    `/ip4/127.0.0.1/udp/3/webrtc-direct/certhash/${hash}${peer}`,
    `/ip4/10.0.0.5/udp/3/webrtc-direct/certhash/${hash}${peer}`,
    `/ip4/10.0.0.5/tcp/2/ws${peer}`,
    `/ip4/0.0.0.0/tcp/2/ws${peer}`,
    `/ip6/::/tcp/2/ws${peer}`,
    `/ip4/10.0.0.5/tcp/0/ws${peer}`,
    `/ip4/10.0.0.5/udp/3/webrtc-direct${peer}`,
    `/ip6/fe80::1/tcp/2/ws${peer}`,
    `/ip4/10.0.0.5/tcp/2/ws/p2p/${beta.toString()}/p2p-circuit${peer}`,
    `/dns4/cluster.example/tcp/443/tls/ws${peer}`,
    `/ip4/10.0.0.5/tcp/2/ws${peer}`
  ].map((text) => multiaddr(text))
  expect(browserAddresses(listed, [multiaddr('/dns4/cluster.example/tcp/443/tls/ws')]).map(String)).toEqual([
    `/dns4/cluster.example/tcp/443/tls/ws${peer}`,
    `/ip4/10.0.0.5/tcp/2/ws${peer}`,
    `/ip4/10.0.0.5/udp/3/webrtc-direct/certhash/${hash}${peer}`,
    `/ip4/127.0.0.1/tcp/2/ws${peer}`,
    `/ip4/127.0.0.1/udp/3/webrtc-direct/certhash/${hash}${peer}`
  ])
})

test('limits the addresses per transport, so that those for HTTPS pages are not crowded out', () => {
  const listed = ['tcp/2/ws', `udp/3/webrtc-direct/certhash/${hash}`].flatMap((transport) =>
    Array.from({ length: 10 }, (_, network) => multiaddr(`/ip4/172.${17 + network}.0.1/${transport}${peer}`))
  )
  const chosen = [0, 1, 2, 3].map((network) => `/ip4/172.${17 + network}.0.1`)
  expect(browserAddresses(listed).map(String)).toEqual([
    ...chosen.map((host) => `${host}/tcp/2/ws${peer}`),
    ...chosen.map((host) => `${host}/udp/3/webrtc-direct/certhash/${hash}${peer}`)
  ])
})
