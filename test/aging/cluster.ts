/** Five real daemons that are set up as in the manual, and their common calendar. */
import assert from 'node:assert/strict'
import { mkdir, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { writeAtomic } from '../../node/system/files.ts'
import { type Machine, Machines } from '../e2e/support/machines.ts'
import { waitUntil } from './wait.ts'

export const day = 86_400_000
export const copies = 3
export const serverCount = 5
const month = 365 * day / 12

/** The settings that are saved in `service.json`. The storage limit is small, so that the files fill many packs. */
const settings = {
  CLUSTER_REPLICATIONFACTORMIN: String(copies),
  CLUSTER_REPLICATIONFACTORMAX: String(copies),
  CLUSTER_HELIA_STORAGEMAX: '8MB'
}

/** An API without credentials would ignore the upload tokens. */
const credentials = { CLUSTER_RESTAPI_BASICAUTHCREDENTIALS: 'admin:password', CLUSTER_CREDENTIALS: 'admin:password' }

/** A month takes about 30 s, so the pings, the repair and the scrub need shorter periods to keep up with it. */
const shortPeriods = {
  CLUSTER_MONITORPINGINTERVAL: '3s',
  CLUSTER_PUBSUBMON_CHECKINTERVAL: '3s',
  CLUSTER_PUBSUB_HEARTBEATINTERVAL: '3s',
  CLUSTER_STATESYNCINTERVAL: '10s',
  CLUSTER_PINRECOVERINTERVAL: '30s',
  CLUSTER_CRDT_REBROADCASTINTERVAL: '5s',
  CLUSTER_TAGS_METRICTTL: '10s',
  CLUSTER_DISK_METRICTTL: '10s',
  CLUSTER_REPLICATION_GRACEPERIOD: '18s',
  CLUSTER_REPLICATION_SCRUBINTERVAL: '1m'
}

export interface ClusterOptions {
  /** The name of the folder in `test-results/aging` that receives the logs. */
  readonly name: string
  /** The number of months after which the calendar reaches the real date. With 0, all periods have their defaults. */
  readonly months: number
  /** Further modules to preload into the daemons. */
  readonly preload?: readonly string[] | undefined
}

export class AgingCluster {
  /** The servers whose hardware works. The first one is the manager. */
  readonly servers: Machine[] = []
  /** The servers that were stopped on purpose. */
  readonly #stopped = new Set<Machine>()
  readonly #created: Machine[] = []
  readonly #machines = new Machines()
  readonly #folder: string
  #monthsLeft: number
  #timeVariables: NodeJS.ProcessEnv

  constructor ({ name, months, preload = [] }: ClusterOptions) {
    this.#folder = join(import.meta.dirname, '../../test-results/aging', name)
    this.#monthsLeft = months
    this.#timeVariables = months === 0 ? {} : {
      ...shortPeriods,
      CLOCK_OFFSET_FILE: this.#offsetFile,
      NODE_OPTIONS: [new URL('skip-time.ts', import.meta.url).href, ...preload].map((url) => `--import=${url}`).join(
        ' '
      )
    }
  }

  get manager (): Machine {
    return this.servers[0] ?? assert.fail('the cluster has no server')
  }

  /** The servers that run. Throws if one has exited by itself. */
  get running (): readonly Machine[] {
    const running = this.servers.filter((server) => !this.#stopped.has(server))
    for (const { name, pid } of running) assert(pid() !== undefined, `${name} has exited`)
    return running
  }

  /** The number of servers that have ever joined. */
  get joins (): number {
    return this.#created.length
  }

  get #offsetFile (): string {
    return join(this.#folder, 'clock-offset')
  }

  /** Returns the date of the cluster, in Unix ms. */
  readonly now = (): number => Date.now() - this.#monthsLeft * month

  async create (): Promise<void> {
    await rm(this.#folder, { recursive: true, force: true })
    await mkdir(this.#folder, { recursive: true })
    await this.#saveOffset()
    await this.#add('service init --ipfs helia')
    while (this.servers.length < serverCount) await this.join(await this.manager.pinswarm('invite --uses 1'))
    await this.connected()
  }

  /** Starts a new server with the command in the output of `invite`. */
  async join (output: string): Promise<Machine> {
    return await this.#add(`service join ${/pinswarm join (\S+)/.exec(output)?.[1] ?? assert.fail(output)}`)
  }

  async start (server: Machine): Promise<void> {
    await server.start()
    this.#stopped.delete(server)
  }

  async stop (server: Machine, signal?: NodeJS.Signals): Promise<void> {
    this.#stopped.add(server)
    await server.stop(signal)
  }

  /** Kills a server, and deletes all of its files. */
  async destroy (server: Machine): Promise<void> {
    await this.stop(server, 'SIGKILL')
    this.servers.splice(this.servers.indexOf(server), 1)
    await rm(server.folder, { recursive: true })
  }

  async stopAll (): Promise<void> {
    await Promise.all(this.servers.map(async (server) => await this.stop(server)))
  }

  async startAll (): Promise<void> {
    await Promise.all(this.servers.map(async (server) => await this.start(server)))
    await this.connected()
  }

  /** Gives the servers the real clock and the default periods, from their next start on. */
  useRealTime (): void {
    assert.equal(this.#monthsLeft, 0)
    for (const { env } of this.servers) for (const name of Object.keys(this.#timeVariables)) env[name] = undefined
    this.#timeVariables = {}
  }

  /** Waits until each running server can allocate copies to all others. */
  async connected (): Promise<void> {
    await waitUntil('the servers do not connect', async () => {
      for (const { servers, name } of this.running) assert(await servers() >= this.running.length, name)
    })
  }

  /** Moves all clocks forward by a month. */
  async skipMonth (): Promise<void> {
    this.#monthsLeft--
    await this.#saveOffset()
    for (const { pid } of this.running) process.kill(pid() ?? assert.fail(), 'SIGUSR2')
    await waitUntil('a clock does not move', async () => {
      for (const { client, name } of this.running) {
        const [self] = await client.members()
        assert(this.now() - (self?.lastSeen ?? 0) < day, name)
      }
    })
  }

  /** Saves the logs, and deletes the servers. */
  async remove (): Promise<void> {
    for (const { name, log } of this.#created) await writeFile(join(this.#folder, `${name}.log`), log())
    await this.#machines.remove()
  }

  async #add (setup: string): Promise<Machine> {
    const name = `server-${this.joins + 1}`
    const { CLOCK_OFFSET_FILE, NODE_OPTIONS } = this.#timeVariables
    const variables = { ...settings, ...credentials, CLUSTER_HOSTID: name, CLOCK_OFFSET_FILE, NODE_OPTIONS }
    const server = await this.#machines.create(name, variables)
    this.#created.push(server)
    await server.pinswarm(setup)
    // The short periods are not saved, and an environment variable would override the operator's storage limit.
    Object.assign(server.env, this.#timeVariables, { CLUSTER_HELIA_STORAGEMAX: undefined })
    await server.start()
    this.servers.push(server)
    return server
  }

  async #saveOffset (): Promise<void> {
    await writeAtomic(this.#offsetFile, String(-this.#monthsLeft * month), 0o644)
  }
}
