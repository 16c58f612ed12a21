/** Tests that a token exposes and learns no more than its scopes allow, whichever route it uses. */
import { expect, test } from 'vitest'
import { createApi } from '../../../../src/api/api.ts'
import { loginWith } from '../../../../src/api/auth/auth.ts'
import { scopedCluster } from '../../../../src/api/auth/scoped-cluster.ts'
import { tokenGate } from '../../../../src/api/auth/token-gate.ts'
import { type Grant, newToken, type TokenRecord } from '../../../../src/api/auth/tokens.ts'
import { createPinsvcApi } from '../../../../src/api/pinsvc/pinsvc.ts'
import { editingRoutes } from '../../../../src/api/routes/editing.ts'
import { nameRoutes } from '../../../../src/api/routes/names.ts'
import type { Api } from '../../../../src/api/service.ts'
import { isShared, shareKey } from '../../../../src/model/pin/sharing.ts'
import { collect, testCid } from '../../../contract/values.ts'
import { EditingCluster } from '../../features/editing/editing-cluster.ts'

const [stored, other] = [testCid(1), testCid(2)]

async function setUp (grant: Omit<Grant, 'owner'>, lifetime = Infinity) {
  const cluster = await EditingCluster.of({})
  const [{ peer }, { clock }] = [cluster.at(0), cluster]
  const { token, record } = await newToken({ owner: 'ci', ...grant }, 0, clock.now() + lifetime)
  const records = new Map<string, TokenRecord>([[record.id, record]])
  const options = { login: loginWith({}), tokens: tokenGate({ find: async (id) => records.get(id) }), clock }
  const rest = createApi(peer, { ...options, routes: [...nameRoutes, ...editingRoutes] })
  const send = async (method: string, path: string, body?: string | FormData, api: Api = rest): Promise<Response> => {
    const init = { method, headers: { authorization: `Bearer ${token}` }, body: body ?? null }
    return (await api.fetch(new Request(`http://x${path}`, init))).response
  }
  return { peer, clock, records, send, pinsvc: createPinsvcApi(peer, options) }
}

function upload (): FormData {
  const form = new FormData()
  form.append('file', new Blob(['content']), 'file')
  return form
}

test('sharing stored content needs the scope read on every route', async () => {
  const { peer, send, pinsvc } = await setUp({ scopes: ['pin', 'share'] })
  const mark = `meta-${shareKey}=${stored.toString()}`
  const json = JSON.stringify({ cid: stored.toString(), meta: { [shareKey]: stored.toString() } })
  for (const response of [
    await send('POST', `/pins/${stored.toString()}?${mark}`),
    await send('POST', `/pins/ipfs/${other.toString()}/folder?${mark}`),
    await send('POST', `/add?format=car&stream-channels=false&${mark}`, upload()),
    await send('POST', `/names/site?share=true&path=${stored.toString()}`),
    await send('POST', '/pins', json, pinsvc)
  ]) expect([response.status, await response.text()]).toEqual([403, expect.stringContaining('needs the scope read')])
  expect(await collect(peer.pins())).toEqual([])
  expect((await send('POST', '/names/site?share=true&upload=file', upload())).status).toBe(200)
  expect((await send('POST', '/names/site?share=true&upload=unknown', upload())).status).toBe(400)
  expect((await collect(peer.pins())).map(isShared)).toEqual([true])
})

test('a token without the scope share keeps a mark, but cannot extend it to more blocks', async () => {
  const { peer, send } = await setUp({ scopes: ['pin'] })
  await peer.pin(stored, { mode: 'direct', metadata: { [shareKey]: stored.toString() } })
  const path = `/pins/${stored.toString()}?meta-${shareKey}=${stored.toString()}`
  expect((await send('POST', path)).status).toBe(403)
  expect((await send('POST', `${path}&mode=direct`)).status).toBe(200)
})

test.for(
  [
    ['POST', `/pins/${stored.toString()}/recover`],
    ['POST', `/pins/${other.toString()}?pin-update=${stored.toString()}`],
    ['DELETE', `/pins/${stored.toString()}`],
    ['DELETE', `/pins/ipfs/${stored.toString()}`]
  ] as const
)("%s %s shows another owner's name and metadata only with the scope read", async ([method, path]) => {
  for (const scopes of [['pin', 'unpin'], ['pin', 'unpin', 'read']] as const) {
    const { peer, send } = await setUp({ scopes })
    await peer.pin(stored, { name: 'secret name', metadata: { key: 'secret value' } })
    const response = await send(method, path)
    expect(response.status).toBe(200)
    expect((await response.text()).match(/secret \w+/g)).toEqual(
      scopes.length === 2 ? null : ['secret name', 'secret value']
    )
  }
})

test.for(['revoked', 'expired'])('an event stream ends when its token is %s', async (end) => {
  const { peer, clock, records, send } = await setUp({ scopes: ['read'] }, 5000)
  const reader = ((await send('GET', '/events?types=pin:added')).body as ReadableStream<Uint8Array>).getReader()
  const next = async (): Promise<string> => new TextDecoder().decode((await reader.read()).value)
  expect(await next()).toContain('connected')
  await peer.pin(stored, { name: 'before' })
  expect(await next()).toContain('before')
  if (end === 'revoked') records.clear()
  else await clock.advance(5000)
  await peer.pin(other, { name: 'after' })
  expect(await reader.read()).toMatchObject({ done: true })
})

test('setting the expiry of an existing file needs the scope unpin, because the expiry removes it', async () => {
  const { peer, clock } = await setUp({ scopes: [] })
  await peer.pin(stored)
  // An expiry is stored in whole seconds.
  const expireAt = Math.floor(clock.now() / 1000) * 1000 + 60_000
  const setExpiry = async (...scopes: Grant['scopes']): Promise<unknown> =>
    await collect(scopedCluster(peer, { owner: 'ci', scopes }).pinSet?.([stored], { expireAt }) ?? expect.unreachable())
  await expect(setExpiry('pin')).rejects.toThrow('needs the scope unpin')
  expect((await peer.pinGet(stored)).expireAt).toBeUndefined()
  await setExpiry('pin', 'unpin')
  expect((await peer.pinGet(stored)).expireAt).toBe(expireAt)
})

test.for(
  [
    [undefined, 403],
    ['site:', 403],
    ['site:example.co', 403],
    ['site:example.com', 200]
  ] as const
)('publishing the site example.com with the name prefix %s returns %i', async ([namePrefix, status]) => {
  const { send } = await setUp({ scopes: ['pin'], namePrefix })
  expect((await send('POST', '/names/site%3Aexample.com?upload=file', upload())).status).toBe(status)
})
