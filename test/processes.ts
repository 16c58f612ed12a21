/**
 * Runs the project's programs as child processes in temporary folders and on free ports, for end-to-end tests and
 * benchmarks.
 */
import type { ChildProcess } from 'node:child_process'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { ensureBuilt, programFolder } from './built.ts'
import { outputOf } from './in-process.ts'
import { freePort } from './ports.ts'
import { nodeFor } from './releases.ts'

ensureBuilt()

export const programPath = (name: string, folder = programFolder): string => join(folder, `${name}.js`)

/**
 * Settings for tests that wait for a peer to count as offline, which takes up to 45 s by default. With these, a stall
 * of 6 s also takes a peer offline, so other tests keep the defaults.
 */
export const fastFailureDetection = {
  CLUSTER_MONITORPINGINTERVAL: '3s',
  CLUSTER_PUBSUBMON_CHECKINTERVAL: '1s'
} as const

export async function end (child: ChildProcess, signal: NodeJS.Signals = 'SIGTERM'): Promise<void> {
  if (child.exitCode !== null || child.signalCode !== null) return
  const gone = once(child, 'exit')
  child.kill(signal)
  const timer = setTimeout(() => child.kill('SIGKILL'), 20_000)
  await gone
  clearTimeout(timer)
}

export interface Output {
  readonly code: number | null
  readonly stdout: Buffer
  readonly stderr: string
}

/** Keeps the cache and the bases of `publish` out of the user's home folder. */
const cacheFolder = join(import.meta.dirname, '../node_modules/.cache')

/** Runs one of the project's programs to completion. */
export async function run (
  name: 'ipfs-cluster-service' | 'ipfs-cluster-ctl' | 'ipfs-cluster-follow' | 'pinswarm',
  args: readonly string[],
  options: {
    readonly env?: NodeJS.ProcessEnv,
    readonly stdin?: Buffer,
    readonly cwd?: string,
    /** The folder with the programs. Defaults to that of the current build. */
    readonly programs?: string | undefined
  } = {}
): Promise<Output> {
  const program = programPath(name, options.programs)
  const child = spawn(nodeFor(program), [program, ...args], {
    env: { ...process.env, XDG_CACHE_HOME: cacheFolder, XDG_STATE_HOME: cacheFolder, ...options.env },
    cwd: options.cwd
  })
  const stdout: Buffer[] = []
  let stderr = ''
  child.stdout.on('data', (data: Buffer) => stdout.push(data))
  child.stderr.on('data', (data: Buffer) => {
    stderr += data.toString()
  })
  child.stdin.on('error', () => {})
  child.stdin.end(options.stdin)
  const [code] = await once(child, 'close') as [number | null]
  return { code, stdout: Buffer.concat(stdout), stderr }
}

/** Runs a program on a terminal of 80 columns, which `script` provides. A shell splits `line` into arguments. */
export async function runOnTerminal (
  program: string,
  line: string,
  { env, typed = '', prompt }: {
    readonly env?: NodeJS.ProcessEnv,
    readonly typed?: string,
    /** Delays typing until the terminal shows this text. */
    readonly prompt?: RegExp | undefined
  } = {}
): Promise<{ readonly code: number | null, readonly shown: string }> {
  // Without `exec`, Ctrl-C would kill the shell, and its exit code would be reported instead of the program's.
  const command = `stty cols 80; exec '${nodeFor(program)}' '${program}' ${line}`
  const child = spawn('script', ['-qec', command, '/dev/null'], { env: { ...process.env, ...env } })
  let shown = ''
  child.stdout.setEncoding('utf8').on('data', (text: string) => {
    const wasShown = prompt?.test(shown)
    shown += text
    if (wasShown === false && prompt?.test(shown) === true) child.stdin.write(typed)
  })
  if (prompt === undefined) child.stdin.write(typed)
  const [code] = await once(child, 'close') as [number | null]
  return { code, shown }
}

export interface PeerProcess {
  readonly folder: string
  readonly env: NodeJS.ProcessEnv
  /** REST URL. */
  readonly base: string
  /** Multiaddr of the REST API, for `ctl --host`. */
  readonly host: string
  readonly pid: () => number
  /** Resolves when `/id` reports a working IPFS node. */
  readonly start: (args?: readonly string[]) => Promise<void>
  readonly stop: (signal?: NodeJS.Signals) => Promise<void>
  /** Returns the daemon's stdout and stderr since its first start. */
  readonly log: () => string
  /** Returns the daemon's exit code, or null while it is running. */
  readonly exitCode: () => number | null
  readonly ctl: (...args: string[]) => Promise<Output>
  /** Runs `ipfs-cluster-ctl` in this process, to prepare or poll the peer. Returns stdout, or rejects if it fails. */
  readonly ctlInProcess: (...args: string[]) => Promise<string>
  readonly remove: () => Promise<void>
}

interface PeerIdentity {
  readonly id: string
  readonly addresses: readonly string[]
}

/** Returns the ID and the addresses of a running peer. */
export const idOf = async ({ base }: PeerProcess): Promise<PeerIdentity> =>
  await (await fetch(`${base}/id`)).json() as PeerIdentity

export interface PeerSettings {
  readonly name: string
  readonly secret: string
  /** `helia` for the embedded store, or the API port of a kubo daemon. */
  readonly ipfs: 'helia' | number
  /** @default 'crdt' */
  readonly consensus?: 'crdt' | 'raft'
  /** An empty folder to use. Defaults to a new temporary folder. */
  readonly folder?: string
  /** Additional `CLUSTER_*` environment variables. */
  readonly env?: NodeJS.ProcessEnv
  /** Path of the daemon program. Defaults to the project's ipfs-cluster-service. */
  readonly program?: string | undefined
  /** A command that prepares the daemon's process, and then executes its further arguments. */
  readonly launcher?: readonly [program: string, ...args: string[]] | undefined
}

/** Creates a peer's folder and configuration. Call `start` to run its daemon. */
export async function createPeerProcess (settings: PeerSettings): Promise<PeerProcess> {
  const folder = settings.folder ?? await mkdtemp(join(tmpdir(), `pinswarm-${settings.name}-`))
  const [swarm, ws, rest] = [await freePort(), await freePort(), await freePort()]
  const env: NodeJS.ProcessEnv = {
    IPFS_CLUSTER_PATH: folder,
    CLUSTER_SECRET: settings.secret,
    CLUSTER_PEERNAME: settings.name,
    CLUSTER_LISTENMULTIADDRESS: `/ip4/127.0.0.1/tcp/${swarm},/ip4/127.0.0.1/tcp/${ws}/ws`,
    CLUSTER_RESTAPI_HTTPLISTENMULTIADDRESS: `/ip4/127.0.0.1/tcp/${rest}`,
    CLUSTER_IPFSPROXY_LISTENMULTIADDRESS: '/ip4/127.0.0.1/tcp/0',
    CLUSTER_PINSVCAPI_HTTPLISTENMULTIADDRESS: '/ip4/127.0.0.1/tcp/0',
    CLUSTER_MDNSINTERVAL: '0s',
    ...settings.ipfs === 'helia' ? {} : { CLUSTER_IPFSHTTP_NODEMULTIADDRESS: `/ip4/127.0.0.1/tcp/${settings.ipfs}` },
    ...settings.env
  }
  await outputOf('ipfs-cluster-service', [
    'init',
    '--consensus',
    settings.consensus ?? 'crdt',
    ...settings.ipfs === 'helia' ? ['--ipfs', 'helia'] : []
  ], {
    env
  })
  const base = `http://127.0.0.1:${rest}`
  const host = `/ip4/127.0.0.1/tcp/${rest}`
  let daemon: ChildProcess | undefined
  let log = ''
  return {
    folder,
    env,
    base,
    host,
    pid: () => daemon?.pid ?? 0,
    exitCode: () => daemon?.exitCode ?? null,
    log: () => log,
    start: async (args = []) => {
      const credentials = env['CLUSTER_RESTAPI_BASICAUTHCREDENTIALS']
      const headers: Record<string, string> = credentials === undefined
        ? {}
        : { Authorization: `Basic ${btoa(credentials)}` }
      const program = settings.program ?? programPath('ipfs-cluster-service')
      const [command, ...words] = [
        ...settings.launcher ?? [],
        nodeFor(program),
        program,
        'daemon',
        ...args
      ]
      const child = spawn(command, words, { env: { ...process.env, ...env }, stdio: ['ignore', 'pipe', 'pipe'] })
      daemon = child
      for (const stream of [child.stdout, child.stderr]) {
        stream.on('data', (data: Buffer) => {
          log += data.toString()
        })
      }
      for (;;) {
        if (child.exitCode !== null || child.signalCode !== null) {
          throw new Error(`the daemon exited with ${child.exitCode ?? child.signalCode}: ${log}`)
        }
        const identity = await fetch(`${base}/id`, { headers }).then(
          async (response) => await response.json() as { ipfs?: { error: string } },
          () => undefined
        )
        if (identity?.ipfs?.error === '') break
        await new Promise((resolve) => setTimeout(resolve, 20))
      }
    },
    stop: async (signal) => {
      if (daemon !== undefined) await end(daemon, signal)
      // Check that the log reports no peer as misbehaving, because all peers in these tests are honest, including the
      // Go peers.
      const accused = log.split('\n').find((line) => /\bbanned \w+ \(/.test(line))
      if (accused !== undefined) throw new Error(`an honest peer was reported as misbehaving: ${accused}`)
    },
    ctl: async (...args) => await run('ipfs-cluster-ctl', ['--host', host, ...args]),
    ctlInProcess: async (...args) => await outputOf('ipfs-cluster-ctl', ['--host', host, ...args]),
    remove: async () => {
      await rm(folder, { recursive: true, force: true })
    }
  }
}

type Sections = Readonly<Record<string, Readonly<Record<string, object>> | undefined>>

/** Merges these keys into a section of a peer's `service.json`, such as `consensus.crdt`. The peer may be running. */
export async function editConfig (
  { folder }: Pick<PeerProcess, 'folder'>,
  path: string,
  keys: Readonly<Record<string, unknown>>
): Promise<void> {
  const file = join(folder, 'service.json')
  const document = JSON.parse(await readFile(file, 'utf8')) as Sections
  const [group = '', component = ''] = path.split('.')
  const section = component === '' ? document[group] : document[group]?.[component]
  if (section === undefined) throw new Error(`no section ${path}`)
  Object.assign(section, keys)
  await writeFile(file, JSON.stringify(document, null, 2))
}
