/** Tests the listener, certificate and addresses of the join page. `test/network/phone.test.ts` joins through it. */
import { multiaddr } from '@multiformats/multiaddr'
import { X509Certificate } from 'node:crypto'
import { once } from 'node:events'
import { stat, writeFile } from 'node:fs/promises'
import { createServer } from 'node:net'
import { connect } from 'node:tls'
import { describe, expect, onTestFinished, test } from 'vitest'
import { folderAt } from '../../../node/folder/folder.ts'
import { reachableHosts } from '../../../node/join-page/hosts.ts'
import { JoinPage } from '../../../node/join-page/join-page.ts'
import { silentLogger, systemClock } from '../../../src/base/component.ts'
import type { Config } from '../../../src/config/config.ts'
import { defaultConfig } from '../../../src/config/config.ts'
import { testPeer } from '../../contract/values.ts'
import { freePort } from '../../ports.ts'
import { certificate } from '../http/certificate.ts'
import { temporaryFolder } from '../temporary-folder.ts'

const day = 86_400_000

async function setUp () {
  const [folder, port] = [folderAt(await temporaryFolder()), await freePort()]
  const defaults = defaultConfig({ peername: 'nas', secret: 'ab'.repeat(32), ipfs: 'helia' })
  const enabled = { joinPageMultiaddress: [multiaddr(`/ip4/127.0.0.1/tcp/${port}`)] }
  const state = { now: Date.now(), cluster: enabled as Partial<Config['cluster']> }
  const page = new JoinPage({
    folder,
    config: () => ({ ...defaults, cluster: { ...defaults.cluster, ...state.cluster } }),
    peerId: testPeer(1),
    upgrade: (_, socket) => socket.destroy(),
    logger: silentLogger,
    clock: { ...systemClock, now: () => state.now }
  })
  onTestFinished(async () => await page.stop())
  const served = async (): Promise<string | undefined> => {
    const socket = connect({ port, host: '127.0.0.1', rejectUnauthorized: false })
    await once(socket, 'secureConnect')
    const { fingerprint256 } = socket.getPeerCertificate()
    socket.destroy()
    return fingerprint256
  }
  return { folder, port, state, enabled, page, served }
}

test('keeps its certificate while it is turned off, and renews it before it expires', async () => {
  const { folder, state, enabled, page, served } = await setUp()
  await page.start()
  const first = await served()
  expect(page.state()).toMatchObject({
    fingerprint: first,
    sites: [],
    problem: expect.stringContaining('no other device')
  })
  expect((await stat(folder.at('join-page.pem'))).mode & 0o777).toBe(0o600)

  state.cluster = {}
  await page.update()
  expect(page.state().enabled).toBe(false)
  await expect(served()).rejects.toThrow('ECONNREFUSED')

  state.cluster = enabled
  state.now += 780 * day
  await page.update()
  expect(await served()).toBe(first)
  state.now += 20 * day
  await expect.poll(served).not.toBe(first)
  expect(await served()).toBe(page.state().fingerprint)
})

test('replaces a damaged certificate file', async () => {
  const { folder, page, served } = await setUp()
  await writeFile(folder.at('join-page.pem'), '-----BEGIN CERT')
  await page.start()
  expect(await served()).toBe(page.state().fingerprint)
})

test('serves a configured certificate', async () => {
  const { folder, state, enabled, page, served } = await setUp()
  const { cert, key } = certificate()
  await writeFile(folder.at('own.pem'), cert + key)
  state.cluster = { ...enabled, tlsCertFile: 'own.pem', tlsKeyFile: 'own.pem' }
  await page.start()
  expect(await served()).toBe(new X509Certificate(cert).fingerprint256)
  expect(page.state().fingerprint).toBeUndefined()
})

test('reports a port in use instead of failing, and starts once it is free', async () => {
  const { port, page, served } = await setUp()
  const other = createServer().listen(port, '127.0.0.1')
  await once(other, 'listening')
  await page.start()
  expect(page.state().problem).toContain('already in use')
  await once(other.close(), 'close')
  await page.update()
  expect(await served()).toBe(page.state().fingerprint)
})

describe('reachableHosts', () => {
  const interfaces = {
    lo: [{ address: '127.0.0.1', family: 'IPv4' }],
    docker0: [{ address: '172.17.0.1', family: 'IPv4' }],
    eth0: [{ address: 'fe80::1', family: 'IPv6' }, { address: 'fd00::2', family: 'IPv6' }],
    wlan0: [{ address: '192.168.1.2', family: 'IPv4' }]
  } as const
  const hosts = (bound: string, announced: readonly string[] = [], cert?: string): readonly string[] =>
    reachableHosts({ bound: [`${bound}/tcp/9`], announced: announced.map((each) => multiaddr(each)), cert, interfaces })
      .map((address) => address.toString().replace('/tcp/9', ''))

  test('lists only the addresses of the listener that other machines can use', () => {
    expect(hosts('/ip4/0.0.0.0')).toEqual(['/ip4/192.168.1.2'])
    expect(hosts('/ip6/::')).toEqual(['/ip4/192.168.1.2', '/ip6/fd00::2'])
    expect(hosts('/ip4/10.0.0.1')).toEqual(['/ip4/10.0.0.1'])
    expect(hosts('/ip4/127.0.0.1', ['/dns4/nas.example/tcp/9096'])).toEqual([])
  })

  test('prefers the names in the certificate, and then announced hosts', () => {
    expect(hosts('/ip4/0.0.0.0', ['/dns4/nas.example/tcp/9096'], certificate('join.example').cert)).toEqual([
      '/dns/join.example',
      '/dns4/nas.example',
      '/ip4/192.168.1.2'
    ])
  })
})
