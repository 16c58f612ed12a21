/** A rewards community on a simulated internet, and an observer that counts its replicas on the disks. */
import { mkdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, vi } from 'vitest'
import type { Terms } from '../../../src/features/rewards/policy.ts'
import type { EpochJson, OverviewJson } from '../../../src/features/rewards/views.ts'
import type { PinJson } from '../../../src/model/pin/pin-json.ts'
import type { Content } from '../../runs/repair/acceptance/content.ts'
import { BlockFolder, ReplicaMonitor } from '../../runs/repair/acceptance/stores.ts'
import { Daemon } from '../daemon.ts'
import type { Host } from '../host.ts'
import type { Internet } from '../internet.ts'
import { documented } from './manual.ts'

/** The number of replicas that each pin gets: the maximum that `rewards init` sets. */
export const factor = 3

/**
 * These settings are the only deviations from the manual. An epoch takes a minute instead of a day, and the small
 * test content earns about 7 EUR per epoch, so that some owners reach the minimum payout.
 */
const settings = {
  CLUSTER_REPLICATION_GRACEPERIOD: '60s',
  // The replicas are counted on the disks, where a pack would still show a deleted block.
  CLUSTER_HELIA_FORMAT: 'files'
}
const shortTerms = {
  rateMicroPerTiB: 3_333_333_333_333,
  slots: 6,
  slotSeconds: 10,
  minAgeSeconds: 5,
  deadlineMs: 8000,
  retryAfterMs: [10_000],
  closeAfterMs: 25_000
} satisfies Partial<Terms>

export interface Member {
  readonly name: string
  readonly id: string
  readonly host: Host
  readonly blocks: BlockFolder
  readonly log: () => string
}

export interface Server extends Member {
  readonly daemon: Daemon
}

/** Retries `check` for up to ten epochs. */
export const until = async <T>(check: () => Promise<T>): Promise<T> =>
  await vi.waitFor(check, { timeout: 600_000, interval: 3000 })

export const addressOf = ({ name }: Pick<Member, 'name'>): string => `mailto:${name}@example.org`

export function sumByAddress (
  amounts: ReadonlyArray<readonly [address: string, amount: string]>
): Record<string, bigint> {
  const sums: Record<string, bigint> = {}
  for (const [address, amount] of amounts) if (amount !== '0') sums[address] = (sums[address] ?? 0n) + BigInt(amount)
  return sums
}

const serverOf = async (daemon: Daemon): Promise<Server> => ({
  name: daemon.name,
  id: await daemon.peerId(),
  host: daemon.host,
  blocks: new BlockFolder(join(daemon.folder, 'helia/blocks'), 'embedded'),
  log: () => daemon.log,
  daemon
})

export class Community {
  readonly internet: Internet
  readonly payer: Server
  readonly contents: readonly Content[]
  /** Every peer that has joined, including the payer. */
  readonly members: Member[]
  readonly monitor: ReplicaMonitor
  readonly #stopped = new AbortController()
  #watching: Promise<unknown> | undefined

  private constructor (internet: Internet, payer: Server, contents: readonly Content[]) {
    this.internet = internet
    this.payer = payer
    this.contents = contents
    this.members = [payer]
    this.monitor = new ReplicaMonitor(contents, () => this.members.map(({ blocks }) => blocks), factor)
  }

  /** Starts the payer as in "Pay for storage". */
  static async create (internet: Internet, contents: readonly Content[]): Promise<Community> {
    const daemon = new Daemon(internet, (await internet.server('payer')).host, settings)
    await daemon.run(documented('docs/community.md', 'pinswarm service init'))
    await daemon.run(documented('docs/community.md', 'rewards init'))
    const terms = { ...JSON.parse(await daemon.file('rewards.json')) as Terms, ...shortTerms, start: Date.now() }
    await writeFile(join(daemon.folder, 'rewards.json'), JSON.stringify(terms))
    await daemon.launchCommand(documented('docs/community.md', 'pinswarm service daemon'))
    await daemon.ready()
    return new Community(internet, await serverOf(daemon), contents)
  }

  /** Starts a peer as in "Offer storage". */
  async join (host: Host): Promise<Server> {
    const [invitation = ''] = /\beyJ[\w-]+/.exec(await this.payer.daemon.run(documented('docs/community.md', 'invite')))
      ?? []
    const daemon = new Daemon(this.internet, host, settings)
    const values = { 'eyJ2Ijox…': invitation, 'iban:DE89370400440532013000': addressOf(host) }
    await daemon.launchCommand(documented('docs/rewards.md', 'pinswarm join', values))
    await daemon.ready()
    const server = await serverOf(daemon)
    this.members.push(server)
    return server
  }

  /** Waits until the peers have applied, and admits them with one command. */
  async admit (applicants: readonly Member[]): Promise<void> {
    const ids = applicants.map(({ id }) => id)
    await until(async () => {
      const listing = await this.payer.daemon.run(documented('docs/community.md', '# list the owners and applicants'))
      for (const id of ids) expect(listing).toContain(id)
    })
    await this.payer.daemon.run(
      documented('docs/community.md', 'rewards admit', { 'PEER1 PEER2 PEER3': ids.join(' ') })
    )
  }

  /** Adds all content through the payer, and waits for its replicas. */
  async addContent (): Promise<void> {
    for (const { car } of this.contents) {
      const file = join(this.internet.folder, 'content.car')
      await writeFile(file, car)
      await this.payer.host.run(['curl', '-fsSF', `file=@${file}`, 'http://127.0.0.1:9094/add?format=car'])
    }
    await this.settle()
  }

  /**
   * Counts the replicas every second. Meanwhile, the `holders` collect garbage in turn, so that blocks of former replicas
   * are not counted.
   */
  watch (holders: () => readonly Member[]): void {
    const repeat = async (work: (turn: number) => Promise<unknown>): Promise<void> => {
      for (let turn = 0; !this.#stopped.signal.aborted; turn++) await Promise.all([work(turn), sleep(1000)])
    }
    const collect = ['curl', '-m', '30', '-X', 'POST', 'http://127.0.0.1:9094/ipfs/gc?local=true']
    this.#watching = Promise.all([
      repeat(async () => await this.monitor.sweep()),
      // The request fails while a peer is down.
      repeat(async (turn) => await holders()[turn % holders().length]?.host.run(collect).catch(() => {}))
    ])
  }

  /** Returns the contents whose pins are allocated to a member. */
  async allocatedTo ({ id }: Member): Promise<readonly Content[]> {
    const allocations = await this.#allocations()
    return this.contents.filter(({ cid }) => allocations.get(cid)?.includes(id))
  }

  /** Waits until every pin is allocated to exactly three peers that have all of its blocks. */
  async settle (): Promise<void> {
    await until(async () => {
      const allocations = await this.#allocations()
      for (const content of this.contents) {
        const holders = this.members.filter(({ id }) => allocations.get(content.cid)?.includes(id))
        const incomplete = holders.filter(({ blocks }) => !blocks.holds(content)).map(({ name }) => name)
        expect({ holders: holders.length, incomplete }, content.cid).toEqual({ holders: factor, incomplete: [] })
      }
    })
  }

  /** Returns the results of all agreed epochs, oldest first. */
  async epochs ({ daemon }: Server = this.payer): Promise<readonly EpochJson[]> {
    const { epochs } = await daemon.get<OverviewJson>('/rewards')
    const agreed = epochs.filter(({ state }) => state === 'agreed').toReversed()
    return await Promise.all(agreed.map(async ({ epoch }) => await daemon.get<EpochJson>(`/rewards/epochs/${epoch}`)))
  }

  async currentEpoch (): Promise<number> {
    return (await this.payer.daemon.get<OverviewJson>('/rewards')).now?.epoch ?? 0
  }

  /** Waits for an agreed epoch in which all of these members earn. It is the current or a later one, from `first` on. */
  async earn (members: readonly Member[], first = 0): Promise<EpochJson> {
    const earliest = Math.max(first, await this.currentEpoch())
    return await until(async () => {
      const [last] = (await this.payer.daemon.get<OverviewJson>('/rewards')).epochs
      expect(last?.epoch).toBeGreaterThanOrEqual(earliest)
      const result = await this.payer.daemon.get<EpochJson>(`/rewards/epochs/${last?.epoch}`)
      const paid = new Set(result.lines.filter(({ amountMicro }) => amountMicro !== '0').map(({ peer }) => peer))
      const unpaid = members.filter(({ id }) => !paid.has(id)).map(({ name }) => name)
      expect({ state: result.state, unpaid }, JSON.stringify(result.lines)).toEqual({ state: 'agreed', unpaid: [] })
      return result
    })
  }

  async saveLogs (folder: string): Promise<void> {
    await mkdir(folder, { recursive: true })
    for (const { name, id, log } of this.members) await writeFile(join(folder, `${name}.log`), `${id}\n${log()}`)
  }

  async stop (): Promise<void> {
    this.#stopped.abort()
    await this.#watching
  }

  async #allocations (): Promise<ReadonlyMap<string, readonly string[]>> {
    const listing = await this.payer.host.run(['curl', '-fsS', 'http://127.0.0.1:9094/allocations'])
    const pins = listing.split('\n').flatMap((line) => line === '' ? [] : JSON.parse(line) as PinJson)
    return new Map(pins.map(({ cid, allocations }) => [cid, allocations ?? []]))
  }
}
