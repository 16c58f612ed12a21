/** Tests what a content ticket allows, and when it ends. */
import { expect, test } from 'vitest'
import { contentTickets } from '../../../node/apis/content-tickets.ts'
import { redactUrl } from '../../../node/http/access-log.ts'
import { createApi } from '../../../src/api/api.ts'
import { loginWith } from '../../../src/api/auth/auth.ts'
import { systemClock } from '../../../src/base/component.ts'
import { basicAuthHeader } from '../../../src/base/encoding/basic-auth.ts'
import { cid, unknown } from '../../contract/rest-api-cases.ts'
import { MemoryCluster } from '../../src/api/memory-cluster.ts'

async function setUp () {
  const state = { now: 0, credentials: { ana: 'secret' } }
  const cluster = new MemoryCluster()
  for (const each of [cid, unknown]) {
    cluster.contents.set(each, { kind: 'file', bytes: new TextEncoder().encode('0123') })
  }
  const tickets = contentTickets({ ...systemClock, now: () => state.now })
  const api = tickets.accept(createApi(cluster, { login: loginWith(() => state.credentials), routes: [tickets.route] }))
  const send = async (path: string, init?: RequestInit): Promise<Response> =>
    (await api.fetch(new Request(`http://peer${path}`, init) as never)).response
  const issue = async (): Promise<string> => {
    const response = await send(`/tickets/${cid}`, { headers: { Authorization: basicAuthHeader('ana', 'secret') } })
    return (await response.json() as { ticket: string }).ticket
  }
  const ticket = await issue()
  const statusOf = async (path = `/ipfs/${cid}`, method = 'GET'): Promise<number> =>
    (await send(`${path}?ticket=${ticket}`, { method })).status
  return { state, send, issue, ticket, statusOf }
}

test('allows ranges of one CID, and nothing else', async () => {
  const { send, ticket, statusOf } = await setUp()
  expect(await (await send(`/ipfs/${cid}?ticket=${ticket}`, { headers: { Range: 'bytes=2-' } })).text()).toBe('23')
  for (const path of [`/ipfs/${unknown}`, `/ipfs/${cid}/a`, `/tickets/${cid}`, '/pins', '/invite']) {
    expect(await statusOf(path), path).toBe(403)
  }
  expect(await statusOf(`/pins/${cid}`, 'DELETE')).toBe(403)
  expect((await send(`/ipfs/${cid}?ticket=guess`)).status).toBe(403)
  expect((await send(`/tickets/${cid}`)).status).toBe(401)
  expect(redactUrl(`/ipfs/${cid}?ticket=${ticket}`)).not.toContain(ticket)
})

test('expires after an hour unless it is renewed', async () => {
  const { state, issue, ticket, statusOf } = await setUp()
  state.now = 3_599_000
  expect(await issue()).toBe(ticket)
  state.now += 3_599_000
  expect(await statusOf()).toBe(200)
  state.now += 1000
  expect(await statusOf()).toBe(403)
})

test('ends when the password changes', async () => {
  const { state, statusOf } = await setUp()
  state.credentials = { ana: 'another' }
  expect(await statusOf()).toBe(403)
})
