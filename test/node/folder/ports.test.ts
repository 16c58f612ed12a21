/** Tests that a second peer on the same machine gets free ports and a distinct name. */
import { type Multiaddr, multiaddr } from '@multiformats/multiaddr'
import { createSocket } from 'node:dgram'
import { once } from 'node:events'
import { readFile } from 'node:fs/promises'
import { createServer } from 'node:net'
import { hostname } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { runService } from '../../../node/commands/service/program.ts'
import {
  freePort as freePortOr,
  takenAddresses,
  withoutTakenPorts,
  withRandomPorts
} from '../../../node/folder/ports.ts'
import { createNodePeer } from '../../../node/peer.ts'
import type { Config } from '../../../src/config/config.ts'
import { defaultConfig } from '../../../src/config/config.ts'
import { freePort, lastTestPort } from '../../ports.ts'
import { runInProcess } from '../commands/run-in-process.ts'
import { temporaryFolder } from '../temporary-folder.ts'

const listening = (...addresses: string[]): Config => {
  const config = defaultConfig({ peername: hostname(), secret: 'ab'.repeat(32), ipfs: 'helia' })
  return {
    ...config,
    cluster: { ...config.cluster, listenMultiaddress: addresses.map((address) => multiaddr(address)) },
    api: {}
  }
}

const portsOf = (addresses: readonly Multiaddr[]): number[] =>
  addresses.map((address) => Number(address.toString().split('/')[4]))

async function takeTcp (): Promise<number> {
  const port = await freePort()
  const server = createServer().listen(port, '127.0.0.1')
  await once(server, 'listening')
  onTestFinished(() => {
    server.close()
  })
  return port
}

async function takeUdp (): Promise<number> {
  const socket = createSocket('udp4').bind(0, '127.0.0.1')
  await once(socket, 'listening')
  onTestFinished(() => {
    socket.close()
  })
  return socket.address().port
}

test('detects TCP and UDP ports that are in use and replaces only those', async () => {
  const [tcp, udp, free] = [await takeTcp(), await takeUdp(), await freePort()]
  const config = listening(
    `/ip4/127.0.0.1/tcp/${tcp}/ws`,
    `/ip4/0.0.0.0/udp/${udp}/webrtc-direct`,
    `/ip4/127.0.0.1/tcp/${free}`,
    `/ip4/127.0.0.1/udp/${udp}/quic`,
    '/ip4/127.0.0.1/tcp/0'
  )
  expect(await takenAddresses(config)).toEqual([
    ['cluster.listen_multiaddress', `/ip4/127.0.0.1/tcp/${tcp}/ws`],
    ['cluster.listen_multiaddress', `/ip4/0.0.0.0/udp/${udp}/webrtc-direct`]
  ])
  const changed = await withoutTakenPorts(config)
  expect(await takenAddresses(changed)).toEqual([])
  const [first, second, ...others] = changed.cluster.listenMultiaddress.map(String)
  expect(first).toMatch(/^\/ip4\/127\.0\.0\.1\/tcp\/\d+\/ws$/)
  expect(second).toMatch(/^\/ip4\/0\.0\.0\.0\/udp\/\d+\/webrtc-direct$/)
  expect(others).toEqual(config.cluster.listenMultiaddress.slice(2).map(String))
  expect(changed.cluster.peername).toMatch(new RegExp(`^${hostname()}-\\d+$`))
  expect((await withoutTakenPorts(changed)).cluster).toEqual(changed.cluster)
})

test('switching to random ports keeps a custom peer name and makes the default peer name unique', async () => {
  const config = listening('/ip4/127.0.0.1/tcp/9096')
  expect((await withRandomPorts({ ...config, cluster: { ...config.cluster, peername: 'ana' } })).cluster.peername).toBe(
    'ana'
  )
  const { peername, listenMultiaddress } = (await withRandomPorts(config)).cluster
  expect(peername).toBe(`${hostname()}-${portsOf(listenMultiaddress)[0]}`)
})

test('selected ports are distinct, and lie between the ports of tests and the ephemeral range of Linux', async () => {
  // With 500 independent choices among 10,000 ports, a duplicate is almost certain.
  const many = listening(...Array.from({ length: 500 }, (_, index) => `/ip4/127.0.0.1/${index % 2 ? 'tcp' : 'udp'}/0`))
  const ports = portsOf((await withRandomPorts(many)).cluster.listenMultiaddress)
  expect(new Set(ports).size).toBe(500)
  ports.push(await freePortOr(await takeTcp()))
  expect(Math.min(...ports)).toBeGreaterThan(lastTestPort)
  expect(Math.max(...ports)).toBeLessThan(32_768)
})

test('createNodePeer picks free ports for a new peer if the configured ones are in use', async () => {
  const folder = await temporaryFolder()
  const [taken, free] = [await takeTcp(), await freePort()]
  await createNodePeer({
    folder,
    environment: { CLUSTER_LISTENMULTIADDRESS: `/ip4/127.0.0.1/tcp/${taken},/ip4/127.0.0.1/tcp/${free}` }
  })
  const { cluster } = JSON.parse(await readFile(join(folder, 'service.json'), 'utf8')) as {
    cluster: { listen_multiaddress: string[] }
  }
  expect(cluster.listen_multiaddress).toEqual([
    expect.stringMatching(/^\/ip4\/127\.0\.0\.1\/tcp\/[1-9]\d*$/),
    `/ip4/127.0.0.1/tcp/${free}`
  ])
  expect(cluster.listen_multiaddress[0]).not.toBe(`/ip4/127.0.0.1/tcp/${taken}`)
})

test('daemon reports a port that is in use and suggests --randomports, which replaces that port', async () => {
  const folder = await temporaryFolder()
  const port = await takeUdp()
  const env = {
    IPFS_CLUSTER_PATH: folder,
    CLUSTER_MDNSINTERVAL: '0s',
    CLUSTER_LISTENMULTIADDRESS: `/ip4/127.0.0.1/tcp/${await freePort()},/ip4/127.0.0.1/udp/${port}/webrtc-direct`,
    CLUSTER_RESTAPI_HTTPLISTENMULTIADDRESS: '/ip4/127.0.0.1/tcp/0',
    CLUSTER_IPFSPROXY_LISTENMULTIADDRESS: '/ip4/127.0.0.1/tcp/0',
    CLUSTER_PINSVCAPI_HTTPLISTENMULTIADDRESS: '/ip4/127.0.0.1/tcp/0'
  }
  expect((await runInProcess(runService, ['init', '--ipfs', 'helia'], { env })).code).toBe(0)
  const own = { IPFS_CLUSTER_PATH: folder }
  const refused = await runInProcess(runService, ['daemon'], { env: own })
  expect(refused.code).toBe(1)
  expect(refused.stderr).toContain(
    `Already in use by another program: /ip4/127.0.0.1/udp/${port}/webrtc-direct (cluster.listen_multiaddress)`
  )
  expect(refused.stderr).toContain('daemon --randomports')
  // Startup fails again, because `--randomports` cannot replace a port that is set by an environment variable. The
  // ports in service.json are still replaced.
  const again = await runInProcess(runService, ['daemon', '--randomports'], {
    env: { ...own, CLUSTER_RESTAPI_HTTPLISTENMULTIADDRESS: `/ip4/127.0.0.1/tcp/${await takeTcp()}` }
  })
  expect(again.stderr).toContain('Saved free ports in the configuration')
  expect(again.stderr).toContain('(api.restapi.http_listen_multiaddress)')
  const { cluster } = JSON.parse(await readFile(join(folder, 'service.json'), 'utf8')) as {
    cluster: { listen_multiaddress: readonly string[] }
  }
  expect(cluster.listen_multiaddress.join()).not.toContain(`/udp/${port}/`)
})

test('checking a port that is in use does not leave a socket open that would keep the process alive', async () => {
  const config = listening(`/ip4/127.0.0.1/udp/${await takeUdp()}/webrtc-direct`)
  const open = (): readonly string[] => process.getActiveResourcesInfo().filter((kind) => kind === 'UDPWrap')
  const before = open()
  expect(await takenAddresses(config)).toHaveLength(1)
  await expect.poll(open).toEqual(before)
})
