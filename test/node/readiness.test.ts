/** Tests readiness over HTTP and for systemd, and that the log contains no secrets. */
import { multiaddr } from '@multiformats/multiaddr'
import { spawn, spawnSync } from 'node:child_process'
import { chmod, mkdir, readFile, writeFile } from 'node:fs/promises'
import { delimiter, join } from 'node:path'
import { expect, onTestFinished, test, vi } from 'vitest'
import { folderAt } from '../../node/folder/folder.ts'
import { setUpFolder } from '../../node/folder/setup.ts'
import { createNodePeer } from '../../node/peer.ts'
import { notifyReady, startedService, startWatchdog } from '../../node/system/systemd.ts'
import { silentLogger } from '../../src/base/component.ts'
import { testPeers } from '../contract/values.ts'
import { freePort } from '../ports.ts'
import { createPeerProcess } from '../processes.ts'
import { temporaryFolder } from './temporary-folder.ts'

const waitOptions = { timeout: 30_000, interval: 100 }

/** Creates a mock `systemd-notify`. Returns a `PATH` that includes it, and a function that reads its calls. */
async function fakeNotify (): Promise<{ readonly path: string, readonly calls: () => Promise<string> }> {
  const folder = await temporaryFolder()
  const record = join(folder, 'calls')
  await mkdir(join(folder, 'bin'))
  await writeFile(join(folder, 'bin/systemd-notify'), `#!/bin/sh\necho "$NOTIFY_SOCKET $*" >> '${record}'\n`)
  await chmod(join(folder, 'bin/systemd-notify'), 0o755)
  return {
    path: [join(folder, 'bin'), process.env['PATH'] ?? ''].join(delimiter),
    calls: async () => await readFile(record, 'utf8').catch(() => '')
  }
}

test('calls systemd-notify only if NOTIFY_SOCKET is set', async () => {
  const { path, calls } = await fakeNotify()
  await notifyReady({ PATH: path }, silentLogger.forComponent('service'))
  expect(await calls()).toBe('')
  await notifyReady({ PATH: path, NOTIFY_SOCKET: '/run/x' }, silentLogger.forComponent('service'))
  expect(await calls()).toBe('/run/x --ready\n')
  const warnings: string[] = []
  await notifyReady(
    { PATH: await temporaryFolder(), NOTIFY_SOCKET: '/run/x' },
    {
      ...silentLogger.forComponent('service'),
      warn: (message, ...values) => {
        warnings.push([message, ...values].join(' '))
      }
    }
  )
  expect(warnings).toEqual([expect.stringContaining('systemd-notify failed:')])
})

test('an unreachable IPFS does not block startup, and the systemd status reports when IPFS becomes ready', async () => {
  const { path, calls } = await fakeNotify()
  const environment = { PATH: path, NOTIFY_SOCKET: '/run/x' }
  const ready = Promise.withResolvers<void>()
  let missing = ['consensus', 'ipfs']
  const log = silentLogger.forComponent('service')
  const started = startedService(ready.promise, environment, log, {
    lacking: () => {
      const now = missing
      missing = ['ipfs']
      return now
    },
    ipfs: '/ip4/127.0.0.1/tcp/5001',
    patience: 20
  })
  await vi.waitFor(async () => {
    expect(await calls()).toMatch(
      /^\/run\/x --ready --status=waiting for the IPFS node at \/ip4\/127\.0\.0\.1\/tcp\/5001 to respond; [^\n]+\n$/
    )
  }, waitOptions)
  ready.resolve()
  await started
  expect((await calls()).split('\n').slice(1)).toEqual(['/run/x --ready --status=ready', ''])
})

test('notifies systemd while waiting for a Raft leader, and updates the status when the reason for waiting changes', async () => {
  const { path, calls } = await fakeNotify()
  const ready = Promise.withResolvers<void>()
  let missing = ['consensus', 'sync']
  const started = startedService(
    ready.promise,
    { PATH: path, NOTIFY_SOCKET: '/run/x' },
    silentLogger.forComponent(''),
    {
      lacking: () => missing,
      ipfs: 'its folder',
      isRaft: true,
      patience: 20
    }
  )
  await expect.poll(calls, waitOptions).toMatch(/^\/run\/x --ready --status=waiting for a Raft leader[^\n]+\n$/)
  missing = ['ipfs']
  await expect.poll(calls, waitOptions).toContain('--status=waiting for the IPFS node')
  ready.resolve()
  await started
  expect((await calls()).split('\n').slice(2)).toEqual(['/run/x --ready --status=ready', ''])
})

test('sends watchdog notifications only if systemd has enabled the watchdog for this process', async () => {
  const { path, calls } = await fakeNotify()
  const feed = async (more: Record<string, string>): Promise<string> => {
    await startWatchdog({ PATH: path, NOTIFY_SOCKET: '/run/x', ...more }, silentLogger.forComponent(''))()
    return await calls()
  }
  expect(await feed({})).toBe('')
  expect(await feed({ WATCHDOG_USEC: '0' })).toBe('')
  expect(await feed({ WATCHDOG_USEC: '120000000', WATCHDOG_PID: `${process.pid + 1}` })).toBe('')
  expect(await feed({ WATCHDOG_USEC: '120000000', WATCHDOG_PID: `${process.pid}` })).toBe('/run/x WATCHDOG=1\n')
})

/** A Python script that prints the messages on a Unix datagram socket. Node.js does not support such sockets. */
const notifyListener = `
import socket, sys
listener = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
listener.bind(sys.argv[1])
print('bound', flush=True)
while True: print(listener.recv(4096).decode(), flush=True)
`
const canNotify = ['systemd-notify', 'python3'].every((program) => spawnSync(program, ['--version']).status === 0)

test.skipIf(!canNotify)(
  'a daemon without a Raft leader still sends watchdog notifications [skipped where absent: systemd-notify, python3]',
  async () => {
    const socket = join(await temporaryFolder(), 'notify')
    const listener = spawn('python3', ['-c', notifyListener, socket], { stdio: ['ignore', 'pipe', 'inherit'] })
    onTestFinished(() => void listener.kill())
    let received = ''
    listener.stdout.on('data', (data: Buffer) => received += data.toString())
    await expect.poll(() => received, waitOptions).toContain('bound')
    const peer = await createPeerProcess({
      name: 'watched',
      secret: 'ab'.repeat(32),
      ipfs: 'helia',
      consensus: 'raft',
      env: { NOTIFY_SOCKET: socket, WATCHDOG_USEC: '800000', CLUSTER_RAFT_INITPEERSET: testPeers(2).join() }
    })
    onTestFinished(async () => {
      await peer.stop('SIGKILL')
      await peer.remove()
    })
    await peer.start()
    received = ''
    await expect.poll(() => received.match(/^WATCHDOG=1$/gm)?.length ?? 0, waitOptions).toBeGreaterThan(3)
    await expect.poll(async () => await (await fetch(`${peer.base}/health/ready`)).json() as unknown, waitOptions)
      .toEqual({ ready: false, missing: ['consensus', 'sync'] })
    await peer.stop()
    expect([peer.exitCode(), peer.log()]).toEqual([0, expect.not.stringContaining('systemd-notify')])
  }
)

test('a peer whose IPFS is unreachable is healthy but not ready', async () => {
  const folder = await temporaryFolder()
  const [ipfs, port, rest] = [await freePort(), await freePort(), await freePort()]
  await setUpFolder(folderAt(folder), {
    ipfs: 'ipfshttp',
    warn: () => {},
    environment: {
      CLUSTER_IPFSHTTP_NODEMULTIADDRESS: `/ip4/127.0.0.1/tcp/${ipfs}`,
      CLUSTER_RESTAPI_HTTPLISTENMULTIADDRESS: `/ip4/127.0.0.1/tcp/${rest}`,
      CLUSTER_MDNSINTERVAL: '0s',
      CLUSTER_RESTAPI_BASICAUTHCREDENTIALS: 'ana:pass',
      CLUSTER_IPFSPROXY_LISTENMULTIADDRESS: '/ip4/127.0.0.1/tcp/0',
      CLUSTER_PINSVCAPI_HTTPLISTENMULTIADDRESS: '/ip4/127.0.0.1/tcp/0'
    }
  })
  const peer = await createNodePeer({
    folder,
    configure: (config) => ({
      ...config,
      cluster: { ...config.cluster, listenMultiaddress: [multiaddr(`/ip4/127.0.0.1/tcp/${port}`)] }
    })
  })
  onTestFinished(() => peer.stop())
  await peer.start()
  const base = `http://127.0.0.1:${rest}`
  expect((await fetch(`${base}/health`)).status).toBe(204)
  await vi.waitFor(async () => {
    const response = await fetch(`${base}/health/ready`)
    expect([response.status, await response.json()]).toEqual([503, { ready: false, missing: ['ipfs'] }])
  }, waitOptions)
})

test('a daemon with JSON logging writes one object per line, notifies systemd, and logs no secrets', async () => {
  const { path, calls } = await fakeNotify()
  const secret = '5ec2e7'.repeat(10) + '5ec2'
  const password = 'pass-w0rd-of-ana'
  const peer = await createPeerProcess({
    name: 'quiet',
    secret,
    ipfs: 'helia',
    env: {
      PATH: path,
      NOTIFY_SOCKET: '/run/pinswarm',
      GOLOG_LOG_FMT: 'json',
      IPFS_CLUSTER_LOG_LEVEL: 'debug',
      CLUSTER_RESTAPI_BASICAUTHCREDENTIALS: `ana:${password}`,
      CLUSTER_PINSVCAPI_BASICAUTHCREDENTIALS: `ana:${password}`
    }
  })
  onTestFinished(async () => {
    await peer.stop('SIGKILL')
    await peer.remove()
  })
  await peer.start()
  const { private_key: privateKey } = JSON.parse(await readFile(join(peer.folder, 'identity.json'), 'utf8')) as {
    private_key: string
  }
  await vi.waitFor(async () => {
    expect(await calls()).toBe('/run/pinswarm --ready --status=ready\n')
  }, waitOptions)
  const ready = await fetch(`${peer.base}/health/ready`)
  expect([ready.status, await ready.json()]).toEqual([200, { ready: true, missing: [] }])

  const basic = { authorization: `Basic ${btoa(`ana:${password}`)}` }
  const { token } = await (await fetch(`${peer.base}/token`, { method: 'POST', headers: basic })).json() as {
    token: string
  }
  const wrong = 'wr0ng-pass-word'
  for (const headers of [
    basic,
    { authorization: `Bearer ${token}` },
    { authorization: `Basic ${btoa(`ana:${wrong}`)}` },
    { authorization: `Bearer ${token}x` },
    { cookie: wrong }
  ]) {
    for (
      const [method, where] of [
        ['GET', '/id'],
        ['POST', '/pins/nothing'],
        ['GET', '/nowhere'],
        ['POST', '/add']
      ] as const
    ) await (await fetch(`${peer.base}${where}`, { method, headers })).arrayBuffer()
  }
  await peer.stop()
  const lines = peer.log().trim().split('\n').map((line) => JSON.parse(line) as Record<string, unknown>)
  expect(lines.length).toBeGreaterThan(20)
  for (const line of lines) {
    expect(line).toEqual({
      level: expect.stringMatching(/^(?:debug|info|warn|error)$/) as string,
      ts: expect.stringMatching(/^\d{4}-\d\d-\d\dT[\d:.]+Z$/) as string,
      logger: expect.stringMatching(/^[\w-]+$/) as string,
      caller: expect.any(String) as string,
      msg: expect.any(String) as string
    })
  }
  expect(lines.some(({ logger, msg }) => logger === 'restapilog' && String(msg).includes('"POST /token HTTP/1.1" 200')))
    .toBe(true)
  for (const [what, text] of Object.entries({
    secret,
    password,
    wrong,
    token,
    privateKey,
    basic: btoa(`ana:${password}`),
    wrongBasic: btoa(`ana:${wrong}`)
  })) expect(peer.log().includes(text), what).toBe(false)
})

test.each([
  ['a peer with kubo', { lacking: () => ['ipfs'] }, /Start kubo/, /majority/],
  ['a peer with the embedded store', { lacking: () => ['ipfs'], isEmbedded: true }, /embedded store in/, /kubo/],
  ['a Raft peer that is catching up', { lacking: () => ['consensus'], isRaft: true }, /health raft/, /Recover/]
])('the advice for a slow start fits %s', async (_, options, wanted, unwanted) => {
  const { promise: warning, resolve: warn } = Promise.withResolvers<string>()
  const log = { ...silentLogger.forComponent(''), warn }
  await startedService(warning.then(() => {}), {}, log, { ipfs: 'here', patience: 1, ...options })
  expect(await warning).toMatch(wanted)
  expect(await warning).not.toMatch(unwanted)
})
