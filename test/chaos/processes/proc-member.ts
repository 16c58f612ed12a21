/**
 * One peer in the chaos tests with real processes. It has its own process, kubo, disk, clock and links to other peers.
 */
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { createGoPeer } from '../../interop/programs.ts'
import { freePort } from '../../ports.ts'
import { createPeerProcess, fastFailureDetection } from '../../processes.ts'
import { type FaultyKubo, startFaultyKubo } from './faulty-kubo.ts'
import { Link } from './link.ts'
import { idOf } from './rest.ts'
import { mountSmallDisk, type SmallDisk } from './small-disk.ts'

export interface Program {
  readonly base: string
  readonly pid: () => number
  readonly start: () => Promise<void>
  readonly stop: (signal?: NodeJS.Signals) => Promise<void>
  readonly log: () => string
  readonly remove: () => Promise<void>
  /** Runs the service program on the peer's folder. Only a Go peer has it. */
  readonly service?: (...args: string[]) => string
}

export interface ProcMemberOptions {
  readonly name: string
  readonly secret: string
  readonly go: boolean
  /** Puts the peer's folder on its own small file system, if the user may mount one. */
  readonly smallDisk: boolean
  readonly random: () => number
}

/**
 * The address that peers announce. Nothing listens on it, so peers can reach each other only through the proxy links.
 */
const nowhere = '/ip4/127.0.0.1/tcp/1'
const skewed = pathToFileURL(join(import.meta.dirname, 'clock-skew.ts')).href

const open = new Set<ProcMember>()

/** Removes all running peers when a run is interrupted. */
export const removeAll = async (): Promise<void> => {
  await Promise.allSettled([...open].map(async (member) => {
    await member.remove()
  }))
}

export class ProcMember {
  readonly name: string
  readonly isGo: boolean
  readonly kubo: FaultyKubo
  readonly disk: SmallDisk | undefined
  readonly port: number
  /** Inbound links, by the name of the dialing peer. */
  readonly links = new Map<string, Link>()
  readonly #program: Program
  /** Environment variables for the next start. */
  readonly #env: NodeJS.ProcessEnv
  #life: 'down' | 'up' | 'paused' = 'down'
  #starting: Promise<void> = Promise.resolve()
  id = ''

  private constructor (
    options: ProcMemberOptions,
    parts: {
      readonly program: Program,
      readonly kubo: FaultyKubo,
      readonly disk: SmallDisk | undefined,
      readonly port: number,
      readonly env: NodeJS.ProcessEnv
    }
  ) {
    this.name = options.name
    this.isGo = options.go
    this.#program = parts.program
    this.kubo = parts.kubo
    this.disk = parts.disk
    this.port = parts.port
    this.#env = parts.env
    open.add(this)
  }

  static async create (options: ProcMemberOptions): Promise<ProcMember> {
    const { name, secret, go, smallDisk, random } = options
    const kubo = await startFaultyKubo(random)
    const port = await freePort()
    const settings: NodeJS.ProcessEnv = {
      ...fastFailureDetection,
      CLUSTER_LISTENMULTIADDRESS: `/ip4/127.0.0.1/tcp/${port}`,
      CLUSTER_ANNOUNCEMULTIADDRESS: nowhere,
      CLUSTER_PINRECOVERINTERVAL: '5s',
      CLUSTER_CRDT_REBROADCASTINTERVAL: '5s',
      CLUSTER_IPFSHTTP_PINTIMEOUT: '10s',
      CLUSTER_IPFSHTTP_IPFSREQUESTTIMEOUT: '10s'
    }
    if (go) {
      const program = await createGoPeer({ name, secret, kuboApiPort: kubo.port, env: settings })
      return new ProcMember(options, { program, kubo, disk: undefined, port, env: {} })
    }
    const disk = smallDisk ? await mountSmallDisk() : undefined
    const program = await createPeerProcess({
      name,
      secret,
      ipfs: kubo.port,
      env: settings,
      ...disk === undefined ? {} : { folder: disk.folder }
    })
    const member = new ProcMember(options, { program, kubo, disk, port, env: program.env })
    member.id =
      (JSON.parse(await readFile(join(program.folder, 'identity.json'), 'utf8')) as { readonly id: string }).id
    return member
  }

  get base (): string {
    return this.#program.base
  }
  get isUp (): boolean {
    return this.#life !== 'down'
  }
  get isPaused (): boolean {
    return this.#life === 'paused'
  }
  log (): string {
    return this.#program.log()
  }

  /**
   * Creates the proxy links through which this peer dials the others after its next start. A Go peer gets no links,
   * because the pinswarm peers dial it instead.
   */
  async linkTo (others: readonly ProcMember[]): Promise<void> {
    const addresses: string[] = []
    for (const other of others) {
      if (other === this || this.isGo) continue
      const link = other.links.get(this.name) ?? await Link.open(() => other.port)
      other.links.set(this.name, link)
      addresses.push(`/ip4/127.0.0.1/tcp/${link.port}/p2p/${other.id}`)
    }
    this.#env['CLUSTER_PEERADDRESSES'] = addresses.join(',')
  }

  /** Sets the clock offset in ms for the next start. Only works for pinswarm peers. */
  set skew (ms: number) {
    this.#env['NODE_OPTIONS'] = `--import ${skewed}`
    this.#env['CHAOS_CLOCK_SKEW'] = String(ms)
  }

  /** Starts the peer without waiting. The start may be slow or never succeed while its kubo or disk is faulty. */
  start (): void {
    if (this.isUp) return
    this.#life = 'up'
    const starting = this.#program.start().catch(() => {
      if (this.#starting === starting) this.#life = 'down'
    })
    this.#starting = starting
  }

  /** Returns true if the peer's API responds. */
  async isResponding (): Promise<boolean> {
    const id = await idOf(this.base)
    if (id !== undefined) this.id = id
    return id !== undefined
  }

  async stop (signal: NodeJS.Signals = 'SIGTERM'): Promise<void> {
    if (!this.isUp) return
    if (signal !== 'SIGKILL') this.resume()
    this.#life = 'down'
    await this.#program.stop(signal)
    await this.#starting
  }

  /** Stops a Go peer and deletes its state, so that it syncs the whole pinset at its next start. */
  async resetState (): Promise<void> {
    await this.stop()
    this.#program.service?.('state', 'cleanup', '--force')
  }

  pause (): void {
    if (this.#life !== 'up') return
    process.kill(this.#program.pid(), 'SIGSTOP')
    this.#life = 'paused'
  }

  resume (): void {
    if (this.#life !== 'paused') return
    process.kill(this.#program.pid(), 'SIGCONT')
    this.#life = 'up'
  }

  async remove (): Promise<void> {
    open.delete(this)
    await this.stop('SIGKILL')
    for (const link of this.links.values()) await link.close()
    await this.kubo.stop()
    await this.disk?.free()
    await this.#program.remove().catch(() => {})
    await this.disk?.remove()
  }
}
