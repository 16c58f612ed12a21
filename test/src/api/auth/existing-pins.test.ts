/** Sends each request that can replace a pin with each token of the table, against the pin of another owner. */
import { CID } from 'multiformats/cid'
import { expect, test } from 'vitest'
import { createApi } from '../../../../src/api/api.ts'
import { loginWith } from '../../../../src/api/auth/auth.ts'
import { tokenGate } from '../../../../src/api/auth/token-gate.ts'
import { newToken } from '../../../../src/api/auth/tokens.ts'
import { createPinsvcApi } from '../../../../src/api/pinsvc/pinsvc.ts'
import { editingRoutes } from '../../../../src/api/routes/editing.ts'
import type { Pin } from '../../../../src/model/pin/pin.ts'
import { shareKey } from '../../../../src/model/pin/sharing.ts'
import { testCid } from '../../../contract/values.ts'
import { EditingCluster } from '../../features/editing/editing-cluster.ts'
import { existingPinTable, type ExistingPinToken, existingPinTokens } from './access-table.ts'

const [hour, expiring, lasting] = [3_600_000, testCid(1), testCid(2)]

function bodyOf (route: string, cid: string, expiry: number): FormData | string | null {
  const [, edit] = route.split(' with ')
  if (edit !== undefined) return `{"cids":["${cid}"],"set":${edit}}`
  if (route.startsWith('POST /pinset/')) return JSON.stringify({ cids: [cid], set: { expire_at: new Date(expiry) } })
  if (route.startsWith('pinsvc')) return JSON.stringify({ cid })
  if (!route.startsWith('POST /add')) return null
  const form = new FormData()
  form.append('file', new Blob(['content']), 'file')
  return form
}

/** Returns the pin of another owner before and after a request. */
async function outcomeOf (route: string, caller: ExistingPinToken, lifetime?: number) {
  const cluster = await EditingCluster.of({})
  const [{ peer }, { clock }] = [cluster.at(0), cluster]
  const { token, record } = await newToken({ owner: 'ana', ...existingPinTokens[caller] }, 0)
  const options = { login: loginWith({ root: 'password' }), tokens: tokenGate({ find: async () => record }), clock }
  const send = async (line: string, authorization: string, cid = ''): Promise<Response> => {
    const [api, [method = '', path = '']] = line.startsWith('pinsvc')
      ? [createPinsvcApi(peer, options), line.split(' ').slice(1)]
      : [createApi(peer, { ...options, routes: editingRoutes }), line.split(' ')]
    const url = `http://localhost${path.replace(':cid', cid).replace(':expiring', expiring.toString())}`
    const init = { method, headers: { authorization }, body: bodyOf(line, cid, clock.now() + hour) }
    const { response } = await cluster.run(api.fetch(new Request(url, init)))
    return new Response(await cluster.run(response.text()) || null, response)
  }
  const added = await send(
    `POST /add?stream-channels=false${route.includes('shard') ? '&shard=true' : ''}`,
    `Basic ${btoa('root:password')}`
  )
  const cid = CID.parse(
    (await added.json() as Array<{ cid: string, name: string }>).find(({ name }) => name === 'file')?.cid ?? ''
  )
  const expireAt = lifetime && clock.now() + lifetime
  const before = { ...await peer.pinGet(cid), name: 'own/file', metadata: { owner: 'bo', kind: 'tax' }, expireAt }
  await peer.consensus.log.put(before)
  await peer.pin(lasting, { name: 'own/lasting', metadata: { owner: 'ana' } })
  await peer.pin(expiring, { name: 'own/expiring', metadata: { owner: 'ana' }, expireAt: clock.now() + hour })

  const { ok } = await send(route, `Bearer ${token}`, cid.toString())
  return { ok, before, after: await peer.consensus.log.pinset.get(cid) }
}

/** Returns true if the request leaves the file with an earlier expiry, or removes it. */
async function shortens (route: string, caller: ExistingPinToken, lifetime: number | undefined): Promise<boolean> {
  const { before, after } = await outcomeOf(route, caller, lifetime)
  return after === undefined || (after.expireAt ?? Infinity) < (before.expireAt ?? Infinity) - 1000
}

const weaker = 'name=own/new&meta-kind=other&replication-min=1&replication-max=1'

test.for([
  `POST /pins/:cid?${weaker}`,
  `POST /pins/ipfs/:cid?${weaker}`,
  `POST /pins/:cid?pin-update=${lasting.toString()}`,
  `POST /add?${weaker}`,
  `POST /add?${weaker}&shard=true`,
  'pinsvc POST /pins'
])('%s replaces the pin of another owner only with the scope unpin', async (route) => {
  const { ok, before, after } = await outcomeOf(route, 'pin')
  const { name, metadata, replicationFactorMin, replicationFactorMax, maxDepth } = before
  expect([ok, after]).toMatchObject([true, { name, metadata, replicationFactorMin, replicationFactorMax, maxDepth }])
  expect((await outcomeOf(route, 'pin and unpin')).after?.metadata['owner']).toBe('ana')
})

test.for(existingPinTable)(
  '%s shortens the life of a file only for the callers of the table',
  async ([route, callers]) => {
    for (const lifetime of [undefined, 24 * hour]) {
      const able: string[] = []
      for (const caller of Object.keys(existingPinTokens) as ExistingPinToken[]) {
        if (await shortens(route, caller, lifetime)) able.push(caller)
      }
      expect(able).toEqual(callers)
    }
  }
)

test.for([
  '{"name":"own/new"}',
  '{"metadata":{"kind":null}}',
  '{"replication_factor_min":1,"replication_factor_max":1}'
])(
  'the edit %s changes the pin of another owner only with the scope unpin',
  async (edit) => {
    const changes = async (caller: ExistingPinToken): Promise<boolean> => {
      const { before, after } = await outcomeOf(`POST /pinset/edit with ${edit}`, caller)
      const essence = (pin?: Pin): string =>
        JSON.stringify([pin?.name, pin?.metadata['kind'], pin?.replicationFactorMin])
      return essence(before) !== essence(after)
    }
    expect([await changes('pin'), await changes('pin and unpin')]).toEqual([false, true])
  }
)

test('a token without the scope unpin can give a new pin an expiry, and extend it', async () => {
  const cluster = await EditingCluster.of({})
  const { token, record } = await newToken({ owner: 'ana', scopes: ['pin'] }, 0)
  const options = { login: loginWith({}), tokens: tokenGate({ find: async () => record }), clock: cluster.clock }
  const statuses: number[] = []
  for (const query of ['expire-in=1h', 'expire-in=2h', 'expire-in=1h', '', 'expire-in=9h']) {
    const init = { method: 'POST', headers: { authorization: `Bearer ${token}` } }
    const request = new Request(`http://localhost/pins/${expiring.toString()}?${query}`, init)
    statuses.push((await createApi(cluster.at(0).peer, options).fetch(request)).response.status)
  }
  expect(statuses).toEqual([200, 200, 403, 200, 403])
})

test("a token without the scope share cannot make another owner's shared direct pin recursive", async () => {
  const cluster = await EditingCluster.of({})
  const [{ peer }, cid] = [cluster.at(0), lasting.toString()]
  await peer.pin(lasting, { mode: 'direct', metadata: { [shareKey]: cid } })
  const { token, record } = await newToken({ owner: 'ana', scopes: ['read', 'pin'] }, 0)
  const options = { login: loginWith({}), tokens: tokenGate({ find: async () => record }), clock: cluster.clock }
  const init = { method: 'POST', headers: { authorization: `Bearer ${token}` } }
  const { status } = await cluster.run(
    createApi(peer, options).fetch(new Request(`http://localhost/pins/${cid}`, init))
  )
  expect([status, (await peer.pinGet(lasting)).mode]).toEqual([403, 'direct'])
})
