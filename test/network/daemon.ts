/**
 * A pinswarm daemon on a test host. It uses the default configuration and is controlled through the CLI programs and
 * the REST API.
 */
import type { ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect } from 'vitest'
import { programPath } from '../processes.ts'
import { nodeFor } from '../releases.ts'
import type { Host } from './host.ts'
import type { Internet } from './internet.ts'
import { eventually } from './schedule.ts'

export interface PeerJson {
  readonly id: string
  readonly peername: string
  readonly error: string
  readonly addresses: readonly string[]
}

/** The name of one of the project's programs, followed by its arguments. */
export type Command = readonly [program: string, ...args: readonly string[]]

export class Daemon {
  readonly name: string
  /**
   * The host that the daemon runs on. To simulate a rescheduled pod, assign another host while the daemon is stopped.
   */
  host: Host
  /** The combined stdout and stderr of every run of this daemon. */
  log = ''
  /** The folder of the programs. Assign another one to run an earlier release. */
  programs: string | undefined
  /** The configuration folder. */
  readonly folder: string
  readonly #internet: Internet
  readonly #env: NodeJS.ProcessEnv
  #process: ChildProcess | undefined

  constructor (internet: Internet, host: Host, env: NodeJS.ProcessEnv = {}) {
    this.name = host.name
    this.host = host
    this.#internet = internet
    this.folder = join(internet.folder, host.name, '.ipfs-cluster')
    this.#env = { HOME: join(internet.folder, host.name), IPFS_CLUSTER_LOG_LEVEL: 'info', ...env }
  }

  get isRunning (): boolean {
    return this.#process !== undefined
  }

  #commandLine ([name, ...args]: Command): [string, ...string[]] {
    const program = programPath(name, this.programs)
    return [nodeFor(program), program, ...args]
  }

  /** Runs one of the project's programs as this daemon's user, and returns its standard output. */
  async run (command: Command): Promise<string> {
    return await this.host.run(this.#commandLine(command), this.#env)
  }

  async service (...args: readonly string[]): Promise<string> {
    return await this.run(['ipfs-cluster-service', ...args])
  }

  async ctl (...args: readonly string[]): Promise<string> {
    return await this.run(['ipfs-cluster-ctl', ...args])
  }

  /** Runs `pinswarm` with these arguments, without waiting for it to be ready. */
  async launch (...args: readonly string[]): Promise<void> {
    await this.launchCommand(['pinswarm', ...args])
  }

  /** Runs a command that starts the daemon, without waiting for it to be ready. */
  async launchCommand (command: Command): Promise<void> {
    await this.#internet.assertClosed()
    const child = this.host.spawn(this.#commandLine(command), this.#env)
    this.#process = child
    for (const stream of [child.stdout, child.stderr]) {
      stream.setEncoding('utf8').on('data', (text: string) => {
        this.log += text
      })
    }
  }

  /** Runs `pinswarm` with these arguments until it is ready. */
  async start (...args: readonly string[]): Promise<void> {
    await this.launch(...args)
    await this.ready()
  }

  async ready (): Promise<void> {
    await eventually(async () => await this.#request('/health/ready'))
  }

  /** Sends SIGTERM, and expects a graceful shutdown. */
  async stop (): Promise<void> {
    const child = this.#process
    if (child === undefined) throw new Error(`${this.name} is not running`)
    expect(child.kill('SIGTERM'), `${this.name} is alive`).toBe(true)
    expect(await once(child, 'exit', { signal: AbortSignal.timeout(60_000) }), `exit of ${this.name}`).toEqual([
      0,
      null
    ])
    this.#process = undefined
  }

  /** Ends the daemon as a power cut does. */
  async kill (): Promise<void> {
    const child = this.#process
    this.#process = undefined
    if (child?.kill('SIGKILL') === true) await once(child, 'exit')
  }

  /** Returns the JSON response of a REST API route. */
  async get<T> (path: string): Promise<T> {
    return JSON.parse(await this.#request(path)) as T
  }

  /** Returns the sorted names of the peers that respond to this daemon. */
  async peerNames (): Promise<readonly string[]> {
    const peers = (await this.#request('/peers')).trim().split('\n').map((line) => JSON.parse(line) as PeerJson)
    return peers.map(({ id, peername, error }) => error === '' ? peername : `${id}: ${error}`).toSorted()
  }

  /** Returns the announced addresses, one per line. */
  async addresses (): Promise<string> {
    return (await this.get<PeerJson>('/id')).addresses.join('\n')
  }

  async peerId (): Promise<string> {
    return (JSON.parse(await this.file('identity.json')) as { readonly id: string }).id
  }

  /**
   * Returns an invitation to the cluster: for another daemon if `kind` is `command`, or for a browser tab if it is
   * `link`.
   */
  async invitation (kind: 'command' | 'link' = 'command'): Promise<string> {
    const [invitation] = (kind === 'link' ? /(?<=#join=)[\w-]+/ : /\beyJ[\w-]+/).exec(await this.service('invite'))
      ?? []
    if (invitation === undefined) throw new Error(`${this.name} printed no invitation`)
    return invitation
  }

  /** Returns the CPU time in seconds and the peak memory in MiB of the running daemon. */
  async usage (): Promise<{ readonly cpu: number, readonly peakMemory: number }> {
    const read = async (name: string): Promise<string> => await readFile(`/proc/${this.#process?.pid}/${name}`, 'utf8')
    const [user, system] = (await read('stat')).replace(/^.*\) /, '').split(' ').slice(11, 13)
    const kibibytes = /VmHWM:\s*(\d+)/.exec(await read('status'))?.[1]
    return { cpu: (Number(user) + Number(system)) / 100, peakMemory: Math.round(Number(kibibytes) / 1024) }
  }

  /** Reads a file of the configuration folder. */
  async file (name: string): Promise<string> {
    return await readFile(join(this.folder, name), 'utf8')
  }

  async #request (path: string): Promise<string> {
    const credentials = this.#env['CLUSTER_CREDENTIALS']
    const options = [
      '-sS',
      '--fail-with-body',
      '--max-time',
      '30',
      ...credentials === undefined ? [] : ['-u', credentials]
    ]
    return await this.host.run(['curl', ...options, `http://127.0.0.1:9094${path}`])
  }
}
