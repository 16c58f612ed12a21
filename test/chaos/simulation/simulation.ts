/** Simulates one seed: a cluster in one process, a schedule of writes and faults, and a final check. */
import type { Peer } from '../../../src/cluster/peer.ts'
import { errorText } from '../../../src/component.ts'
import type { PinOptions } from '../../../src/pin/pin.ts'
import { ManualClock, settle, testCid } from '../../contract/values.ts'
import { createMemoryNetwork, type MemoryNetwork } from '../../doubles/memory-network.ts'
import { Ledger } from '../ledger.ts'
import type { Outcome } from '../outcome.ts'
import type { IpfsFault } from './faulty-ipfs.ts'
import {
  drawConditions,
  drawScenario,
  idealConditions,
  type NetworkConditions,
  RandomSource,
  type Scenario
} from './scenario.ts'
import { SimMember } from './sim-member.ts'

/** Names of the errors that guarantee that a request changed nothing. */
const refusals = new Set(['PinNotFoundError', 'PinRefusedError', 'InsufficientAllocationsError'])
/**
 * How long the peers have to converge and their IPFS nodes have to fetch all pins, in simulated ms. The time starts
 * when the faults end.
 */
const timeout = 30 * 60_000
/** Upper bound, in ms, on the time until a batch of changes is written. */
const longestBatch = 15_000

export const simulate = async (seed: number): Promise<Outcome> => await new Simulation(seed).run()

class Simulation {
  readonly #dice: RandomSource
  readonly #scenario: Scenario
  readonly #clock = new ManualClock()
  readonly #conditions: NetworkConditions
  readonly #network: MemoryNetwork
  readonly #members: readonly SimMember[]
  readonly #ledger = new Ledger()
  readonly #work = new Set<Promise<void>>()
  readonly #trace: string[] = []
  readonly #failures: string[] = []
  #values = 0

  constructor (seed: number) {
    const dice = new RandomSource(seed)
    this.#dice = dice
    this.#scenario = drawScenario(dice)
    const conditions = drawConditions(dice)
    this.#conditions = conditions
    const network = new RandomSource(seed + 0x10000).number
    this.#network = createMemoryNetwork({
      clock: this.#clock,
      random: network,
      get latency () {
        return conditions.latency
      },
      get loss () {
        return conditions.loss
      },
      get duplicate () {
        return conditions.duplicate
      },
      get chunkSize () {
        return conditions.chunkSize
      }
    })
    const { members, crdtOf } = this.#scenario
    this.#members = Array.from(
      { length: members },
      (_, index) =>
        new SimMember({
          number: index + 1,
          seed,
          clock: this.#clock,
          network: this.#network,
          crdt: crdtOf(index + 1),
          members
        })
    )
  }

  async run (): Promise<Outcome> {
    let agreedAfter = Number.NaN
    try {
      for (const member of this.#members) this.#spawn(`start of ${member.name}`, member.start())
      await this.#clock.advance(2_000)
      for (let step = 0; step < this.#scenario.steps && this.#failures.length === 0; step++) {
        await this.#step()
        await this.#clock.advance(this.#dice.of([0, 10, 200, 1_000, 1_000, 5_000, 20_000]))
      }
      await this.#heal()
      agreedAfter = await this.#converge()
    } catch (error) {
      this.#failures.push(error instanceof Error ? error.stack ?? error.message : String(error))
    }
    await this.#end()
    const { operations } = this.#ledger
    return {
      failures: this.#failures,
      trace: this.#trace,
      agreedAfter,
      text: this.#scenario.text,
      operations: operations.length,
      pins: this.#pins,
      acknowledged: operations.filter(({ state }) => state === 'acknowledged').length
    }
  }

  #pins = 0

  #note (text: string): void {
    this.#trace.push(`${((this.#clock.now() - start) / 1000).toFixed(3)} ${text}`)
  }

  #spawn (what: string, work: Promise<unknown>): void {
    const task = work.then(() => {}, (error: unknown) => {
      this.#note(`${what} failed: ${errorText(error)}`)
    }).finally(() => {
      this.#work.delete(task)
    })
    this.#work.add(task)
  }

  #up (): readonly SimMember[] {
    return this.#members.filter(({ isUp }) => isUp)
  }

  async #step (): Promise<void> {
    const dice = this.#dice
    const member = dice.of(this.#members)
    const { name } = member
    const action = dice.weighted(
      ['write', 10],
      ['burst', 2],
      ['read', 4],
      ['crash', 2],
      ['power', 1.5],
      ['stop', 0.7],
      ['start', 4],
      ['pause', 1],
      ['resume', 3],
      ['skew', 1],
      ['part', 1.5],
      ['join', 2],
      ['cut', 1],
      ['weather', 1.5],
      ['disk', 2],
      ['ipfs', 2],
      ['dirty', 0.3]
    )
    switch (action) {
      case 'write':
        for (let left = dice.between(1, 6); left > 0; left--) {
          this.#write(dice.chance(0.5) ? member : dice.of(this.#members), this.#scenario.cids)
        }
        return
      case 'burst':
        this.#spawn('burst', this.#burst(member, dice.between(20, 80)))
        return
      case 'read':
        if (member.isUp) this.#spawn('read', this.#read(member, dice.between(1, this.#scenario.cids)))
        return
      case 'crash':
      case 'power':
        if (!member.isUp) return
        this.#note(`${action} ${name}`)
        this.#ledger.lose(name, await member.crash(action === 'power'))
        return
      case 'stop':
        if (!member.isUp || member.life.isPaused) return
        this.#note(`stop ${name}`)
        // With a full disk, the peer cannot write its buffered changes at shutdown, so they are lost.
        if (member.isBatching && member.disk.full) this.#ledger.lose(name, member.disk.mark)
        this.#spawn('stop', member.stop())
        return
      case 'start':
        if (member.isUp) return
        this.#note(`start ${name}`)
        this.#spawn('start', member.start())
        return
      case 'pause':
      case 'resume':
        if (!member.isUp) return
        this.#note(`${action} ${name}`)
        member.life[action]()
        return
      case 'skew':
        member.clock.skew = dice.of([0, -86_400_000, -600_000, -30_000, 45_000, 900_000, 86_400_000])
        this.#note(`${name} is ${member.clock.skew} ms ahead`)
        return
      case 'part': {
        const group = this.#members.filter(() => dice.chance(0.5))
        this.#note(`partition ${group.map((one) => one.name).join(', ')} from the other peers`)
        this.#network.partition(group.map(({ id }) => id))
        return
      }
      case 'join':
        this.#note('end partition')
        this.#network.heal()
        return
      case 'cut': {
        const other = dice.of(this.#members)
        this.#note(`cut ${name} - ${other.name}`)
        this.#network.disconnect(member.id, other.id)
        return
      }
      case 'weather':
        Object.assign(this.#conditions, drawConditions(dice))
        this.#note(`network conditions ${JSON.stringify(this.#conditions)}`)
        return
      case 'disk':
        member.disk.full = dice.chance(0.4)
        member.disk.writeTime = dice.of([0, 0, 5, 500])
        this.#note(`disk of ${name} ${member.disk.full ? 'full' : 'has free space'}, ${member.disk.writeTime} ms`)
        return
      case 'ipfs':
        member.ipfs.fault = dice.of<IpfsFault>(['none', 'none', 'hangs', 'slow', 'fails', 'lies'])
        this.#note(`IPFS of ${name}: ${member.ipfs.fault}`)
        return
      case 'dirty':
        if (!member.isUp) return
        this.#note(`mark ${name} dirty`)
        this.#spawn('dirty', member.consensus.setDirty(true))
    }
  }

  /** Starts one random change on this peer, without waiting for the response. */
  #write (member: SimMember, cids: number): void {
    if (!member.isUp) return
    const dice = this.#dice
    const number = dice.between(1, cids)
    const kind = dice.weighted(['pin', 6], ['unpin', 3], ['update', 1])
    const from = dice.between(1, cids)
    const factors = dice.chance(0.3) ? { replicationFactorMin: 1, replicationFactorMax: dice.between(1, 3) } : {}
    this.#spawn(
      kind,
      this.#change(
        member,
        number,
        kind,
        kind === 'update' ? { pinUpdate: testCid(from) } : kind === 'pin' ? factors : {}
      )
    )
  }

  /** Makes many sequential changes, each in its own delta. */
  async #burst (member: SimMember, count: number): Promise<void> {
    if (!member.isUp) return
    const { life } = member
    this.#note(`burst of ${count} by ${member.name}`)
    const first = 1000 + this.#dice.below(5) * 100
    for (let number = first; number < first + count && member.isUp && member.life === life; number++) {
      await this.#change(member, number, 'pin', {})
    }
  }

  async #read (member: SimMember, number: number): Promise<void> {
    const { life, peer, disk, name } = member
    const cid = testCid(number)
    const seen = this.#ledger.startRead(name, cid.toString())
    const value = await valueOf(peer, number)
    if (life.isDead) return
    const violation = seen(value, disk.mark)
    if (violation !== undefined) this.#fail(`${name} returned ${value ?? 'nothing'}: ${violation}`)
  }

  async #change (
    member: SimMember,
    number: number,
    kind: 'pin' | 'update' | 'unpin',
    options: Partial<PinOptions>
  ): Promise<void> {
    const { life, peer, name } = member
    await this.#read(member, number)
    if (life.isDead) return
    const cid = testCid(number)
    const value = kind === 'unpin' ? undefined : `value ${this.#values++}`
    const operation = this.#ledger.begin(name, cid.toString(), value)
    const text = `${kind} ${value ?? ''} of CID ${number} by ${name} (operation ${operation.id})`
    this.#note(text)
    try {
      if (value === undefined) await peer.unpin(cid)
      else await peer.pin(cid, { ...options, name: value, metadata: { value } })
      if (life.isDead) this.#ledger.doubt(operation)
      else this.#ledger.acknowledge(operation, member.durableMark)
    } catch (error) {
      if (!life.isDead && error instanceof Error && refusals.has(error.name)) this.#ledger.refuse(operation)
      else this.#ledger.doubt(operation)
      this.#note(`${text}: ${errorText(error)}`)
    }
    if (operation.state === 'acknowledged') this.#note(`acknowledged: operation ${operation.id}`)
  }

  #fail (text: string): void {
    this.#note(`FAILED: ${text}`)
    this.#failures.push(text)
  }

  /** Removes all faults and restarts stopped peers. Clock skews remain. */
  async #heal (): Promise<void> {
    this.#note('all faults removed')
    Object.assign(this.#conditions, idealConditions(), { latency: [1, 50] })
    this.#network.heal()
    for (const { disk, ipfs, life } of this.#members) {
      disk.full = false
      disk.writeTime = 0
      ipfs.fault = 'none'
      life.resume()
    }
    await this.#until('pending operations', () => this.#work.size === 0)
    // Let pending batches be written.
    if (this.#members.some(({ isBatching }) => isBatching)) await this.#clock.advance(longestBatch)
    for (const member of this.#members) this.#spawn('start', member.start())
    await this.#until('peer startup', () => this.#work.size === 0 && this.#up().length === this.#members.length)
  }

  /** Waits until all peers have the same pinset, checks it, and waits until every IPFS holds it. */
  async #converge (): Promise<number> {
    const begun = this.#clock.now()
    let pinsets: ReadonlyArray<readonly string[]> = []
    // Tolerate missing blocks if a power loss dropped writes. Without fsync, a delta that later deltas link to can be
    // lost permanently. The peers then keep searching for that delta even though their pinsets are equal.
    const allowsMissingBlocks = !this.#scenario.sync && this.#members.some(({ disk }) => disk.hasLostWrites)
    const same = await this.#within(async () => {
      pinsets = await Promise.all(this.#members.map(async ({ peer }) => await linesOf(peer)))
      return pinsets.every((lines) => lines.join('\n') === pinsets[0]?.join('\n'))
        && (allowsMissingBlocks || this.#members.every(({ consensus }) => consensus.stats().missing === 0))
    })
    const agreedAfter = this.#clock.now() - begun
    if (!same) {
      for (const [index, { name, peer, consensus }] of this.#members.entries()) {
        this.#fail(
          `the pinsets did not converge: ${name} has ${peer.pinCount()} pins, ${
            JSON.stringify(consensus.stats())
          }, missing on the first peer: ${
            (pinsets[index] ?? []).filter((line) => pinsets[0]?.includes(line) !== true).slice(0, 3).join('; ')
          }`
        )
      }
    }
    for (const [index, member] of this.#members.entries()) {
      const values = new Map<string, string>()
      for await (const pin of member.peer.pins()) {
        values.set(pin.cid.toString(), pin.name)
        // Do not check the metadata of pins that were created by a pin update, because they inherit it from the source
        // pin.
        if (pin.pinUpdate === undefined && pin.metadata['value'] !== pin.name) {
          this.#fail(
            `${member.name} has a pin with options from different writes: ${pin.name}, ${JSON.stringify(pin.metadata)}`
          )
        }
      }
      if (values.size !== member.peer.pinCount()) {
        this.#fail(`${member.name} counts ${member.peer.pinCount()} pins but lists ${values.size}`)
      }
      if (index === 0) this.#pins = values.size
      for (const violation of this.#ledger.checkAll(values)) this.#fail(`final pinset of ${member.name}: ${violation}`)
    }
    if (this.#failures.length === 0) await this.#checkIpfsPins()
    return agreedAfter
  }

  async #checkIpfsPins (): Promise<void> {
    for (const member of this.#members) {
      const missing = async (): Promise<readonly string[]> => {
        const held = new Set<string>()
        for await (const { cid } of member.ipfs.pins()) held.add(cid.toString())
        const absent: string[] = []
        for await (const { cid, allocations } of member.peer.pins()) {
          if (
            !held.has(cid.toString())
            && (allocations.length === 0 || allocations.some((peer) => peer.equals(member.id)))
          ) absent.push(cid.toString())
        }
        return absent
      }
      if (!await this.#within(async () => (await missing()).length === 0)) {
        const absent = await missing()
        this.#fail(
          `the IPFS of ${member.name} is missing ${absent.length} pins, including ${absent.slice(0, 3).join(', ')}`
        )
      }
    }
  }

  /** Stops all peers. A peer that does not stop counts as a failure. */
  async #end (): Promise<void> {
    const stopping = Promise.allSettled(this.#members.map(async (member) => {
      member.life.resume()
      member.ipfs.fault = 'none'
      await member.stop()
      await member.cleanedUp()
    }))
    let stopped = false
    this.#spawn(
      'end',
      stopping.then(() => {
        stopped = true
      })
    )
    if (!await this.#within(async () => stopped && this.#work.size === 0)) this.#fail('the peers did not stop')
  }

  async #until (what: string, check: () => boolean): Promise<void> {
    if (!await this.#within(async () => check())) throw new Error(`${what}: timed out after ${timeout / 60_000} min`)
  }

  /** Advances the clock until the check passes. Returns false on timeout. */
  async #within (check: () => Promise<boolean>): Promise<boolean> {
    const end = this.#clock.now() + timeout
    for (;;) {
      await settle()
      if (await check()) return true
      if (this.#clock.now() >= end) return false
      await this.#clock.advance(1_000)
    }
  }
}

const start = new ManualClock().now()

async function valueOf (peer: Peer, number: number): Promise<string | undefined> {
  try {
    return (await peer.pinGet(testCid(number))).name
  } catch (error) {
    if (error instanceof Error && error.name === 'PinNotFoundError') return undefined
    throw error
  }
}

async function linesOf (peer: Peer): Promise<readonly string[]> {
  const lines: string[] = []
  for await (const chunk of peer.pinLines()) for (const line of chunk) lines.push(new TextDecoder().decode(line))
  return lines
}
