/** Follows docs/security.md and docs/web-apps.md with a daemon whose REST API has a password. */
import { randomBytes } from 'node:crypto'
import { beforeAll, expect, test } from 'vitest'
import { editConfig } from '../../processes.ts'
import type { Machine } from '../support/machines.ts'
import { crash, type Reply, replyTo, sharedMachines } from './support.ts'

const machines = sharedMachines()
let server: Machine
/** The CID of a file that belongs to no token. Its name and its content are `internal`. */
let internal: string

beforeAll(async () => {
  server = await machines.start('server')
  internal = await server.add('internal')
  await editConfig(server, 'api.restapi', { basic_auth_credentials: { backend: 'a long password' } })
  await crash(server)
})

/** Sends a request such as `GET /pins`. With `content`, it uploads a file. */
type Caller = (request: string, content?: string) => Promise<Reply>

const callerWith = (headers: Record<string, string>): Caller => async (request, content) => {
  const [method = '', path = ''] = request.split(' ')
  const body = new FormData()
  body.append('file', new Blob([content ?? '']), 'file')
  return await replyTo(server.url + path, { method, headers, ...content !== undefined && { body } })
}

async function createToken (args: string): Promise<{ readonly id: string, readonly call: Caller }> {
  const token = (await server.pinswarm(`token create ${args}`)).trim()
  const call = callerWith({ Authorization: `Bearer ${token}` })
  return { id: token.split('_')[1] ?? '', call }
}

async function expectStatus (call: Caller, status: number, requests: readonly string[]): Promise<void> {
  for (const request of requests) expect(await call(request), request).toMatchObject({ status })
}

const nameOf = (name: string): string => `/names/${encodeURIComponent(name)}`

test('the REST API refuses reads and changes without the password', async () => {
  const login = (password: string): Caller => callerWith({ Authorization: `Basic ${btoa(`backend:${password}`)}` })
  for (const call of [callerWith({}), login('wrong'), callerWith({ Authorization: 'Bearer pwt_0_0' })]) {
    await expectStatus(call, 401, [`GET /ipfs/${internal}`, 'GET /allocations', `DELETE /pins/${internal}`])
  }
  expect(await login('a long password')(`GET /ipfs/${internal}`)).toEqual({ status: 200, text: 'internal' })
})

test('a scoped token is limited to its scopes, its name prefix and its number of pins', async () => {
  const { call: reader } = await createToken('reader --scope read')
  expect(await reader(`GET /ipfs/${internal}`)).toEqual({ status: 200, text: 'internal' })
  await expectStatus(reader, 403, [`POST /pins/${internal}`, `DELETE /pins/${internal}`, 'GET /settings/tokens'])

  const { call: writer } = await createToken('cai --scope pin,unpin --name-prefix cai/ --max-pins 1')
  await expectStatus(writer, 403, [`GET /ipfs/${internal}`, `DELETE /pins/${internal}`])
  const add = async (name: string): Promise<number> =>
    (await writer(`POST /add?stream-channels=false&name=${name}`, name)).status
  expect([await add('other/one'), await add('cai/one'), await add('cai/two')]).toEqual([403, 200, 403])
  expect((await server.pinswarm('pin ls')).match(/internal|\w+\/(?:one|two)/g)?.toSorted())
    .toEqual(['cai/one', 'internal'])
})

test("an upload token reaches only its owner's files, within its quota", async () => {
  const { call: ana } = await createToken('ana --scope publish --max-bytes 200000')
  const { call: ben } = await createToken('ben --scope publish --max-bytes 200000')
  const [one, two] = [nameOf('users/ana/one'), nameOf('users/ana/two')]
  const text = randomBytes(60_000).toString('hex')
  expect(await ana(`POST ${one}?upload=file`, text)).toMatchObject({ status: 200 })

  await expectStatus(ben, 404, [`GET ${one}`, `GET ${one}/content`, `DELETE ${one}`])
  expect(await ben(`POST ${one}?upload=file`, 'defaced')).toMatchObject({ status: 404 })
  expect((await ana('GET /names')).text).toContain('users/ana/one')
  expect((await ben('GET /names')).text).not.toContain('users/ana')
  await expectStatus(ana, 403, [`GET /ipfs/${internal}`, 'GET /allocations', `DELETE /pins/${internal}`])

  // The stored file still counts after a crash.
  await crash(server)
  expect(await ana(`POST ${two}?upload=file`, randomBytes(60_000).toString('hex')))
    .toEqual({ status: 403, text: expect.stringContaining('quota_exceeded') as string })
  await expectStatus(ana, 404, [`GET ${two}`])
  expect(await ana(`GET ${one}/content`)).toEqual({ status: 200, text })
})

test('a revoked token is refused at once, and after kill -9', async () => {
  const kept = await createToken('kept --scope read')
  const revoked = [await createToken('dora --scope read'), await createToken('eve --scope publish --max-bytes 1MB')]
  for (const { id, call } of revoked) {
    expect((await call('GET /names')).status).toBeLessThan(300)
    await server.pinswarm(`token revoke ${id}`)
    await expectStatus(call, 401, ['GET /names'])
  }
  await crash(server)
  for (const { call } of revoked) await expectStatus(call, 401, ['GET /names'])
  await expectStatus(kept.call, 200, [`GET /ipfs/${internal}`])
})
