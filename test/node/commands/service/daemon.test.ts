/** Tests the daemon as a process: its output, its exit codes and its error handling. */
import type { ChildProcess } from 'node:child_process'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtemp, readdir, readFile, rename, rm, writeFile } from 'node:fs/promises'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest'
import { queryState, stopSupervisor } from '../../../../node/autostart/control.ts'
import { saveRegistration, type Service, serviceAt } from '../../../../node/autostart/registration.ts'
import { version } from '../../../../src/base/version.ts'
import { decodeJoinLink } from '../../../../src/network/join/join-link.ts'
import { freePort } from '../../../ports.ts'
import { end, programPath, run } from '../../../processes.ts'

const root = join(import.meta.dirname, '../../../..')
const waitOptions = { timeout: 90_000, interval: 100 }
const secret = 'c0ffee'.repeat(10) + 'c0fe'

let home = ''
const children: ChildProcess[] = []
beforeEach(async () => {
  home = await mkdtemp(join(tmpdir(), 'pinswarm-daemon-'))
})
afterEach(async () => {
  await Promise.all(
    children.splice(0).map(async (child) => {
      await end(child, 'SIGKILL')
    })
  )
  await rm(home, { recursive: true, force: true })
})

interface Peer {
  readonly env: NodeJS.ProcessEnv
  readonly folder: string
  readonly swarm: string
  readonly rest: string
  readonly url: string
  readonly id: string
}

async function makePeer (
  name: string,
  extra: NodeJS.ProcessEnv = {},
  args: readonly string[] = ['--ipfs', 'helia']
): Promise<Peer> {
  const folder = join(home, name)
  const port = await freePort()
  const env = {
    IPFS_CLUSTER_PATH: folder,
    CLUSTER_PEERNAME: name,
    CLUSTER_SECRET: secret,
    CLUSTER_MDNSINTERVAL: '0s',
    CLUSTER_LISTENMULTIADDRESS: `/ip4/127.0.0.1/tcp/${await freePort()}`,
    CLUSTER_RESTAPI_HTTPLISTENMULTIADDRESS: `/ip4/127.0.0.1/tcp/${port}`,
    CLUSTER_IPFSPROXY_LISTENMULTIADDRESS: '/ip4/127.0.0.1/tcp/0',
    CLUSTER_PINSVCAPI_HTTPLISTENMULTIADDRESS: '/ip4/127.0.0.1/tcp/0',
    ...extra
  }
  const { code, stderr } = await run('ipfs-cluster-service', ['init', ...args], { env })
  expect(code, stderr).toBe(0)
  const { id } = JSON.parse(await readFile(join(folder, 'identity.json'), 'utf8')) as { id: string }
  return {
    env,
    folder,
    id,
    swarm: `${env.CLUSTER_LISTENMULTIADDRESS}/p2p/${id}`,
    rest: env.CLUSTER_RESTAPI_HTTPLISTENMULTIADDRESS,
    url: `http://127.0.0.1:${port}`
  }
}

interface Daemon {
  readonly child: ChildProcess
  readonly log: () => string
  readonly exited: Promise<number | null>
}

function launch (
  { env }: Pick<Peer, 'env'>,
  args: readonly string[] = ['daemon'],
  program = 'ipfs-cluster-service'
): Daemon {
  const child = spawn(process.execPath, [
    program === 'start' ? join(root, 'node/bin/start.ts') : programPath(program),
    ...args
  ], { env: { ...process.env, ...env }, stdio: ['ignore', 'pipe', 'pipe'] })
  children.push(child)
  let log = ''
  for (const stream of [child.stdout, child.stderr]) {
    stream.on('data', (data: Buffer) => {
      log += data.toString()
    })
  }
  const exited = once(child, 'close').then(([code]) => code as number | null)
  return { child, log: () => log, exited }
}
const waitForLog = async (daemon: Daemon, text: string | RegExp): Promise<void> => {
  await vi.waitFor(() => {
    expect(daemon.log()).toMatch(text)
  }, waitOptions)
}
const ready = '** IPFS Cluster is READY **'

const waitForStorage = async (service: Service, storage: string): Promise<void> =>
  await vi.waitFor(
    async () => expect(await queryState(service)).toEqual({ phase: 'running', version, storage }),
    waitOptions
  )

describe('a daemon', () => {
  test('tells the supervisor of autostart when its store is not mounted, also at the start', async () => {
    const peer = await makePeer('alpha', { CLUSTER_MONITORPINGINTERVAL: '1s' })
    const service = serviceAt(join(home, 'service'))
    await saveRegistration(service, { folder: peer.folder, script: '', nodes: [] })
    const [store, unmounted] = [join(peer.folder, 'helia'), join(home, 'unmounted')]
    launch(peer, [service.directory], 'supervisor')
    try {
      await waitForStorage(service, 'working')
      await rename(store, unmounted)
      await waitForStorage(service, 'failed')
      await stopSupervisor(service)

      launch(peer, [service.directory], 'supervisor')
      await waitForStorage(service, 'failed')
      await rename(unmounted, store)
      await waitForStorage(service, 'working')
    } finally {
      await stopSupervisor(service)
    }
  })

  test('reports its start to the supervisor of autostart, and shuts down if the supervisor is killed', async () => {
    const peer = await makePeer('alpha')
    const service = serviceAt(join(home, 'service'))
    await saveRegistration(service, { folder: peer.folder, script: '', nodes: [] })
    const supervisor = launch(peer, [service.directory], 'supervisor')
    await waitForStorage(service, 'working')
    expect(await readFile(service.log, 'utf8')).toContain('Initializing')
    supervisor.child.kill('SIGKILL')
    await vi.waitFor(async () => expect(await readdir(peer.folder)).not.toContain('cluster.lock'), waitOptions)
    expect(await queryState(service)).toBeUndefined()
  })

  test('logs the lines that scripts rely on, restarts after SIGKILL, and exits cleanly on SIGTERM', async () => {
    const peer = await makePeer('alpha')
    const daemon = launch(peer)
    await waitForLog(daemon, ready)
    await waitForLog(daemon, /PINSVCAPI \(HTTP\): \/ip4\/127\.0\.0\.1\/tcp\/\d+\n/)
    for (const marker of [
      `IPFS Cluster v1.1.6+pinswarm.`,
      ' listening on:',
      `\t        ${peer.swarm}\n`,
      `RESTAPI (HTTP): ${peer.rest}\n`,
      'IPFS is ready. Peer ID: 12D3Koo'
    ]) expect(daemon.log()).toContain(marker)
    expect((await fetch(`${peer.url}/id`)).status).toBe(200)

    const second = launch(peer)
    expect(await second.exited).toBe(1)
    expect(second.log()).toContain(
      `error obtaining execution lock: lock ${peer.folder}/cluster.lock: someone else has the lock. If no other`
    )
    expect((await fetch(`${peer.url}/id`)).status).toBe(200)

    daemon.child.kill('SIGKILL')
    await daemon.exited
    expect(await readdir(peer.folder)).toContain('cluster.lock')
    const again = launch(peer)
    await waitForLog(again, ready)
    again.child.kill('SIGTERM')
    expect(await again.exited).toBe(0)
    expect(await readdir(peer.folder)).not.toContain('cluster.lock')
    for (const { log } of [daemon, second, again]) expect(log()).not.toContain(secret)
  })

  test('cites the source file and line of a log message', async () => {
    const daemon = launch(await makePeer('alpha'))
    await waitForLog(daemon, ready)
    const source = await readFile(join(root, 'node/commands/service/run/run-peer.ts'), 'utf8')
    const line = source.split('\n').findIndex((text) => text.includes('Initializing.')) + 1
    expect(daemon.log()).toContain(`\trun/run-peer.ts:${line}\tInitializing.`)
  })

  test('writes the peerstore on shutdown and uses it to reconnect after a restart', async () => {
    const [alpha, beta] = [await makePeer('alpha'), await makePeer('beta')]
    const first = launch(alpha)
    await waitForLog(first, ready)
    const second = launch(beta, ['daemon', '--bootstrap', alpha.swarm])
    const members = async (peer: Peer): Promise<number> =>
      (await (await fetch(`${peer.url}/id`)).json() as { cluster_peers: string[] }).cluster_peers.length
    await vi.waitFor(async () => {
      expect([await members(alpha), await members(beta)]).toEqual([2, 2])
    }, waitOptions)
    second.child.kill('SIGINT')
    expect(await second.exited).toBe(0)
    expect(await readFile(join(beta.folder, 'peerstore'), 'utf8')).toContain(`${alpha.swarm}\n`)
    const third = launch(beta)
    await waitForLog(third, ready)
    await vi.waitFor(async () => {
      expect(await members(beta)).toBe(2)
    }, waitOptions)
  })

  test('exits immediately on a second signal', async () => {
    const peer = await makePeer('alpha')
    const daemon = launch(peer)
    await waitForLog(daemon, ready)
    // Send two different signals, because identical pending signals are merged.
    daemon.child.kill('SIGINT')
    daemon.child.kill('SIGTERM')
    expect(await daemon.exited).toBe(1)
    expect(daemon.log()).toContain('Exiting without waiting')
  })

  test('rejects a peer with a different secret, logging one line on each side', async () => {
    const [alpha, beta] = [await makePeer('alpha'), await makePeer('beta', { CLUSTER_SECRET: '11'.repeat(32) })]
    const first = launch(alpha)
    await waitForLog(first, ready)
    const second = launch(beta, ['daemon', '-j', alpha.swarm])
    await waitForLog(second, /different cluster secret\?/)
    await waitForLog(second, /bootstrap to .* failed/)
    await waitForLog(first, /different cluster secret\?/)
    expect((await (await fetch(`${beta.url}/id`)).json() as { cluster_peers: string[] }).cluster_peers).toHaveLength(1)
    for (const { log } of [first, second]) expect(log().match(/refused: different cluster secret\?/g)).toHaveLength(1)
    const peersAt = async ({ url }: Peer) =>
      (await (await fetch(`${url}/peers`)).text()).trim().split('\n').map((line) =>
        JSON.parse(line) as { id: string, error: string }
      )
    // The joining peer (beta) lists alpha with the reason for the failure. Alpha does not list beta.
    expect(await peersAt(beta)).toEqual([
      expect.objectContaining({ id: beta.id, error: '' }),
      expect.objectContaining({ id: alpha.id, error: expect.stringContaining('pinswarm join') as string })
    ])
    expect(await peersAt(alpha)).toHaveLength(1)
  })

  test('logs that it is waiting for kubo, and serves the API in the meantime', async () => {
    const port = await freePort()
    const peer = await makePeer('alpha', { CLUSTER_IPFSHTTP_NODEMULTIADDRESS: `/ip4/127.0.0.1/tcp/${port}` }, [])
    const daemon = launch(peer)
    await waitForLog(daemon, 'waiting for IPFS to respond')
    await vi.waitFor(async () => {
      expect((await (await fetch(`${peer.url}/id`)).json() as { ipfs: { error: string } }).ipfs.error).not.toBe('')
    }, waitOptions)
    expect((await fetch(`${peer.url}/allocations`)).status).toBeLessThan(300)
    expect(daemon.log()).not.toContain(ready)
    const kubo = createServer((request, response) => {
      request.resume()
      response.setHeader('content-type', 'application/json')
      response.end(
        JSON.stringify(
          request.url?.includes('/id') === true
            ? { ID: '12D3KooWK99VoVxNE7XzyBwXEzW7xhK7Gpv85r9F3V3fyKSUKPH5', Addresses: [] }
            : { RepoSize: 0, StorageMax: 1, Peers: [] }
        )
      )
    }).listen(port, '127.0.0.1')
    await waitForLog(daemon, ready)
    kubo.closeAllConnections()
    kubo.close()
    daemon.child.kill('SIGTERM')
    expect(await daemon.exited).toBe(0)
  })

  test('names the configuration key of a port that is in use', async () => {
    const peer = await makePeer('alpha')
    const blocker = createServer().listen(0, '127.0.0.1')
    await once(blocker, 'listening')
    const { port } = blocker.address() as AddressInfo
    for (
      const [variable, key] of [
        ['CLUSTER_RESTAPI_HTTPLISTENMULTIADDRESS', 'api.restapi.http_listen_multiaddress'],
        ['CLUSTER_PINSVCAPI_HTTPLISTENMULTIADDRESS', 'api.pinsvcapi.http_listen_multiaddress'],
        ['CLUSTER_LISTENMULTIADDRESS', 'cluster.listen_multiaddress'],
        ['CLUSTER_METRICS_PROMETHEUSENDPOINT', 'observations.metrics.prometheus_endpoint']
      ] as const
    ) {
      const daemon = launch({
        env: {
          ...peer.env,
          CLUSTER_METRICS_ENABLESTATS: String(variable.startsWith('CLUSTER_METRICS')),
          [variable]: `/ip4/127.0.0.1/tcp/${port}`
        }
      })
      expect(await daemon.exited).toBe(1)
      const line = /^error starting cluster: .*/m.exec(daemon.log())?.[0] ?? ''
      for (const part of [key, String(port), 'in use']) expect(line.split(part), line).toHaveLength(2)
      expect(await readdir(peer.folder)).not.toContain('cluster.lock')
    }
    blocker.close()
  })

  test('warns once about unknown and unused settings, and leaves the file unchanged', async () => {
    const peer = await makePeer('alpha')
    const path = join(peer.folder, 'service.json')
    const text = (await readFile(path, 'utf8')).replace('"cluster": {', '"cluster": {\n    "colour": "red",').replace(
      '"jaeger_agent_endpoint": "/ip4/0.0.0.0/udp/6831"',
      '"jaeger_agent_endpoint": "/ip4/127.0.0.1/udp/6831"'
    )
    await writeFile(path, text)
    const daemon = launch(peer, ['daemon', '--upgrade'])
    await waitForLog(daemon, ready)
    for (const warning of [
      'cluster.colour is not a known key',
      'observations.tracing.jaeger_agent_endpoint has no effect: traces go to otlp_endpoint',
      '--upgrade has no effect'
    ]) expect(daemon.log().split(warning)).toHaveLength(2)
    expect(await readFile(path, 'utf8')).toBe(text)
  })

  test('runs with a configuration from a URL, and reports a failure to fetch it', async () => {
    const peer = await makePeer('alpha')
    const document = await readFile(join(peer.folder, 'service.json'), 'utf8')
    const server = createServer((request, response) => {
      response.statusCode = request.url === '/here' ? 200 : 404
      response.end(request.url === '/here' ? document : 'not here')
    }).listen(0, '127.0.0.1')
    await once(server, 'listening')
    const base = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
    await run('ipfs-cluster-service', ['init', '-f', `${base}/gone`], { env: peer.env })
    const refused = launch(peer)
    expect(await refused.exited).toBe(1)
    expect(refused.log()).toContain('error loading configurations: source: unsuccessful request (404): not here')
    await run('ipfs-cluster-service', ['init', '-f', `${base}/here`], { env: peer.env })
    const daemon = launch(peer)
    await waitForLog(daemon, ready)
    expect(await readFile(join(peer.folder, 'service.json'), 'utf8')).toBe(`{\n  "source": "${base}/here"\n}`)
    server.closeAllConnections()
    server.close()
  })
})

describe('npm start', () => {
  test('creates a peer with the embedded store and prints one summary, without the secret', async () => {
    const folder = join(home, 'fresh')
    const env = {
      IPFS_CLUSTER_PATH: folder,
      CLUSTER_SECRET: secret,
      CLUSTER_MDNSINTERVAL: '0s',
      CLUSTER_LISTENMULTIADDRESS:
        `/ip4/127.0.0.1/tcp/${await freePort()},/ip4/127.0.0.1/tcp/${await freePort()}/ws,/ip4/127.0.0.1/udp/${await freePort()}/webrtc-direct`,
      CLUSTER_RESTAPI_HTTPLISTENMULTIADDRESS: `/ip4/127.0.0.1/tcp/${await freePort()}`,
      CLUSTER_IPFSPROXY_LISTENMULTIADDRESS: '/ip4/127.0.0.1/tcp/0',
      CLUSTER_PINSVCAPI_HTTPLISTENMULTIADDRESS: '/ip4/127.0.0.1/tcp/0'
    }
    const [plain = ''] = env.CLUSTER_LISTENMULTIADDRESS.split(',')
    const start = launch({ env }, [], 'start')
    await waitForLog(start, /is ready/)
    await waitForLog(start, /A second peer.*invite/)
    for (const text of [
      `${plain}/p2p/12D3Koo`,
      env.CLUSTER_RESTAPI_HTTPLISTENMULTIADDRESS.replace('/ip4/', 'http://').replace('/tcp/', ':'),
      'ipfs-cluster',
      'private: content is exchanged only between the members',
      ` add FILE`,
      'Storage limit 10 GB. To change it: ',
      ' settings set storage-limit=',
      folder
    ]) expect(start.log()).toContain(text)
    expect(start.log()).not.toContain(secret)
    expect(start.log()).not.toContain((await readFile(join(folder, 'invite.token'), 'utf8')).trim())
    expect(start.log().match(/is ready\./g)).toHaveLength(1)
    expect(start.log()).toMatch(
      / Dashboard +(?:http:\/\/127\.0\.0\.1:\d+\/webui\/|not built\. Run: npm run build)\n/
    )
    const live = await run('ipfs-cluster-service', ['invite'], { env: { IPFS_CLUSTER_PATH: folder } })
    const link = decodeJoinLink(/http:\S+#join=\S+/.exec(live.stdout.toString())?.[0] ?? '')
    expect(link?.secret).toBe(secret)
    expect(link?.addresses.map(String)).toEqual([
      expect.stringMatching(/\/tcp\/\d+\/ws\/p2p\/12D3Koo/),
      expect.stringMatching(/\/webrtc-direct\/certhash\/uEi/)
    ])
    start.child.kill('SIGINT')
    expect(await start.exited).toBe(0)
    expect(
      Object.keys(
        (JSON.parse(await readFile(join(folder, 'service.json'), 'utf8')) as { ipfs_connector: object }).ipfs_connector
      )
    ).toEqual(['helia'])
    const invited = await run('ipfs-cluster-service', ['invite'], { env: { IPFS_CLUSTER_PATH: folder } })
    expect(invited.stdout.toString()).toMatch(
      new RegExp(`CLUSTER_SECRET=${secret} CLUSTER_MEMBERLISTKEY=\\w+ npm start -- --bootstrap ${plain}/p2p/`)
    )
  })
})
