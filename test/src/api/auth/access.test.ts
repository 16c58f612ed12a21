/** Calls every route of the three APIs as each kind of caller, and compares the results with access-table.ts. */
import { expect, test } from 'vitest'
import { createApi } from '../../../../src/api/api.ts'
import { loginWith } from '../../../../src/api/auth/auth.ts'
import { tokenGate } from '../../../../src/api/auth/token-gate.ts'
import { type Grant, newToken, type TokenRecord } from '../../../../src/api/auth/tokens.ts'
import { allRoutes } from '../../../../src/api/definitions/all.ts'
import { empty } from '../../../../src/api/http/response.ts'
import { createPinsvcApi } from '../../../../src/api/pinsvc/pinsvc.ts'
import { pinsvcRoutes } from '../../../../src/api/pinsvc/routes.ts'
import { commands as embeddedCommands, embeddedIpfs } from '../../../../src/api/proxy/embedded.ts'
import { commands, createProxy } from '../../../../src/api/proxy/proxy.ts'
import type { RestRoute } from '../../../../src/api/routes/route.ts'
import type { Api, ServiceOptions } from '../../../../src/api/service.ts'
import { testCid } from '../../../contract/values.ts'
import { MemoryCluster } from '../memory-cluster.ts'
import { startService } from '../pinsvc/service.ts'
import { serverEndpoints } from '../server-endpoints.ts'
import { type CallerName, callerNames, pinsvcTable, proxyTable, restTable } from './access-table.ts'

const cid = testCid(1).toString()
const [namePrefix, allowedPage] = ['own/', 'https://app.example.org']
const records = new Map<string, TokenRecord>()
const tokens = tokenGate({ find: async (id) => records.get(id) })
const open: ServiceOptions = { tokens, cors: { isPrivate: true } }
const secured: ServiceOptions = {
  tokens,
  login: loginWith({ root: 'password' }),
  cors: { allowedOrigins: [allowedPage], allowedMethods: ['GET', 'HEAD', 'POST', 'DELETE'] }
}

type HeaderMap = Readonly<Record<string, string>>

async function bearer (grant: Omit<Grant, 'owner'>, state?: 'expired' | 'revoked'): Promise<HeaderMap> {
  const { token, record } = await newToken({ owner: 'ana', ...grant }, 0, state === 'expired' ? 1 : undefined)
  if (state !== 'revoked') records.set(record.id, record)
  return { authorization: `Bearer ${token}` }
}

const password = { authorization: `Basic ${btoa('root:password')}` }
const page = (origin: string): HeaderMap => ({ origin, 'sec-fetch-site': 'cross-site' })

async function send (api: Api, method: string, path: string, headers: HeaderMap): Promise<Response> {
  const body = new Blob([JSON.stringify({ cid, name: namePrefix })]).stream()
  const [url, { signal }] = [`http://localhost${path}?name=${namePrefix}&pin=true`, new AbortController()]
  return (await api.fetch({ method, url, headers: new Headers(headers), body, signal })).response
}

const issued = await send(createPinsvcApi(new MemoryCluster(), secured), 'POST', '/token', password)
const callers: Readonly<Record<CallerName, HeaderMap>> = {
  'open: anyone': {},
  'open: local page': page('http://localhost:5173'),
  'open: page of another site': page('https://example.com'),
  'open: invite': await bearer({ scopes: ['invite'] }),
  'open: admin': await bearer({ scopes: ['admin'] }),
  'open: revoked admin': await bearer({ scopes: ['admin'] }, 'revoked'),
  anyone: {},
  password,
  'password from an allowed page': { ...password, ...page(allowedPage) },
  'JWT of the Pinning Service API': { authorization: `Bearer ${(await issued.json() as { token: string }).token}` },
  read: await bearer({ scopes: ['read'] }),
  pin: await bearer({ scopes: ['pin'] }),
  unpin: await bearer({ scopes: ['unpin'] }),
  share: await bearer({ scopes: ['share'] }),
  invite: await bearer({ scopes: ['invite'] }),
  admin: await bearer({ scopes: ['admin'] }),
  'admin with a prefix': await bearer({ scopes: ['admin'], namePrefix }),
  prefix: await bearer({ scopes: ['read', 'pin', 'unpin', 'share'], namePrefix }),
  upload: await bearer({ scopes: ['publish'], maxBytes: 1e6 }),
  'upload and share': await bearer({ scopes: ['publish', 'share'], maxBytes: 1e6 }),
  'expired admin': await bearer({ scopes: ['admin'] }, 'expired'),
  'revoked admin': await bearer({ scopes: ['admin'] }, 'revoked')
}

/** Returns the callers that each route admits. `create` returns no API for callers that do not apply. */
async function admitted (
  routes: ReadonlyArray<readonly [method: string, pattern: string, ...unknown[]]>,
  create: (options: ServiceOptions) => Api | undefined,
  base = ''
): Promise<Record<string, CallerName[]>> {
  const result: Record<string, CallerName[]> = {}
  for (const [method, pattern] of routes) {
    const route = pattern.replaceAll(/\{.*?\}/g, '')
    const path = base + route.replace(':namespace', 'ipfs').replaceAll(/:\w+/g, cid)
    const names: CallerName[] = result[`${method} ${route}`] = []
    for (const name of callerNames) {
      const api = create(name.startsWith('open') ? open : secured)
      if (api === undefined) continue
      const { status } = await send(api, method, path, callers[name])
      expect(status, `${method} ${path} has a route`).not.toBe(405)
      if (status !== 401 && status !== 403) names.push(name)
      api.close()
    }
  }
  return result
}

const expected = (table: typeof restTable): Record<string, CallerName[]> =>
  Object.fromEntries(
    table.flatMap((row) =>
      row.routes.split(',').map((route) => [route.trim(), callerNames.filter((name) => row.callers.includes(name))])
    )
  )

test('the REST API admits the callers of the table', async () => {
  expect(serverEndpoints.map(([, , name]) => name).toSorted()).toEqual(Object.keys(allRoutes).toSorted())
  // The routes of servers get handlers that refuse nobody, because their definitions must be their only guard.
  const routes = serverEndpoints.map(([method, path, name]) => [method, path, () => empty(204), name] as RestRoute)
  const create = (options: ServiceOptions): Api => createApi(new MemoryCluster(), { ...options, routes })
  expect(await admitted(serverEndpoints, create)).toEqual(expected(restTable))
})

test('the Pinning Service API admits the callers of the table', async () => {
  const { requests } = await startService()
  const create = (options: ServiceOptions): Api => createPinsvcApi(new MemoryCluster(), { ...options, requests })
  expect(await admitted([...pinsvcRoutes, ['POST', '/token']], create)).toEqual(expected(pinsvcTable))
})

test('the IPFS proxy admits the callers of the table', async () => {
  const routes = [...commands.keys(), ...embeddedCommands.keys()].map((name) => ['POST', `/${name}`] as const)
  const create = (options: ServiceOptions): Api | undefined => {
    const cluster = new MemoryCluster()
    const components = { forward: embeddedIpfs(cluster, {} as never), resolve: async () => testCid(1) }
    return options === open ? createProxy(cluster, components) : undefined
  }
  expect(await admitted(routes, create, '/api/v0')).toEqual(expected(proxyTable))
})

test('an open API forbids embedding if it cannot tell that the page is allowed', async () => {
  const policyFor = async (options: ServiceOptions, headers: HeaderMap): Promise<string | null> =>
    (await send(createApi(new MemoryCluster(), options), 'GET', '/version', headers)).headers
      .get('cross-origin-resource-policy')
  expect(await policyFor(open, {})).toBe('same-origin')
  expect(await policyFor(open, { referer: 'http://example.com/' })).toBe('same-origin')
  expect(await policyFor(open, { referer: 'http://localhost:5173/' })).toBeNull()
  // A request with a ticket gets this header.
  expect(await policyFor(open, { 'sec-fetch-site': 'none' })).toBeNull()
  expect(await policyFor(secured, password)).toBeNull()
})
