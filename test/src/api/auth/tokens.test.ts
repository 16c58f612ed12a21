/** Tests scoped tokens on the REST API and the Pinning Service API. */
import * as fc from 'fast-check'
import { CID } from 'multiformats/cid'
import { expect, test } from 'vitest'
import { createApi, endpoints } from '../../../../src/api/api.ts'
import { loginWith } from '../../../../src/api/auth/auth.ts'
import { scopes } from '../../../../src/api/auth/scopes.ts'
import { tokenGate } from '../../../../src/api/auth/token-gate.ts'
import type { Grant, TokenRecord } from '../../../../src/api/auth/tokens.ts'
import { checkToken, decodeTokens, encodeTokens, newToken } from '../../../../src/api/auth/tokens.ts'
import { allRoutes } from '../../../../src/api/definitions/all.ts'
import { createPinsvcApi } from '../../../../src/api/pinsvc/pinsvc.ts'
import type { Api } from '../../../../src/api/service.ts'
import { systemClock } from '../../../../src/base/component.ts'
import type { Pin, PinOptions } from '../../../../src/model/pin/pin.ts'
import { defaultPinOptions } from '../../../../src/model/pin/pin.ts'
import { MemoryCluster } from '../memory-cluster.ts'

const cids = [
  'bafkreibpmsjuqdvcgjat6job2dyepgswvawrnlda6vlolommnivog6v5ky',
  'QmUaFyXjZUNaUwYF8rBtbJc7fEJ46aJXvgV8z2HHs6jvmJ',
  'bafkreigh2akiscaildcqabsyg3dfr6chu3fgpregiymsck7e7aqa4s52zy'
] as const

/** A mock cluster that emits pin events, as a real peer does. */
class EmittingCluster extends MemoryCluster {
  override async pin (cid: CID, options?: Partial<PinOptions>): Promise<Pin> {
    const pin = await super.pin(cid, options)
    this.emitter.emit('pin:added', pin)
    return pin
  }

  override async unpin (cid: CID): Promise<Pin> {
    const pin = await super.unpin(cid)
    this.emitter.emit('pin:removed', cid)
    return pin
  }
}

interface Reply {
  readonly status: number
  readonly text: string
}

async function send (api: Api, method: string, path: string, token: string, body?: string): Promise<Reply> {
  const { status, response } = await api.fetch(
    new Request(`http://x${path}`, {
      method,
      headers: { authorization: `Bearer ${token}` },
      ...body === undefined ? {} : { body }
    }) as unknown as Parameters<Api['fetch']>[0]
  )
  return { status, text: await response.text() }
}

async function setup (grant: Partial<Grant> = {}, expiresAt?: number) {
  const cluster = new EmittingCluster()
  const records = new Map<string, TokenRecord>()
  const issue = async (more: Partial<Grant> = {}) => {
    const { token, record } = await newToken({ owner: 'ana', scopes: ['admin'], ...grant, ...more }, 1000, expiresAt)
    records.set(record.id, record)
    return { token, id: record.id }
  }
  const options = {
    login: loginWith({ root: 'password' }),
    tokens: tokenGate({ find: async (id: string) => records.get(id) }),
    clock: { ...systemClock, now: () => 2000 }
  }
  return {
    cluster,
    records,
    issue,
    ...await issue(),
    rest: createApi(cluster, options),
    pinsvc: createPinsvcApi(cluster, options)
  }
}

test('responds to a token without scopes with a 403 naming the missing scope, except on health checks', async () => {
  const { rest, cluster, token } = await setup({ scopes: [] })
  for (const [method, pattern, operation] of endpoints) {
    const needed = allRoutes[operation].scopes
    const path = pattern.replace(/:namespace\{[^}]*\}/, 'ipfs').replace(/:cid|:path(\{.*\})?/, cids[0]).replace(
      /:\w+/,
      'x'
    )
    const reply = await send(rest, method, path, token)
    if (needed.length === 0) expect(reply.status, path).toBeLessThan(400)
    else {
      expect(reply.status, `${method} ${path}`).toBe(403)
      expect(reply.text).toContain(
        operation === 'token' ? 'cannot create other tokens' : `this token lacks the scope ${needed.join(', ')}`
      )
    }
  }
  expect(cluster.pinset.size).toBe(0)
})

test('grants each scope only its own routes, in both the REST and Pinning Service APIs', async () => {
  const { rest, pinsvc, issue } = await setup()
  const [read, pin, unpin] = [
    (await issue({ scopes: ['read'] })).token,
    (await issue({ scopes: ['pin'] })).token,
    (await issue({ scopes: ['unpin'] })).token
  ]
  const statusesFor = async (token: string) => [
    (await send(rest, 'POST', `/pins/${cids[0]}`, token)).status,
    (await send(rest, 'GET', '/allocations', token)).status,
    (await send(rest, 'DELETE', `/pins/${cids[0]}`, token)).status,
    (await send(pinsvc, 'POST', '/pins', token, JSON.stringify({ cid: cids[1] }))).status,
    (await send(pinsvc, 'GET', '/pins', token)).status,
    (await send(pinsvc, 'POST', `/pins/${cids[1]}`, token, JSON.stringify({ cid: cids[2] }))).status,
    (await send(pinsvc, 'DELETE', `/pins/${cids[1]}`, token)).status
  ]
  expect(await statusesFor(pin)).toEqual([200, 403, 403, 202, 403, 403, 403])
  expect(await statusesFor(read)).toEqual([403, 200, 403, 403, 200, 403, 403])
  expect(await statusesFor(unpin)).toEqual([403, 403, 200, 403, 403, 403, 202])
  expect(JSON.parse((await send(pinsvc, 'GET', '/pins', pin)).text)).toEqual({
    error: { reason: 'forbidden: this token lacks the scope read' }
  })
})

test('rejects a wrong, expired or revoked token without echoing it', async () => {
  const { rest, token, id, records } = await setup()
  expect((await send(rest, 'GET', '/id', token)).status).toBe(200)
  const wrong = [
    `${token.slice(0, -1)}${token.endsWith('A') ? 'B' : 'A'}`,
    `pwt_${'0'.repeat(16)}_${token.slice(21)}`,
    'pwt_',
    `${token}x`,
    (await setup({}, 1500)).token
  ]
  for (const each of wrong) {
    const reply = await send(rest, 'GET', '/id', each)
    expect(reply).toMatchObject({
      status: 401,
      text: expect.stringContaining('unauthorized: invalid token') as unknown
    })
    expect(reply.text).not.toContain(each.slice(4, 30) || 'pwt_')
  }
  const expired = await setup({}, 2000)
  expect((await send(expired.rest, 'GET', '/id', expired.token)).status).toBe(401)
  const valid = await setup({}, 2001)
  expect((await send(valid.rest, 'GET', '/id', valid.token)).status).toBe(200)
  records.delete(id)
  expect((await send(rest, 'GET', '/id', token)).status).toBe(401)
})

test('accepts a scoped token as the Basic auth password or user name', async () => {
  const { rest, token, records } = await setup({ scopes: ['read'] })
  const statusOf = async (credentials: string, path = '/id'): Promise<number> =>
    (await rest.fetch(
      new Request(`http://x${path}`, {
        method: path === '/id' ? 'GET' : 'POST',
        headers: { authorization: `Basic ${btoa(credentials)}` }
      }) as unknown as Parameters<Api['fetch']>[0]
    )).status
  expect([
    await statusOf(`any:${token}`),
    await statusOf(`:${token}`),
    await statusOf(`${token}:`),
    await statusOf(`root:${token}`)
  ]).toEqual([200, 200, 200, 200])
  expect([
    await statusOf(`root:${token}`, '/ipfs/gc'),
    await statusOf(`root:${token}`, '/token'),
    await statusOf(`root:${token}x`),
    await statusOf('root:pwt_')
  ]).toEqual([403, 403, 401, 401])
  records.clear()
  expect([await statusOf(`any:${token}`), await statusOf('root:password')]).toEqual([401, 200])
})

test('gives full access to tokens that were issued in exchange for Basic credentials', async () => {
  const { rest } = await setup({ scopes: [] })
  const basic = await rest.fetch(
    new Request('http://x/token', {
      method: 'POST',
      headers: { authorization: `Basic ${btoa('root:password')}` }
    }) as unknown as Parameters<Api['fetch']>[0]
  )
  const { token } = await basic.response.json() as { token: string }
  expect((await send(rest, 'POST', `/pins/${cids[0]}`, token)).status).toBe(200)
})

test("sets the token's owner on every pin and enforces its name prefix", async () => {
  const { rest, pinsvc, cluster, token } = await setup({ scopes: ['pin', 'unpin'], namePrefix: 'ana/' })
  await cluster.pin(CID.parse(cids[1]), { ...defaultPinOptions, name: 'bob/1' })
  expect((await send(rest, 'POST', `/pins/${cids[0]}?name=bob/1`, token)).status).toBe(403)
  expect((await send(rest, 'POST', `/pins/${cids[0]}`, token)).status).toBe(403)
  expect((await send(rest, 'POST', `/pins/ipfs/${cids[0]}/deep?name=ana/1`, token)).status).toBe(403)
  expect((await send(rest, 'DELETE', `/pins/ipns/x`, token)).status).toBe(403)
  expect((await send(rest, 'POST', `/pins/${cids[0]}?name=ana/1&meta-owner=bob&meta-a=b`, token)).status).toBe(200)
  expect(cluster.pinset.get(cids[0])?.metadata).toEqual({ owner: 'ana', a: 'b' })
  // Neither API lets the token overwrite or remove another owner's pin.
  expect((await send(rest, 'POST', `/pins/${cids[1]}?name=ana/2`, token)).status).toBe(403)
  expect((await send(rest, 'DELETE', `/pins/${cids[1]}`, token)).status).toBe(403)
  expect(
    (await send(pinsvc, 'POST', `/pins/${cids[1]}`, token, JSON.stringify({ cid: cids[2], name: 'ana/3' }))).status
  )
    .toBe(403)
  expect((await send(pinsvc, 'DELETE', `/pins/${cids[1]}`, token)).status).toBe(403)
  expect([...cluster.pinset.keys()].toSorted()).toEqual([cids[0], cids[1]].toSorted())
  // A replacement without a name keeps the old pin's name.
  expect(
    (await send(pinsvc, 'POST', `/pins/${cids[0]}`, token, JSON.stringify({ cid: cids[2], name: 'bob/2' }))).status
  )
    .toBe(403)
  expect((await send(pinsvc, 'POST', `/pins/${cids[0]}`, token, JSON.stringify({ cid: cids[2] }))).status).toBe(202)
  expect([...cluster.pinset.keys()].toSorted()).toEqual([cids[1], cids[2]].toSorted())
  expect((await send(rest, 'POST', `/pins/${cids[0]}?name=ana/1`, token)).status).toBe(200)
  expect((await send(rest, 'DELETE', `/pins/${cids[0]}`, token)).status).toBe(200)
})

test('refuses a name that contains the name prefix, but does not begin with it', async () => {
  const { rest, cluster, token } = await setup({ scopes: ['pin', 'unpin'], namePrefix: 'ana/' })
  await cluster.pin(CID.parse(cids[1]), { ...defaultPinOptions, name: 'diana/1' })
  expect((await send(rest, 'POST', `/pins/${cids[0]}?name=diana/2`, token)).status).toBe(403)
  expect((await send(rest, 'DELETE', `/pins/${cids[1]}`, token)).status).toBe(403)
  expect([...cluster.pinset.keys()]).toEqual([cids[1]])
})

test("counts the owner's existing and in-progress pins against the quota", async () => {
  const { rest, pinsvc, cluster, token } = await setup({ scopes: ['pin', 'unpin'], maxPins: 2 })
  await cluster.pin(CID.parse(cids[2]), { ...defaultPinOptions, metadata: { owner: 'ana' } })
  const both = await Promise.all(
    [cids[0], cids[1]].map(async (cid) => (await send(rest, 'POST', `/pins/${cid}`, token)).status)
  )
  expect(both.toSorted((a, b) => a - b)).toEqual([200, 403])
  const refused = await send(
    pinsvc,
    'POST',
    '/pins',
    token,
    JSON.stringify({ cid: both[0] === 200 ? cids[1] : cids[0] })
  )
  expect(JSON.parse(refused.text)).toEqual({ error: { reason: 'forbidden: quota exceeded: ana is limited to 2 pins' } })
  // Pinning a CID that is already pinned does not count against the quota again.
  expect((await send(rest, 'POST', `/pins/${cids[2]}?name=new`, token)).status).toBe(200)
  expect((await send(rest, 'DELETE', `/pins/${cids[2]}`, token)).status).toBe(200)
  expect(
    (await send(pinsvc, 'POST', '/pins', token, JSON.stringify({ cid: both[0] === 200 ? cids[1] : cids[0] }))).status
  ).toBe(202)
  expect((await send(rest, 'POST', `/pins/${cids[2]}`, token)).status).toBe(403)
})

test('releases the quota reservation if a pin fails', async () => {
  const { rest, token } = await setup({ scopes: ['pin'], maxPins: 1 })
  expect((await send(rest, 'POST', `/pins/${cids[0]}?replication-min=9&replication-max=9`, token)).status).toBe(500)
  expect((await send(rest, 'POST', `/pins/${cids[0]}`, token)).status).toBe(200)
})

test('round-trips token records without storing their secrets', async () => {
  const created = await newToken(
    { owner: 'ana', scopes: scopes.filter((scope) => scope !== 'publish'), namePrefix: 'a "b"', maxPins: 0 },
    1_700_000_000_000,
    1_800_000_000_000
  )
  const text = encodeTokens([created.record])
  expect(text).not.toContain(created.token.slice(21))
  expect(decodeTokens(text)).toEqual([created.record])
  expect(await checkToken({ find: async () => created.record }, created.token, 1_700_000_000_001)).toBe(created.record)
})

test('decoding an arbitrary token file either throws or returns valid records', async () => {
  const texts = fc.oneof(
    fc.string(),
    fc.json(),
    fc.record({
      tokens: fc.array(
        fc.record(
          { id: fc.string(), owner: fc.string(), scopes: fc.anything(), hash: fc.string(), created_at: fc.string() },
          { requiredKeys: [] }
        )
      )
    }).map((value) => JSON.stringify(value))
  )
  await fc.assert(fc.property(texts, (text) => {
    let tokens
    try {
      tokens = decodeTokens(text)
    } catch (error) {
      expect(error).toBeInstanceOf(Error)
      return
    }
    for (const { id, hash, scopes: allowed } of tokens) {
      expect(id).toMatch(/^[0-9a-f]{16}$/)
      expect(hash).toMatch(/^[0-9a-f]{64}$/)
      for (const scope of allowed) expect(scopes).toContain(scope)
    }
  }))
})
