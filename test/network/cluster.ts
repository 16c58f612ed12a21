/** Runs a cluster's core workflow on test hosts: join, add, replicate, read back, keep running and stop. */
import { createHash, randomBytes } from 'node:crypto'
import { createReadStream } from 'node:fs'
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { expect } from 'vitest'
import { Daemon } from './daemon.ts'
import type { Host } from './host.ts'
import type { Internet } from './internet.ts'
import { busy, eventually } from './schedule.ts'
import { Tab } from './tab.ts'

export type Consensus = 'crdt' | 'raft'

export interface Content {
  readonly cid: string
  /** The SHA-256 of each file, by its path. */
  readonly digests: Readonly<Record<string, string>>
}

interface StatusJson {
  readonly peer_map: Readonly<Record<string, { readonly status: string }>>
}

/** Interval at which a soak test repeats the add-and-verify workflow, in ms. */
const jobInterval = 600_000

export class Cluster {
  readonly internet: Internet
  readonly consensus: Consensus
  readonly daemons: Daemon[] = []
  readonly #tabs: Tab[] = []
  #joinedAt = 0

  constructor (internet: Internet, consensus: Consensus) {
    this.internet = internet
    this.consensus = consensus
  }

  /** Adds a daemon that is neither configured nor started. */
  daemon (host: Host, env?: NodeJS.ProcessEnv): Daemon {
    const daemon = new Daemon(this.internet, host, env)
    this.daemons.push(daemon)
    this.#joinedAt = performance.now()
    return daemon
  }

  /** Starts the first peer of the cluster with the commands from the documentation. */
  async startFirst (host: Host, env?: NodeJS.ProcessEnv): Promise<Daemon> {
    const daemon = this.daemon(host, env)
    if (this.consensus === 'raft') await daemon.service('init', '--consensus', 'raft', '--ipfs', 'helia')
    await daemon.start()
    return daemon
  }

  /** Starts a peer with an invitation from `inviter`. */
  async join (host: Host, inviter: Daemon): Promise<Daemon> {
    const daemon = this.daemon(host)
    await daemon.start('join', await inviter.invitation())
    return daemon
  }

  /** Opens a browser tab with a join link from `inviter`. */
  async openTab (host: Host, inviter: Daemon): Promise<Tab> {
    const tab = await Tab.open(this.internet, host)
    this.#tabs.push(tab)
    await tab.join(`#join=${await inviter.invitation('link')}`)
    return tab
  }

  /** Waits until every running daemon gets a response from every peer. */
  async formed (): Promise<void> {
    const names = [...this.#running, ...this.#tabs].map(({ name }) => name).toSorted()
    for (const daemon of this.#running) {
      await eventually(async () => expect(await daemon.peerNames(), `peers of ${daemon.name}`).toEqual(names))
    }
  }

  /** Generates a directory of random files and adds it to the cluster through `daemon`. */
  async add (daemon: Daemon, megabytes: number, ...flags: readonly string[]): Promise<Content> {
    const folder = await mkdtemp(join(this.internet.folder, 'added-'))
    const digests: Record<string, string> = {}
    for (const [path, share] of [['large.bin', 0.75], ['a/medium.bin', 0.249], ['a/b/small.bin', 0.001]] as const) {
      const bytes = randomBytes(Math.round(megabytes * 1e6 * share))
      await mkdir(dirname(join(folder, path)), { recursive: true })
      await writeFile(join(folder, path), bytes)
      digests[path] = createHash('sha256').update(bytes).digest('hex')
    }
    const cid = (await daemon.ctl('add', '--recursive', '--quieter', ...flags, folder)).trim()
    await rm(folder, { recursive: true })
    return { cid, digests }
  }

  /** Waits until every running daemon has pinned the content, then reads it back from every peer. */
  async verify ({ cid, digests }: Content): Promise<void> {
    for (const daemon of this.#running) {
      await eventually(async () => {
        const statuses = Object.values((await daemon.get<StatusJson>(`/pins/${cid}?local=true`)).peer_map)
        expect(statuses, `status at ${daemon.name}`).toMatchObject([{ status: 'pinned' }])
      })
      const folder = await mkdtemp(join(this.internet.folder, 'read-'))
      await daemon.ctl('get', cid, '--output', folder)
      for (const [path, digest] of Object.entries(digests)) {
        const hash = createReadStream(join(folder, cid, path)).pipe(createHash('sha256').setEncoding('hex'))
        expect(await hash.toArray(), `${path} from ${daemon.name}`).toEqual([digest])
      }
      await rm(folder, { recursive: true })
    }
    for (const tab of this.#tabs) {
      for (const [path, digest] of Object.entries(digests)) {
        expect(await tab.digest(`${cid}/${path}`), `${path} from ${tab.name}`).toBe(digest)
      }
    }
  }

  /**
   * Tests both ways of replicating content. First, an add on the first daemon pushes the blocks to the other peers.
   * Then a local add on the last daemon makes the other peers pull the blocks.
   */
  async checkReplication (megabytes = 2): Promise<void> {
    const [first] = this.#running
    const last = this.#running.at(-1)
    if (first === undefined || last === undefined) throw new Error('no daemon is running')
    await this.formed()
    await this.verify(await this.add(first, megabytes))
    await this.verify(await this.add(last, 1, '--local'))
  }

  /** Waits until the most recently added daemon has run for `minutes`, and checks that the cluster still works. */
  async keepRunning (minutes: number): Promise<void> {
    const end = this.#joinedAt + minutes * 60_000
    while (performance.now() < end) {
      const nextJob = Math.min(end, performance.now() + jobInterval)
      while (performance.now() < nextJob) {
        await sleep(Math.min(30_000, nextJob - performance.now()))
        for (const daemon of this.#running) await daemon.get('/id')
      }
      await busy(async () => {
        await this.formed()
        for (const daemon of this.#running.slice(-1)) await this.verify(await this.add(daemon, 1, '--local'))
      })
    }
  }

  /** Stops every daemon with SIGTERM, and checks that none has logged an exception or banned a peer. */
  async stop (): Promise<void> {
    for (const daemon of this.#running) await daemon.stop()
    for (const { name, log } of this.daemons) {
      expect(log, `log of ${name}`).not.toMatch(/^\s+at |\bbanned \w+ \(|Warning:/m)
    }
  }

  async remove (): Promise<void> {
    for (const tab of this.#tabs) await tab.close()
    await this.internet.remove()
  }

  get #running (): readonly Daemon[] {
    return this.daemons.filter(({ isRunning }) => isRunning)
  }
}
