/** A storage service in memory, with both APIs, and a public network whose blocks the test supplies. */
import type { CID } from 'multiformats/cid'
import { expect, onTestFinished } from 'vitest'
import { createApi } from '../../../../src/api/api.ts'
import { loginWith } from '../../../../src/api/auth/auth.ts'
import { tokenGate } from '../../../../src/api/auth/token-gate.ts'
import { type Grant, newToken, type TokenRecord } from '../../../../src/api/auth/tokens.ts'
import { ClusterClient, localTransport } from '../../../../src/api/client.ts'
import { clientOf } from '../../../../src/api/client/client-of.ts'
import { customersApi } from '../../../../src/api/definitions/customers.ts'
import type { OutsideNetwork } from '../../../../src/api/pinsvc/customers/fetch-request.ts'
import { PinRequests } from '../../../../src/api/pinsvc/customers/pin-requests.ts'
import { createPinsvcApi } from '../../../../src/api/pinsvc/pinsvc.ts'
import { accountRoutes } from '../../../../src/api/routes/account.ts'
import { customerRoutes } from '../../../../src/api/routes/customers.ts'
import { nameRoutes } from '../../../../src/api/routes/names.ts'
import type { ClusterPeer } from '../../../../src/cluster/peer.ts'
import { Samples } from '../../../../src/features/customers/samples.ts'
import { blockKey } from '../../../../src/model/blocks/block.ts'
import type { Block } from '../../../../src/model/blocks/connector.ts'
import type { MemberOptions } from '../../cluster/test-cluster.ts'
import { EditingCluster } from '../../features/editing/editing-cluster.ts'
import { watched } from '../../features/repair/watched.ts'

export interface PinStatus {
  readonly requestid: string
  readonly status: string
  readonly created: string
  readonly pin: { readonly cid: string, readonly name?: string, readonly origins?: readonly string[] }
  readonly delegates: readonly string[]
  readonly info: { readonly status_details?: string }
}

/** `isPublic` is false for a server that is not on the public network. */
export async function startService (members: readonly MemberOptions[] = [{}], isPublic = true) {
  const cluster = await EditingCluster.of(...members)
  const [{ store }, peer] = [cluster.at(0), cluster.at(0).peer as ClusterPeer]
  const [{ inventory }, records] = [await watched(cluster.at(0)), new Map<string, TokenRecord>()]
  const [supplied, fetched] = [new Map<string, Uint8Array>(), [] as string[]]
  const outside: OutsideNetwork = {
    delegates: () => ['/p2p/delegate'],
    open: (_root, _origins, signal) => async (cid) => {
      while (!supplied.has(blockKey(cid))) await cluster.clock.sleep(1000, { signal })
      fetched.push(cid.toString())
      return supplied.get(blockKey(cid)) ?? expect.unreachable()
    }
  }
  const components = { ...peer.context, store, names: peer.names ?? expect.unreachable() }
  const options = { login: loginWith({ root: 'password' }), tokens: tokenGate({ find: async (id) => records.get(id) }) }
  async function startRequests () {
    const requests = new PinRequests({ ...components, outside: isPublic ? outside : undefined })
    await requests.start()
    onTestFinished(async () => await requests.stop())
    return { requests, pinsvc: createPinsvcApi(peer, { ...options, inventory, requests }) }
  }
  let running = await startRequests()
  const api = createApi(peer, {
    ...options,
    routes: [
      ...nameRoutes,
      ...accountRoutes(components, inventory),
      ...customerRoutes({
        ...components,
        eraseRequests: { add: async () => {} },
        samples: new Samples(store),
        tokens: async () => [...records.values()],
        revokeToken: async (id) => records.delete(id),
        cancelRequests: async (owner) => await running.requests.cancelAll(owner)
      })
    ]
  })
  const transport = localTransport(api)

  function pinsvcAs (authorization: string) {
    async function call<T = PinStatus> (method: string, path: string, body?: object) {
      const request = new Request(`http://x${path}`, { method, headers: { authorization }, body: JSON.stringify(body) })
      const { response } = await cluster.run(running.pinsvc.fetch({
        method,
        url: request.url,
        headers: request.headers,
        signal: request.signal,
        body: body === undefined ? null : (async function* () {
          yield new Uint8Array(await request.arrayBuffer())
        })()
      }))
      return { code: response.status, ...JSON.parse(await response.text() || '{}') as T }
    }
    const get = async (id: string) => await call('GET', `/pins/${id}`)
    return {
      call,
      get,
      add: async (cid: CID | string, fields = {}) => await call('POST', '/pins', { cid: cid.toString(), ...fields }),
      list: async (query = '') => (await call<{ results: PinStatus[] }>('GET', `/pins?${query}`)).results,
      /** Waits until a request has a status. `step` is the time in ms between two polls. */
      until: async (id: string, status: string, step = 1000): Promise<PinStatus> => {
        for (let polls = 0; (await get(id)).status !== status && polls < 200; polls++) await cluster.clock.advance(step)
        expect(await get(id)).toMatchObject({ status })
        return await get(id)
      }
    }
  }
  const admin = new ClusterClient({ transport, credentials: { user: 'root', password: 'password' } })
  return {
    cluster,
    peer,
    api,
    admin,
    fetched,
    requests: running.requests,
    accounts: clientOf(customersApi, admin.json),
    operator: pinsvcAs(`Basic ${btoa('root:password')}`),
    supply: (blocks: readonly Block[]) => blocks.forEach(({ cid, bytes }) => supplied.set(blockKey(cid), bytes)),
    withdraw: () => supplied.clear(),
    restart: async () => {
      await running.requests.stop()
      running = await startRequests()
    },
    customer: async (owner: string, grant?: Partial<Grant>) => {
      const { token, record } = await newToken({ owner, scopes: ['publish'], maxBytes: 1_000_000, ...grant }, 0)
      records.set(record.id, record)
      const client = new ClusterClient({ transport, credentials: { token } })
      return { client, token, names: client.names, account: client.account, pins: pinsvcAs(`Bearer ${token}`) }
    }
  }
}
