/**
 * Tests the `pinswarm` program: its client commands, the startup banner, the terminal output of `invite`, and the
 * connection status that `join` prints.
 */
import { multiaddr } from '@multiformats/multiaddr'
import { spawn, spawnSync } from 'node:child_process'
import { mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import type { NetworkInterfaceInfo } from 'node:os'
import { tmpdir } from 'node:os'
import { delimiter, join } from 'node:path'
import { afterEach, beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest'
import { clientCommandOf } from '../../../node/commands/client.ts'
import { installedName } from '../../../node/commands/invocation.ts'
import { readInvitation } from '../../../node/commands/service/join/invitation-text.ts'
import { peerInvitation } from '../../../node/commands/service/join/invite.ts'
import { configuredAddresses, joinLinks } from '../../../node/commands/service/join/join-links.ts'
import { reportJoin } from '../../../node/commands/service/join/join-report.ts'
import { runService } from '../../../node/commands/service/program.ts'
import { runStart } from '../../../node/commands/service/start-program.ts'
import { lockFolder } from '../../../node/folder/lock.ts'
import { version } from '../../../src/base/version.ts'
import { defaultConfig } from '../../../src/config/config.ts'
import { decodeJoinLink } from '../../../src/network/join/join-link.ts'
import type { PeerInfo } from '../../../src/network/rpc/methods.ts'
import { ManualClock, testPeer } from '../../contract/values.ts'
import { freePort } from '../../ports.ts'
import { end, programPath } from '../../processes.ts'
import { certificate } from '../http/certificate.ts'
import type { RunResult } from './run-in-process.ts'
import { runInProcess } from './run-in-process.ts'
import { runPinswarm } from './run-pinswarm.ts'

type Env = Readonly<Record<string, string>>

const anyPort = '/ip4/127.0.0.1/tcp/0'
const quiet = {
  CLUSTER_MDNSINTERVAL: '0s',
  CLUSTER_LISTENMULTIADDRESS: anyPort,
  CLUSTER_RESTAPI_HTTPLISTENMULTIADDRESS: anyPort,
  CLUSTER_PINSVCAPI_HTTPLISTENMULTIADDRESS: anyPort,
  CLUSTER_IPFSPROXY_LISTENMULTIADDRESS: anyPort
}

let home = ''
let folder = ''
beforeEach(async () => {
  home = await mkdtemp(join(tmpdir(), 'pinswarm-program-'))
  folder = join(home, 'my peer')
})
afterEach(async () => {
  await rm(home, { recursive: true, force: true, maxRetries: 3 })
})

async function pinswarm (args: readonly string[], outIsTerminal = false): Promise<RunResult> {
  return await runInProcess(async (given, streams) => await runPinswarm(given, { ...streams, outIsTerminal }), args, {
    env: { IPFS_CLUSTER_PATH: folder }
  })
}

async function init (env: Env, ...args: readonly string[]): Promise<void> {
  const { code, stderr } = await runInProcess(runService, ['-c', folder, 'init', '--ipfs', 'helia', ...args], { env })
  expect(code, stderr).toBe(0)
}

describe('commands', () => {
  test('--help lists the common commands, and --version prints the version', async () => {
    const { stdout } = await pinswarm(['--help'])
    for (const name of ['add', 'cat', 'get', 'pin', 'status', 'peers', 'id', 'invite', 'join', '--version, -v']) {
      expect(stdout).toMatch(new RegExp(`^  ${name} `, 'm'))
    }
    expect(await pinswarm(['--version'])).toEqual({ code: 0, stdout: `pinswarm version ${version}\n`, stderr: '' })
  })

  test('help and usage errors refer to the program as pinswarm', async () => {
    for (
      const [line, code] of [
        ['add --help', 0],
        ['help pin add', 0],
        ['peers', 0],
        ['invite --help', 0],
        ['status --wrong', 1],
        ['--randomports add file', 1],
        ['ad file', 1]
      ] as const
    ) {
      const result = await pinswarm(line.split(' '))
      expect(result.code, line).toBe(code)
      expect(result.stdout + result.stderr, line).toMatch(/^(?:Usage|See): pinswarm /m)
      expect(result.stdout + result.stderr, line).not.toContain('ipfs-cluster-')
    }
  })

  test('the value of an option is not mistaken for a command', () => {
    expect(clientCommandOf(['-c', 'status'])).toBeUndefined()
    expect(clientCommandOf(['-c', 'join', '--enc', 'json', 'status'])).toBe('status')
    expect(clientCommandOf(['add', 'backup'])).toBe('add')
  })

  test('suggested commands use "pinswarm" if it is on the PATH, and the full program path otherwise', async () => {
    const [global, local] = [join(home, 'bin'), join(home, 'node_modules/.bin')]
    for (const bin of [global, local]) {
      await mkdir(bin, { recursive: true })
      await writeFile(join(bin, 'pinswarm'), '')
    }
    expect(installedName([local, global].join(delimiter), '/my app')).toBe('pinswarm')
    expect(installedName([local, home].join(delimiter), '/my app')).toBe("node '/my app/dist/bin/pinswarm.js'")
  })
})

test('pinswarm says that a server is running if the folder is locked', async () => {
  await init(quiet)
  onTestFinished((await lockFolder(folder)).release)
  const { status, stderr } = spawnSync(process.execPath, [programPath('pinswarm'), '-c', folder], { encoding: 'utf8' })
  expect([status, stderr]).toEqual([1, expect.stringContaining(`error: a server is running in ${folder}. Stop it`)])
})

test('both daemon commands warn by default if the API is exposed without credentials', async () => {
  await init(quiet)
  // Hold the folder lock, so that startup aborts before any port is opened.
  onTestFinished((await lockFolder(folder)).release)
  const env = { IPFS_CLUSTER_PATH: folder, CLUSTER_RESTAPI_HTTPLISTENMULTIADDRESS: '/ip4/0.0.0.0/tcp/9094' }
  for (const command of [[programPath('pinswarm')], [programPath('ipfs-cluster-service'), 'daemon']]) {
    expect(spawnSync(process.execPath, command, { env, encoding: 'utf8' }).stderr).toMatch(
      /WARN.*api\.restapi\.http_listen_multiaddress opens the API to other machines without credentials/
    )
  }
})

test(
  'client commands connect to a local peer that uses TLS, credentials and a random port',
  async () => {
    const launch = (args: readonly string[], env: Env) => {
      const child = spawn(process.execPath, [programPath('pinswarm'), ...args], {
        env: { HOME: home, ...quiet, ...env }
      })
      onTestFinished(async () => await end(child, 'SIGKILL'))
      let log = ''
      for (const stream of [child.stdout, child.stderr]) stream.on('data', (data: Buffer) => log += data.toString())
      const waitForLog = async (text: string): Promise<string> => {
        await vi.waitFor(() => expect(log).toContain(text), { timeout: 60_000, interval: 100 })
        return log
      }
      return { child, waitForLog }
    }
    const { cert, key } = certificate('pins.example')
    await writeFile(join(home, 'cert.pem'), cert)
    await writeFile(join(home, 'key.pem'), key)
    const first = launch(['-c', folder], {
      CLUSTER_LISTENMULTIADDRESS: `/ip4/127.0.0.1/tcp/${await freePort()},${anyPort}/ws`,
      CLUSTER_RESTAPI_SSLCERTFILE: join(home, 'cert.pem'),
      CLUSTER_RESTAPI_SSLKEYFILE: join(home, 'key.pem'),
      CLUSTER_RESTAPI_BASICAUTHCREDENTIALS: 'ana:password'
    })
    // Run the printed command in a shell without the peer's environment variables.
    const printed = /Add a file .*?( -c .*) FILE/.exec(await first.waitForLog('A second peer'))?.[1]
    const added = spawnSync(`"${process.execPath}" "${programPath('pinswarm')}"${printed} -Q cert.pem`, {
      shell: true,
      cwd: home,
      env: { HOME: home },
      encoding: 'utf8'
    })
    expect([added.status, added.stderr]).toEqual([0, ''])
    const cid = added.stdout.trim()
    for (const args of [['ctl', 'pin', 'ls'], ['service', 'store', 'disk', 'ls'], ['store', 'disk', 'ls']]) {
      const { stdout } = spawnSync(process.execPath, [programPath('pinswarm'), '-c', folder, ...args], {
        env: { HOME: home },
        encoding: 'utf8'
      })
      expect(stdout, args.join(' ')).toContain(args[0] === 'ctl' ? cid : folder)
    }
    expect((await pinswarm(['cat', cid])).stdout).toBe(cert)
    expect((await pinswarm(['pin', 'ls'])).stdout).toContain(`${cid} | cert.pem |`)
    expect((await pinswarm(['--enc', 'json', 'status'])).stdout).toContain('"status": "pinned"')

    // If --host is given, the client verifies the certificate and does not send the credentials from the peer's folder.
    const host = ['--host', /^\/.+/m.exec(await readFile(join(folder, 'api'), 'utf8'))?.[0] ?? '', '--https']
    expect((await pinswarm([...host, 'id'])).stderr).toContain('self-signed certificate')
    expect((await pinswarm([...host, '--no-check-certificate', 'id'])).stderr).toContain('error: unauthorized')

    const { stdout } = await pinswarm(['invite'], true)
    // The WebSocket port is chosen at startup, so a join link in the output proves that `invite` queried the running
    // peer.
    expect(stdout).toContain('#join=')
    const second = launch(['-c', join(home, 'second'), 'join', /pinswarm join (\S+)/.exec(stdout)?.[1] ?? ''], {})
    await second.waitForLog('Connected to 1 machine.\n')
    expect((await pinswarm(['-c', join(home, 'second'), 'peers', 'ls'])).stdout.match(/^12D3/gm)).toHaveLength(2)

    await Promise.all([end(first.child), end(second.child)])
    expect(await pinswarm(['status'])).toMatchObject({
      code: 1,
      stderr: expect.stringContaining(`pinswarm is not running in ${folder}`) as string
    })
    expect((await pinswarm(['-c', join(home, 'second'), 'status'])).stderr).toContain(` -c ${join(home, 'second')}\`,`)
  },
  120_000
)

describe('invite', () => {
  const listen = (ip: string): Env => ({
    CLUSTER_LISTENMULTIADDRESS: `/ip4/${ip}/tcp/9096,/ip4/${ip}/tcp/9098/ws`
  })

  test('prints only a command and a link on a terminal, and the full instructions to a pipe', async () => {
    // A server that knows another creates no member list, so it can invite while it is stopped.
    await init(listen('203.0.113.1'), '--peers', `/ip4/192.0.2.1/tcp/9096/p2p/${testPeer(1).toString()}`)
    const { stdout } = await pinswarm(['invite'], true)
    expect(stdout.match(/^ {2}\S+/gm)).toEqual(['  pinswarm', expect.stringContaining('/webui/#join=')])
    expect(stdout).toContain('ssh -L 9094:127.0.0.1:9094')
    expect(stdout).not.toMatch(/█|private addresses/)
    expect((await pinswarm(['invite', '--url', 'https://dash.example/'], true)).stdout).toContain('█')
    expect((await pinswarm(['invite'])).stdout).toMatch(/ipfs-cluster-service join [^]*--bootstrap[^]*█/)
  })

  test('warns on a terminal if all addresses are private, and prints no link for Raft', async () => {
    await init(listen('10.1.2.3'), '--consensus', 'raft')
    const { stdout } = await pinswarm(['invite'], true)
    expect(stdout).toContain('cluster.announce_multiaddress')
    expect(stdout.match(/^ {2}\S+/gm)).toEqual(['  pinswarm'])
  })

  test('puts the public address first on a server with many private networks', async () => {
    const ips = ['10.0.0.1', '172.17.0.1', '172.18.0.1', '172.19.0.1', '172.20.0.1', '203.0.113.1']
    const interfaces = {
      all: ips.map((address) => ({ address, family: 'IPv4', internal: false }) as NetworkInterfaceInfo)
    }
    const config = defaultConfig({ peername: 'server', secret: 'ab'.repeat(32), ipfs: 'helia' })
    const [self, options] = [testPeer(1), { role: 'member', withSecret: true } as const]
    const { whole } = peerInvitation(config, self, interfaces, options)
    expect(String(readInvitation(whole).addresses[0])).toContain('/ip4/203.0.113.1/tcp/9096/')
    const { short = '' } = joinLinks(
      config,
      self,
      await configuredAddresses(config, self, interfaces),
      interfaces,
      options
    )
    expect(String(decodeJoinLink(short)?.addresses[0])).toContain('/ip4/203.0.113.1/tcp/9098/ws/')
  })
})

describe('the connection status printed by join', () => {
  const member = (number: number, error = ''): PeerInfo => ({ id: testPeer(number), error }) as PeerInfo
  function report (ip: string, members: readonly PeerInfo[] | undefined) {
    const messages: string[] = []
    const clock = new ManualClock()
    const done = reportJoin({
      addresses: [multiaddr(`/ip4/${ip}/tcp/9096/p2p/${testPeer(2).toString()}`)],
      cluster: () =>
        members && {
          peerId: testPeer(1),
          async *peers () {
            yield* members
          }
        },
      clock,
      err: (text) => messages.push(text)
    })
    return { messages, clock, done }
  }

  test('lists the tried addresses and troubleshooting hints once, and reports when a peer connects later', async () => {
    const members = [member(1), member(2, 'that machine uses a different cluster secret')]
    const { messages, clock, done } = report('203.0.113.1', members)
    await clock.advance(19_000)
    expect(messages).toEqual([])
    await clock.advance(60_000)
    expect(messages).toEqual([
      expect.stringMatching(
        /^Could not reach any other machine[^]*\/ip4\/203\.0\.113\.1\/tcp\/9096\n[^]*different cluster secret[^]*firewall[^]*Still trying/
      )
    ])
    expect(messages[0]).not.toContain('announce_multiaddress')
    for (const number of [3, 4]) {
      members.push(member(number))
      await clock.advance(1000)
    }
    await clock.advance(1000)
    await done
    expect(messages.slice(1)).toEqual(['Connected to 2 machines.\n'])
  })

  test('warns if another server uses the same IPFS node', async () => {
    const on = (number: number, node: number): PeerInfo =>
      ({ ...member(number), peerName: `server-${number}`, ipfs: { id: testPeer(node) } }) as PeerInfo
    const { messages, clock } = report('203.0.113.1', [on(1, 10), on(2, 11), on(3, 10)])
    await clock.advance(2000)
    expect(messages.join()).toContain('Warning: server-1 and server-3 use the same IPFS node')
  })

  test('is printed when a joining Raft peer cannot reach any member and gives up', async () => {
    const address = `/ip4/127.0.0.1/tcp/${await freePort()}`
    await init({ CLUSTER_LISTENMULTIADDRESS: address }, '--consensus', 'raft')
    const second = join(home, 'second')
    const env = { ...quiet, IPFS_CLUSTER_PATH: second, CLUSTER_RAFT_WAITFORLEADERTIMEOUT: '100ms' }
    const { code, stderr } = await runInProcess(runStart, ['join', '-'], {
      stdin: (await pinswarm(['invite'])).stdout,
      env
    })
    expect([code, stderr]).toEqual([1, expect.stringContaining(`Addresses tried:\n  ${address}\nCheck that:`)])
  })

  test('is printed if the peer never becomes ready, and mentions private addresses', async () => {
    const { messages, clock } = report('10.1.2.3', undefined)
    await clock.advance(20_000)
    expect(messages).toEqual([expect.stringMatching(/not ready[^]*10\.1\.2\.3[^]*announce_multiaddress/)])
    expect(messages[0]).not.toContain('Still trying')
  })
})
