/**
 * Runs the real reference programs, if installed: `ipfs` (kubo) from PATH, and the Go IPFS Cluster programs from
 * GO_CLUSTER_BIN.
 */
import type { ChildProcess } from 'node:child_process'
import { spawn, spawnSync } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { sleep } from '../contract/waiting.ts'
import type { KuboConfig } from '../kubo/repository.ts'
import { initKubo, kuboEnv } from '../kubo/repository.ts'
import { freePort } from '../ports.ts'
import { goProgram } from '../prerequisites.ts'
import { end } from '../processes.ts'

export interface DaemonProcess {
  readonly stop: (signal?: NodeJS.Signals) => Promise<void>
  readonly start: (args?: readonly string[]) => Promise<void>
  /** Returns the PID of the running process, or of the most recent process if none is running. */
  readonly pid: () => number
  readonly remove: () => Promise<void>
  readonly log: () => string
}

function daemon (
  program: string,
  args: readonly string[],
  env: NodeJS.ProcessEnv,
  folder: string,
  isReady: () => Promise<boolean>
): DaemonProcess {
  let child: ChildProcess | undefined
  let log = ''
  return {
    log: () => log,
    pid: () => child?.pid ?? 0,
    start: async (more = []) => {
      const started = spawn(program, [...args, ...more], {
        env: { ...process.env, ...env },
        stdio: ['ignore', 'pipe', 'pipe']
      })
      child = started
      for (const stream of [started.stdout, started.stderr]) {
        stream.on('data', (data: Buffer) => {
          log += data.toString()
        })
      }
      while (!await isReady().catch(() => false)) {
        if (started.exitCode !== null || started.signalCode !== null) {
          throw new Error(`${program} exited with ${started.exitCode ?? started.signalCode}: ${log}`)
        }
        await sleep(20)
      }
    },
    stop: async (signal) => {
      if (child !== undefined) await end(child, signal)
    },
    remove: async () => {
      await rm(folder, { recursive: true, force: true })
    }
  }
}

function runOrThrow (program: string, args: readonly string[], env: NodeJS.ProcessEnv): string {
  const done = spawnSync(program, args, { env: { ...process.env, ...env }, encoding: 'utf8' })
  if (done.status !== 0) {
    throw new Error(`${program} ${args.join(' ')} exited with ${done.status}: ${done.stdout}${done.stderr}`)
  }
  return done.stdout
}

export interface Kubo extends DaemonProcess {
  readonly apiPort: number
  /** The folder of its repository. */
  readonly folder: string
  /** Sends POST /api/v0/<call> and returns the response body. Throws unless the status is 200. */
  readonly call: (call: string) => Promise<string>
  /** Reads a file without fetching from the network. Returns undefined if this kubo lacks any of its blocks. */
  readonly cat: (cid: string) => Promise<Uint8Array | undefined>
}

export interface KuboSettings {
  readonly storageMax?: string
  readonly config?: KuboConfig
  /** Returns true once kubo is ready. @default an `id` call succeeds */
  readonly isReady?: (call: Kubo['call']) => Promise<boolean>
}

/** Creates an isolated kubo on loopback, with no public network. */
export async function createKubo (options: KuboSettings = {}): Promise<Kubo> {
  const folder = await mkdtemp(join(tmpdir(), 'kubo-'))
  const [apiPort, swarm] = [await freePort(), await freePort()]
  await initKubo(folder, [
    ['Addresses.API', `/ip4/127.0.0.1/tcp/${apiPort}`],
    ['Addresses.Swarm', [`/ip4/127.0.0.1/tcp/${swarm}`]],
    // Announce a DNS address, because cluster peers omit loopback addresses from their ping metrics.
    ['Addresses.AppendAnnounce', [`/dns4/localhost/tcp/${swarm}`]],
    ['Datastore.StorageMax', options.storageMax ?? '10GB'],
    ...options.config ?? []
  ])
  const call = async (path: string): Promise<string> => {
    const response = await fetch(`http://127.0.0.1:${apiPort}/api/v0/${path}`, { method: 'POST' })
    const body = await response.text()
    if (response.status !== 200) throw new Error(`kubo ${path}: ${response.status} ${body}`)
    return body
  }
  const cat = async (cid: string): Promise<Uint8Array | undefined> => {
    const response = await fetch(`http://127.0.0.1:${apiPort}/api/v0/cat?arg=${cid}&offline=true`, { method: 'POST' })
    const bytes = await response.bytes().catch(() => undefined)
    return response.status === 200 ? bytes : undefined
  }
  return {
    apiPort,
    folder,
    call,
    cat,
    ...daemon(
      'ipfs',
      ['daemon'],
      kuboEnv(folder),
      folder,
      async () => await (options.isReady?.(call) ?? call('id').then((id) => id !== ''))
    )
  }
}

/** The exit code and output of the `ipfs` program. */
export interface IpfsOutput {
  readonly code: number | null
  readonly stdout: string
  readonly stderr: string
}

/** Runs `ipfs` with `--api` set to this address. `folder` is used as IPFS_PATH and need not contain a repository. */
export async function runIpfs (api: string, args: readonly string[], input = '', folder?: string): Promise<IpfsOutput> {
  const child = spawn('ipfs', ['--api', api, ...args], {
    env: { ...process.env, IPFS_TELEMETRY: 'off', ...folder === undefined ? {} : { IPFS_PATH: folder } }
  })
  // Ignores write errors, because the program may exit without reading all of its input.
  child.stdin.on('error', () => {})
  child.stdin.end(input)
  const [stdout, stderr, [code]] = await Promise.all([
    text(child.stdout),
    text(child.stderr),
    once(child, 'close') as Promise<[number | null]>
  ])
  return { code, stdout, stderr }
}

export interface GoPeer extends DaemonProcess {
  readonly folder: string
  readonly base: string
  /** Multiaddr of the REST API, for `ctl --host`. */
  readonly host: string
  readonly addresses: { readonly tcp: string, readonly ws: string }
  /** Runs the Go ctl against this peer and returns stdout. Throws on failure. */
  readonly ctl: (...args: string[]) => string
  /** Runs the Go service program on this peer's folder and returns stdout. */
  readonly service: (...args: string[]) => string
}

const ctlProgram = (): string => {
  const program = goProgram('ipfs-cluster-ctl')
  if (program === undefined) throw new Error('the Go ipfs-cluster-ctl was not found; set GO_CLUSTER_BIN')
  return program
}

/** Runs the Go ctl against any REST API and returns stdout. Throws on failure. */
export async function goCtl (host: string, ...args: string[]): Promise<string> {
  const child = spawn(ctlProgram(), ['--host', host, ...args], { stdio: ['ignore', 'pipe', 'pipe'] })
  const [stdout, stderr, [code]] = await Promise.all([text(child.stdout), text(child.stderr), once(child, 'close')])
  if (code !== 0) throw new Error(`the Go ctl ${args.join(' ')} exited with ${code}: ${stdout}${stderr}`)
  return stdout
}

/** A Go peer sends no ping when it connects, so other peers list it only after this interval. The default is 15 s. */
export const goPingInterval = { CLUSTER_MONITORPINGINTERVAL: '5s' } as const

/** Creates a Go cluster peer backed by the kubo at this API port. Defaults to CRDT consensus on Pebble. */
export async function createGoPeer (
  options: {
    readonly name: string,
    readonly secret: string,
    readonly kuboApiPort: number,
    readonly datastore?: string | undefined,
    readonly consensus?: 'crdt' | 'raft',
    readonly env?: NodeJS.ProcessEnv
  }
): Promise<GoPeer> {
  const service = goProgram('ipfs-cluster-service')
  if (service === undefined) throw new Error('the Go ipfs-cluster-service was not found; set GO_CLUSTER_BIN')
  const folder = await mkdtemp(join(tmpdir(), `go-cluster-${options.name}-`))
  const [swarm, ws, rest, proxy, pinsvc] = [
    await freePort(),
    await freePort(),
    await freePort(),
    await freePort(),
    await freePort()
  ]
  const local = '/ip4/127.0.0.1/tcp/'
  const env: NodeJS.ProcessEnv = {
    IPFS_CLUSTER_PATH: folder,
    CLUSTER_SECRET: options.secret,
    CLUSTER_PEERNAME: options.name,
    CLUSTER_MDNSINTERVAL: '0s',
    ...goPingInterval,
    CLUSTER_LISTENMULTIADDRESS: `${local}${swarm},${local}${ws}/ws`,
    CLUSTER_RESTAPI_HTTPLISTENMULTIADDRESS: `${local}${rest}`,
    CLUSTER_IPFSPROXY_LISTENMULTIADDRESS: `${local}${proxy}`,
    CLUSTER_IPFSPROXY_NODEMULTIADDRESS: `${local}${options.kuboApiPort}`,
    CLUSTER_PINSVCAPI_HTTPLISTENMULTIADDRESS: `${local}${pinsvc}`,
    CLUSTER_IPFSHTTP_NODEMULTIADDRESS: `${local}${options.kuboApiPort}`,
    ...options.env
  }
  runOrThrow(service, [
    'init',
    '--consensus',
    options.consensus ?? 'crdt',
    ...options.consensus === 'raft' ? [] : ['--datastore', options.datastore ?? 'pebble']
  ], env)
  const base = `http://127.0.0.1:${rest}`
  const id = async (): Promise<{ id: string, ipfs: { error: string } }> =>
    await (await fetch(`${base}/id`)).json() as { id: string, ipfs: { error: string } }
  const peer = daemon(service, ['daemon'], env, folder, async () => {
    // The API opens just before the other components get their RPC client, and `/id` would crash the peer until then.
    // `/health` uses no other component.
    await fetch(`${base}/health`)
    await sleep(20)
    return (await id()).ipfs.error === ''
  })
  let peerId = ''
  return {
    folder,
    base,
    host: `${local}${rest}`,
    ...peer,
    start: async (args) => {
      await peer.start(args)
      peerId = (await id()).id
    },
    addresses: {
      get tcp () {
        return `${local}${swarm}/p2p/${peerId}`
      },
      get ws () {
        return `${local}${ws}/ws/p2p/${peerId}`
      }
    },
    ctl: (...args) => runOrThrow(ctlProgram(), ['--host', `${local}${rest}`, ...args], {}),
    service: (...args) => runOrThrow(service, args, env)
  }
}

export const newSecret = (): string => randomBytes(32).toString('hex')
