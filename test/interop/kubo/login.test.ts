/** Tests a peer and its IPFS proxy against a real kubo that listens on a Unix socket or requires credentials. */
import { mkdtemp, readFile, rm } from 'node:fs/promises'
import { request } from 'node:http'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { errorText } from '../../../src/base/component.ts'
import { freePort } from '../../ports.ts'
import { has, needs } from '../../prerequisites.ts'
import type { PeerProcess } from '../../processes.ts'
import { createPeerProcess } from '../../processes.ts'
import type { Kubo, KuboSettings } from '../programs.ts'
import { createKubo, newSecret, runIpfs } from '../programs.ts'

const usable = has('kubo')

async function started (settings: KuboSettings): Promise<Kubo> {
  const kubo = await createKubo(settings)
  onTestFinished(async () => {
    await kubo.stop()
    await kubo.remove()
  })
  await kubo.start()
  return kubo
}

/** Creates a peer with these connector and proxy settings, and returns it with the proxy's address. */
async function peerWith (
  env: Readonly<Record<string, string>>
): Promise<{ readonly peer: PeerProcess, readonly proxy: string }> {
  const proxy = `/ip4/127.0.0.1/tcp/${await freePort()}`
  const peer = await createPeerProcess({
    name: 'ours',
    secret: newSecret(),
    ipfs: 1,
    env: { CLUSTER_IPFSPROXY_LISTENMULTIADDRESS: proxy, ...env }
  })
  onTestFinished(async () => {
    await peer.stop()
    await peer.remove()
  })
  return { peer, proxy }
}

async function addsAndPins (peer: PeerProcess): Promise<string> {
  const added = await peer.ctl('add', '-Q', '--wait', join(peer.folder, 'identity.json'))
  expect(added.code, added.stderr).toBe(0)
  const cid = added.stdout.toString().trim()
  const status = await peer.ctl('status', cid)
  expect(status.stdout.toString()).toContain(': PINNED')
  return cid
}

const socketResponds = async (socketPath: string): Promise<boolean> =>
  await new Promise((resolve) => {
    request({ socketPath, path: '/api/v0/id', method: 'POST', headers: { Host: 'localhost' } }, (response) => {
      response.resume()
      resolve(response.statusCode === 200)
    }).on('error', () => {
      resolve(false)
    }).end()
  })

describe.runIf(usable)(`connecting to kubo${needs('kubo')}`, () => {
  test('works over a Unix socket', async () => {
    const folder = await mkdtemp(join(tmpdir(), 'socket '))
    onTestFinished(async () => {
      await rm(folder, { recursive: true, force: true })
    })
    const socket = join(folder, 'kubo.sock')
    await started({ config: [['Addresses.API', `/unix${socket}`]], isReady: async () => await socketResponds(socket) })
    const { peer, proxy } = await peerWith({
      CLUSTER_IPFSHTTP_NODEMULTIADDRESS: `/unix${socket}`,
      CLUSTER_IPFSPROXY_NODEMULTIADDRESS: `/unix${socket}`
    })
    expect(JSON.parse(await readFile(join(peer.folder, 'service.json'), 'utf8'))).toMatchObject({
      ipfs_connector: { ipfshttp: { node_multiaddress: `/unix${socket}` } },
      api: { ipfsproxy: { node_multiaddress: `/unix${socket}` } }
    })
    await peer.start()
    const cid = await addsAndPins(peer)
    expect((await runIpfs(proxy, ['cat', cid], '', peer.folder)).stdout).toContain('private_key')
    expect((await runIpfs(proxy, ['pin', 'ls'], '', peer.folder)).stdout).toContain(cid)
  })

  test.each([
    ['basic', 'basic:ana:topsecret', 'topsecret|YW5hOnRvcHNlY3JldA'],
    ['bearer', 'bearer:topsecret', 'topsecret']
  ])('works with %s authentication and keeps the credentials out of the log', async (_type, secret, shown) => {
    const authorizations = {
      peer: { AuthSecret: secret, AllowedPaths: ['/api/v0'] },
      reader: { AuthSecret: 'bearer:readonly', AllowedPaths: ['/api/v0/cat'] }
    }
    const refuses = (error: unknown): boolean => errorText(error).includes('Access Denied')
    const kubo = await started({
      config: [['API.Authorizations', authorizations]],
      isReady: async (call) => await call('id').then(() => false, refuses)
    })
    const node = `/ip4/127.0.0.1/tcp/${kubo.apiPort}`
    const { peer, proxy } = await peerWith({
      CLUSTER_IPFSHTTP_NODEMULTIADDRESS: node,
      CLUSTER_IPFSPROXY_NODEMULTIADDRESS: node,
      CLUSTER_IPFSHTTP_NODEAUTHORIZATION: secret,
      CLUSTER_IPFSPROXY_NODEAUTHORIZATION: 'bearer:readonly'
    })
    await peer.start()
    const cid = await addsAndPins(peer)
    // The IPFS proxy uses the connector's credentials for commands that the cluster handles itself. For requests that
    // it forwards to kubo, it uses its own credentials, unless the client has sent some.
    expect((await runIpfs(proxy, ['pin', 'ls'], '', peer.folder)).stdout).toContain(cid)
    expect((await runIpfs(proxy, ['cat', cid], '', peer.folder)).stdout).toContain('private_key')
    expect((await runIpfs(proxy, ['refs', 'local'], '', peer.folder)).stderr).toContain('Access Denied')
    expect((await runIpfs(proxy, ['--api-auth', secret, 'refs', 'local'], '', peer.folder)).code).toBe(0)
    // Polls the log, because the log line is written only after the whole response has been sent.
    await vi.waitFor(() => {
      expect(peer.log()).toContain('api-auth=hidden')
    })
    expect(peer.log()).not.toMatch(new RegExp(shown))
  })
})
