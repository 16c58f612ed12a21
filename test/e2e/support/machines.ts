/** Runs machines as the manual describes: with plain `pinswarm` and `pinswarm join`, and all default timers. */
import { type ChildProcess, spawn } from 'node:child_process'
import { mkdtemp, readFile, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { ClusterClient } from '../../../src/api/client.ts'
import { clientOf } from '../../../src/api/client/client-of.ts'
import { memberListApi } from '../../../src/api/definitions/member-list.ts'
import { toArray } from '../../../src/base/async/to-array.ts'
import { candidatesAt } from '../../candidates.ts'
import { outputOf } from '../../in-process.ts'
import { freePort } from '../../ports.ts'
import { end, programPath, run, runOnTerminal } from '../../processes.ts'
import { nodeFor } from '../../releases.ts'

const loopback = '/ip4/127.0.0.1/tcp/'

async function createMachine (name: string, variables: NodeJS.ProcessEnv) {
  const folder = await mkdtemp(join(tmpdir(), `pinswarm-${name}-`))
  const [swarm, ws, rest] = [await freePort(), await freePort(), await freePort()]
  const env: NodeJS.ProcessEnv = {
    IPFS_CLUSTER_PATH: folder,
    CLUSTER_PEERNAME: name,
    CLUSTER_LISTENMULTIADDRESS: `${loopback}${swarm},${loopback}${ws}/ws`,
    CLUSTER_RESTAPI_HTTPLISTENMULTIADDRESS: `${loopback}${rest}`,
    CLUSTER_IPFSPROXY_LISTENMULTIADDRESS: `${loopback}0`,
    CLUSTER_PINSVCAPI_HTTPLISTENMULTIADDRESS: `${loopback}0`,
    CLUSTER_MDNSINTERVAL: '0s',
    ...variables
  }
  const url = `http://127.0.0.1:${rest}`
  const [user = '', password] = env['CLUSTER_CREDENTIALS']?.split(':') ?? []
  const client = new ClusterClient({ url, credentials: password === undefined ? undefined : { user, password } })
  let daemon: ChildProcess | undefined
  let log = ''
  let programs: string | undefined
  /** Runs a command, and returns its stdout. Rejects with its stderr if it fails. */
  const pinswarm = async (line: string, stdin = ''): Promise<string> => {
    const { code, stdout, stderr } = await run('pinswarm', line.split(' '), {
      env,
      programs,
      stdin: Buffer.from(stdin)
    })
    if (code !== 0) throw new Error(`${name}: pinswarm ${line} exited with ${code}: ${stderr}`)
    return stdout.toString()
  }
  const read = async <T>(file: string): Promise<T> => JSON.parse(await readFile(join(folder, file), 'utf8')) as T
  const id = async (): Promise<string> => (await read<{ id: string }>('identity.json')).id
  return {
    name,
    folder,
    /** The environment variables of the next command or start. */
    env,
    url,
    client,
    pinswarm,
    id,
    log: () => log,
    /** Uses the programs in this folder for later commands and starts. */
    install: (from: string): void => void (programs = from),
    /** Returns the ID of the daemon's process, or undefined if it does not run. */
    pid: () => daemon?.exitCode === null && daemon.signalCode === null ? daemon.pid : undefined,
    address: async () => `${loopback}${swarm}/p2p/${await id()}`,
    secret: async () => (await read<{ cluster: { secret: string } }>('service.json')).cluster.secret,
    start: async (...args: readonly string[]): Promise<void> => {
      const program = programPath('pinswarm', programs)
      const child = daemon = spawn(nodeFor(program), [program, ...args], {
        env: { ...process.env, ...env }
      })
      child.stdin.end()
      child.stderr.on('data', (data: Buffer) => log += data.toString())
      await new Promise<void>((resolve, reject) => {
        child.stdout.on('data', (data: Buffer) => data.includes('is ready') && resolve())
        child.on('close', (code) => reject(new Error(`${name} exited with ${code}: ${log}`)))
      })
    },
    /** Creates a single-use invitation. Only the current build can do that in this process. */
    invite: async (): Promise<string> =>
      programs === undefined
        ? await outputOf('ipfs-cluster-service', ['invite', '--uses', '1'], { env })
        : await pinswarm('invite --uses 1'),
    /** Runs a command on a terminal, and returns what it shows. */
    onTerminal: async (line: string, typed = '', prompt?: RegExp): Promise<string> =>
      (await runOnTerminal(programPath('pinswarm', programs), line, { env, typed, prompt })).shown,
    stop: async (signal?: NodeJS.Signals) => daemon && await end(daemon, signal),
    /** Adds a file whose content is its name, and returns its CID. */
    add: async (file: string, ...flags: readonly string[]) =>
      (await pinswarm(['add -Q --name', file, ...flags, '-'].join(' '), file)).trim(),
    files: async () => (await toArray(client.pins())).map((pin) => pin.name).toSorted(),
    /** Returns the number of machines to which this one can allocate copies. */
    servers: async () => (await candidatesAt(client)).length,
    roles: async () => {
      const { peers } = await clientOf(memberListApi, client.json).memberList()
      return Object.fromEntries(peers.map((peer) => [peer.name, peer.role]))
    }
  }
}

export type Machine = Awaited<ReturnType<typeof createMachine>>

export class Machines {
  readonly #all: Machine[] = []

  /** Creates a machine with an empty folder and these additional environment variables, but does not start it. */
  async create (name: string, variables: NodeJS.ProcessEnv = {}): Promise<Machine> {
    const machine = await createMachine(name, variables)
    this.#all.push(machine)
    return machine
  }

  /** Starts a new machine with these arguments. Without any, it creates a cluster. */
  async start (name: string, ...args: readonly string[]): Promise<Machine> {
    const machine = await this.create(name)
    await machine.start(...args)
    return machine
  }

  /** Starts a new machine with a single-use invitation. */
  async join (name: string, inviter: Machine): Promise<Machine> {
    return await this.start(name, 'join', await inviter.invite())
  }

  printLogs (): void {
    for (const { name, log } of this.#all) process.stderr.write(`--- ${name}\n${log().slice(-3000)}\n`)
  }

  async remove (): Promise<void> {
    for (const { stop, folder } of this.#all) {
      await stop('SIGKILL')
      await rm(folder, { recursive: true, force: true })
    }
  }
}
