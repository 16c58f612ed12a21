/** Tests that neither another API nor a restored folder gets around a password or a revocation. */
import { cp, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, onTestFinished, test, vi } from 'vitest'
import { runService } from '../../../../node/commands/service/program.ts'
import { folderAt } from '../../../../node/folder/folder.ts'
import { readLocalToken } from '../../../../node/folder/local-tokens.ts'
import { addToken } from '../../../../node/folder/tokens.ts'
import type { NodePeer } from '../../../../node/node-peer.ts'
import { createNodePeer } from '../../../../node/peer.ts'
import { newToken } from '../../../../src/api/auth/tokens.ts'
import { ClusterClient } from '../../../../src/api/client.ts'
import { clientOf } from '../../../../src/api/client/client-of.ts'
import { invitationsApi } from '../../../../src/api/definitions/invitations.ts'
import { tokensApi } from '../../../../src/api/definitions/tokens.ts'
import type { ClusterPeer } from '../../../../src/cluster/peer.ts'
import { freePort } from '../../../ports.ts'
import { runInProcess } from '../../commands/run-in-process.ts'
import { temporaryFolder } from '../../temporary-folder.ts'
import { grant, serverEnvironment, withLogin } from '../customers/server.ts'

const urlOf = ([address]: readonly string[]): string => `http://127.0.0.1:${address?.split('/').at(-1)}`
const password = `Basic ${btoa('root:password')}`

async function start (folder: string, more: Record<string, string> = {}, through?: NodePeer) {
  const environment = { ...serverEnvironment, ...withLogin, CLUSTER_SECRET: 'ab'.repeat(32), ...more }
  const peer = await createNodePeer({ folder, environment, bootstrap: through?.addresses() })
  onTestFinished(async () => await peer.stop())
  await peer.start()
  await peer.ready()
  const url = urlOf(peer.restAddresses())
  const admin = new ClusterClient({ url, credentials: { user: 'root', password: 'password' } })
  return { peer, url, admin, calls: clientOf({ ...invitationsApi, ...tokensApi }, admin.json) }
}

const statusOf = async (url: string, authorization = '', method = 'GET'): Promise<number> =>
  (await fetch(url, { method, headers: { authorization } })).status

test('with the embedded store, the proxy and the Pinning Service API need the password of the REST API', async () => {
  const folder = await temporaryFolder()
  const { peer, admin } = await start(folder)
  const bearer = async (request: object): Promise<string> =>
    `Bearer ${(await admin.tokens.create({ owner: 'app', scopes: ['admin'], ...request })).token}`
  const limited = await newToken({ owner: 'app', scopes: ['admin'], namePrefix: 'app/' }, 0)
  await addToken(folderAt(folder), limited.record)
  const callers = [
    '',
    password,
    `Bearer ${await readLocalToken(folderAt(folder), 'admin')}`,
    await bearer({}),
    `Bearer ${limited.token}`,
    await bearer({ scopes: ['read', 'pin', 'unpin'] }),
    await bearer(grant)
  ]
  for (const command of ['id', 'pin/ls']) {
    const url = `${urlOf(peer.proxyAddresses())}/api/v0/${command}`
    expect(await Promise.all(callers.map(async (each) => await statusOf(url, each, 'POST'))))
      .toEqual([401, 200, 200, 200, 403, 403, 403])
  }
  const pins = `${urlOf(peer.pinsvcAddresses())}/pins`
  expect([await statusOf(pins), await statusOf(pins, password)]).toEqual([401, 200])
})

test('cluster.open_apis keeps an API open', async () => {
  const { peer } = await start(await temporaryFolder(), { CLUSTER_OPENAPIS: 'ipfsproxy' })
  expect(await statusOf(`${urlOf(peer.proxyAddresses())}/api/v0/id`, '', 'POST')).toBe(200)
  expect(await statusOf(`${urlOf(peer.pinsvcAddresses())}/pins`)).toBe(401)
})

test('with kubo, config check warns of the APIs that bypass the password', async () => {
  const env = { IPFS_CLUSTER_PATH: await temporaryFolder(), ...withLogin }
  await runInProcess(runService, ['init'], {
    env: { ...env, CLUSTER_IPFSHTTP_NODEMULTIADDRESS: '/ip4/127.0.0.1/tcp/1' }
  })
  const warned = async (more = {}) => {
    const { stdout, stderr } = await runInProcess(runService, ['config', 'check'], { env: { ...env, ...more } })
    return (stdout + stderr).match(/api\.\w+(?= lets every user)/g)
  }
  expect(await warned()).toEqual(['api.ipfsproxy', 'api.pinsvcapi'])
  expect(await warned({ CLUSTER_OPENAPIS: 'ipfsproxy,pinsvcapi' })).toBeNull()
})

test('a restored folder learns from another server which tokens, codes and invitations had ended', async () => {
  const [folder, copy] = [join(await temporaryFolder(), 'peer'), join(await temporaryFolder(), 'copy')]
  const { peer: other } = await start(await temporaryFolder())
  const first = await start(folder, { CLUSTER_LISTENMULTIADDRESS: `/ip4/127.0.0.1/tcp/${await freePort()}` }, other)
  const create = async (more = {}) => await first.admin.tokens.create({ owner: 'app', scopes: ['read'], ...more })
  const [kept, revoked, stopped, login] = [
    await create(),
    await create(),
    await create(),
    await create({ ...grant, login: true })
  ]
  const invite = async () => (await first.calls.invitationCreate({ body: {} })).id
  const [open, cancelled] = [await invite(), await invite()]
  await first.peer.stop()
  await cp(folder, copy, { recursive: true })

  await runInProcess(runService, ['token', 'revoke', stopped.id], { env: { IPFS_CLUSTER_PATH: folder } })
  const second = await start(folder, {}, other)
  await second.admin.tokens.revoke(revoked.id)
  await second.calls.login({ body: { code: login.token } })
  await second.calls.invitationCancel({ id: cancelled })
  await vi.waitFor(
    () => expect([...(other.cluster as ClusterPeer).context.withdrawals.records.all()]).toHaveLength(4),
    30_000
  )
  await second.peer.stop()
  await rm(folder, { recursive: true })
  await cp(copy, folder, { recursive: true })

  const { url, admin, calls } = await start(folder, {}, other)
  await vi.waitFor(async () => {
    expect((await admin.tokens.list()).map(({ id }) => id)).toEqual([kept.id])
    expect((await calls.invitations()).map(({ id }) => id)).toEqual([open])
  }, 30_000)
  expect(await statusOf(`${url}/id`, `Bearer ${revoked.token}`)).toBe(401)
}, 90_000)
