/** Tests what the APIs of a server without credentials allow to local programs and to web pages. */
import { readFile } from 'node:fs/promises'
import { request } from 'node:http'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { runService } from '../../../node/commands/service/program.ts'
import { folderAt } from '../../../node/folder/folder.ts'
import { setUpFolder } from '../../../node/folder/setup.ts'
import { addToken } from '../../../node/folder/tokens.ts'
import { createNodePeer } from '../../../node/peer.ts'
import { socketPath } from '../../../node/system/unix-socket.ts'
import { newToken } from '../../../src/api/auth/tokens.ts'
import type { Environment } from '../../../src/config/config.ts'
import { testPeer } from '../../contract/values.ts'
import { freePort } from '../../ports.ts'
import { editConfig } from '../../processes.ts'
import { runInProcess } from '../commands/run-in-process.ts'
import { anyPort, apiPorts, restUrl } from '../stored/content.ts'
import { temporaryFolder } from '../temporary-folder.ts'

interface Setup {
  readonly environment?: Environment
  readonly ipfs?: 'helia' | 'ipfshttp'
  /** Removes the key that earlier releases did not write. */
  readonly isOld?: boolean
}

async function start ({ environment, ipfs = 'helia', isOld = false }: Setup = {}) {
  const folder = folderAt(join(await temporaryFolder(), 'peer'))
  const [swarm, noKubo] = [await freePort(), await freePort()].map((port) => `/ip4/127.0.0.1/tcp/${port}`)
  const kubo = ipfs === 'ipfshttp'
    && { CLUSTER_IPFSHTTP_NODEMULTIADDRESS: noKubo, CLUSTER_IPFSPROXY_NODEMULTIADDRESS: noKubo }
  const local = { ...apiPorts, ...kubo, CLUSTER_MDNSINTERVAL: '0s', CLUSTER_LISTENMULTIADDRESS: swarm }
  await setUpFolder(folder, { ipfs, manager: true, environment: { ...local, ...environment } })
  if (isOld) await editConfig({ folder: folder.path }, 'cluster', { allowed_api_hosts: undefined })
  const peer = await createNodePeer({ folder: folder.path })
  onTestFinished(async () => await peer.stop())
  await peer.start()
  const check = async (): Promise<string> =>
    (await runInProcess(runService, ['config', 'check'], { env: { IPFS_CLUSTER_PATH: folder.path } })).stdout
  return { peer, folder, check, url: restUrl(peer) }
}

/** Unlike `fetch`, this can set any header. */
const statusOf = async (address: string | undefined, path: string, headers: Record<string, string>) =>
  await new Promise<number | undefined>((resolve, reject) => {
    const target = address?.startsWith('/unix/') === true
      ? { socketPath: socketPath(address) }
      : { host: '127.0.0.1', port: address?.split('/')[4] }
    const options = { ...target, path, headers, agent: false }
    request(options, (response) => resolve(response.resume().statusCode)).on('error', reject).end()
  })

const fromPages = async ({ peer }: Awaited<ReturnType<typeof start>>, ...origins: readonly string[]) =>
  await Promise.all(
    origins.map(async (origin) =>
      await statusOf(peer.restAddresses()[0], '/id', { origin, 'sec-fetch-site': 'cross-site' })
    )
  )

const withHost = async ({ peer }: Awaited<ReturnType<typeof start>>, host: string) =>
  [
    await statusOf(peer.restAddresses()[0], '/health', { host }),
    await statusOf(peer.pinsvcAddresses()[0], '/health', { host }),
    await statusOf(peer.proxyAddresses()[0], '/api/v0/pin/ls', { host })
  ].map((status) => status === 403 ? 'refused' : 'accepted').join()

it('changes no role, mode or key without admin rights', async () => {
  const { folder, url } = await start()
  const key = await readFile(folder.at('manager.key'), 'utf8')
  const changes = { key: {}, mode: { mode: 'restricted' }, [testPeer(1).toString()]: { role: 'member', force: true } }
  for (const [path, body] of Object.entries(changes)) {
    expect((await fetch(`${url}/members/${path}`, { method: 'POST', body: JSON.stringify(body) })).status).toBe(403)
  }
  expect(await readFile(folder.at('manager.key'), 'utf8')).toBe(key)
  expect(await (await fetch(`${url}/members/list`)).json()).toMatchObject({
    mode: 'open',
    peers: [{ role: 'manager' }]
  })
})

it('admits only local pages and the origins that are named', async () => {
  const server = await start({ environment: { CLUSTER_RESTAPI_CORSALLOWEDORIGINS: '*,https://app.example.org' } })
  const admitted = ['http://localhost:5173', 'http://127.0.0.1', 'https://[::1]:8443', 'https://app.example.org']
  const refused = ['https://example.com', 'null', 'http://localhost.example.com', 'http://cid.ipfs.localhost:8080']
  expect(await fromPages(server, ...admitted, ...refused)).toEqual([200, 200, 200, 200, 403, 403, 403, 403])
  expect(await server.check()).toBe('')
})

it.for<Setup>([{ ipfs: 'ipfshttp' }, { environment: { CLUSTER_GATEWAY_LISTENMULTIADDRESS: anyPort } }])(
  'admits no local page with %j',
  async (setup) =>
    expect(await fromPages(await start(setup), 'http://localhost', 'http://127.0.0.1:8080')).toEqual([403, 403])
)

it('accepts a host name only if it is configured, or if the API has credentials', async () => {
  const server = await start({
    environment: { CLUSTER_ALLOWEDAPIHOSTS: 'pins.example.org', CLUSTER_PINSVCAPI_BASICAUTHCREDENTIALS: 'ana:password' }
  })
  for (const host of ['localhost:9094', '[::1]:9094', '192.0.2.1', 'PINS.example.org:443']) {
    expect(await withHost(server, host)).toBe('accepted,accepted,accepted')
  }
  for (const host of ['example.com:9094', '127.0.0.1.example.com']) {
    expect(await withHost(server, host)).toBe('refused,accepted,refused')
  }
})

it.skipIf(process.platform === 'win32')('accepts any host on a Unix socket', async () => {
  const socket = `/unix${join(await temporaryFolder(), 'api')}`
  const { peer } = await start({ environment: { CLUSTER_RESTAPI_HTTPLISTENMULTIADDRESS: `${anyPort},${socket}` } })
  const statuses = peer.restAddresses().map(async (address) => await statusOf(address, '/id', { host: 'example.com' }))
  expect(await Promise.all(statuses)).toEqual([403, 200])
})

it('keeps an earlier configuration open, and names the change that closes it', async () => {
  const server = await start({ isOld: true })
  expect(await fromPages(server, 'https://example.com')).toEqual([200])
  expect(await withHost(server, 'example.com')).toBe('accepted,accepted,accepted')
  const remedy = 'add "allowed_api_hosts": []'
  expect(await server.check()).toContain(remedy)
  expect(await (await fetch(`${server.url}/settings`)).json()).toHaveProperty(
    'web_page_warning',
    expect.stringContaining(remedy)
  )
})

it('ends an invitation no later than the token that created it', async () => {
  const { folder, url } = await start()
  const end = Date.now() + 600_000
  const { token, record } = await newToken({ owner: 'ana', scopes: ['invite'] }, Date.now(), end)
  await addToken(folder, record)
  const invite = async (body: object): Promise<Response> =>
    await fetch(`${url}/invitations`, {
      method: 'POST',
      headers: { authorization: `Bearer ${token}` },
      body: JSON.stringify(body)
    })
  const created = await (await invite({ expires: '365d' })).json() as { expires_at: string }
  expect(Date.parse(created.expires_at)).toBe(Math.floor(end / 1000) * 1000)
  expect((await invite({ public: true })).status).toBe(403)
})
