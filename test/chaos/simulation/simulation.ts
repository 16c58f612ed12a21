/** Simulates one seed of the pinset workload: a schedule of writes and faults, and a check that the pinsets converge. */
import { errorText } from '../../../src/base/component.ts'
import type { Peer } from '../../../src/cluster/peer.ts'
import type { PinOptions } from '../../../src/model/pin/pin.ts'
import { testCid, testPeer } from '../../contract/values.ts'
import { Ledger } from '../ledger.ts'
import type { Outcome } from '../outcome.ts'
import { FaultyIpfs, type IpfsFault } from './faulty-ipfs.ts'
import { drawScenario, RandomSource, type Scenario } from './scenario.ts'
import { SimCluster } from './sim-cluster.ts'
import type { SimMember } from './sim-member.ts'

/** Names of the errors that guarantee that a request changed nothing. */
const refusals = new Set(['PinNotFoundError', 'PinRefusedError', 'InsufficientAllocationsError'])

type Member = SimMember<FaultyIpfs>

export const simulate = async (seed: number): Promise<Outcome> => await new Simulation(seed).run()

class Simulation {
  readonly #dice: RandomSource
  readonly #scenario: Scenario
  readonly #cluster: SimCluster<FaultyIpfs>
  readonly #ledger = new Ledger()
  #values = 0

  constructor (seed: number) {
    this.#dice = new RandomSource(seed)
    this.#scenario = drawScenario(this.#dice)
    this.#cluster = new SimCluster(
      seed,
      this.#dice,
      this.#scenario,
      ({ number, clock, random }) => new FaultyIpfs(testPeer(1000 + number), clock, random)
    )
  }

  async run (): Promise<Outcome> {
    let agreedAfter = Number.NaN
    try {
      await this.#cluster.start()
      await this.#cluster.runSteps(
        this.#scenario.steps,
        [0, 10, 200, 1_000, 1_000, 5_000, 20_000],
        async () => await this.#step()
      )
      await this.#cluster.heal()
      agreedAfter = await this.#converge()
    } catch (error) {
      this.#cluster.failures.push(error instanceof Error ? error.stack ?? error.message : String(error))
    }
    await this.#cluster.end()
    const { operations } = this.#ledger
    return {
      failures: this.#cluster.failures,
      trace: this.#cluster.trace,
      agreedAfter,
      text: this.#scenario.text,
      operations: operations.length,
      pins: this.#pins,
      acknowledged: operations.filter(({ state }) => state === 'acknowledged').length
    }
  }

  #pins = 0

  async #step (): Promise<void> {
    const dice = this.#dice
    const member = dice.of(this.#cluster.members)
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
          this.#write(dice.chance(0.5) ? member : dice.of(this.#cluster.members), this.#scenario.cids)
        }
        return
      case 'burst':
        this.#cluster.spawn('burst', this.#burst(member, dice.between(20, 80)))
        return
      case 'read':
        if (member.isUp) this.#cluster.spawn('read', this.#read(member, dice.between(1, this.#scenario.cids)))
        return
      case 'crash':
      case 'power':
        if (!member.isUp) return
        this.#cluster.note(`${action} ${name}`)
        this.#ledger.lose(name, await member.crash(action === 'power'))
        return
      case 'stop':
        if (!member.isUp || member.life.isPaused) return
        this.#cluster.note(`stop ${name}`)
        // With a full disk, the peer cannot write its buffered changes at shutdown, so they are lost.
        if (member.isBatching && member.disk.full) this.#ledger.lose(name, member.disk.mark)
        this.#cluster.spawn('stop', member.stop())
        return
      case 'skew':
        member.clock.skew = dice.of([0, -86_400_000, -600_000, -30_000, 45_000, 900_000, 86_400_000])
        this.#cluster.note(`${name} is ${member.clock.skew} ms ahead`)
        return
      case 'ipfs':
        member.ipfs.fault = dice.of<IpfsFault>(['none', 'none', 'hangs', 'slow', 'fails', 'lies'])
        this.#cluster.note(`IPFS of ${name}: ${member.ipfs.fault}`)
        return
      case 'dirty':
        if (!member.isUp) return
        this.#cluster.note(`mark ${name} dirty`)
        this.#cluster.spawn('dirty', member.consensus.setDirty(true))
        return
      default:
        this.#cluster.act(action, member)
    }
  }

  /** Starts one random change on this peer, without waiting for the response. */
  #write (member: Member, cids: number): void {
    if (!member.isUp) return
    const dice = this.#dice
    const number = dice.between(1, cids)
    const kind = dice.weighted(['pin', 6], ['unpin', 3], ['update', 1])
    const from = dice.between(1, cids)
    const factors = dice.chance(0.3) ? { replicationFactorMin: 1, replicationFactorMax: dice.between(1, 3) } : {}
    this.#cluster.spawn(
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
  async #burst (member: Member, count: number): Promise<void> {
    if (!member.isUp) return
    const { life } = member
    this.#cluster.note(`burst of ${count} by ${member.name}`)
    const first = 1000 + this.#dice.below(5) * 100
    for (let number = first; number < first + count && member.isUp && member.life === life; number++) {
      await this.#change(member, number, 'pin', {})
    }
  }

  async #read (member: Member, number: number): Promise<void> {
    const { life, peer, disk, name } = member
    const cid = testCid(number)
    const seen = this.#ledger.startRead(name, cid.toString())
    const value = await valueOf(peer, number)
    if (life.isDead) return
    const violation = seen(value, disk.mark)
    if (violation !== undefined) this.#cluster.fail(`${name} returned ${value ?? 'nothing'}: ${violation}`)
  }

  async #change (
    member: Member,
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
    this.#cluster.note(text)
    try {
      if (value === undefined) await peer.unpin(cid)
      else await peer.pin(cid, { ...options, name: value, metadata: { value } })
      if (life.isDead) this.#ledger.doubt(operation)
      else this.#ledger.acknowledge(operation, member.durableMark)
    } catch (error) {
      if (!life.isDead && error instanceof Error && refusals.has(error.name)) this.#ledger.refuse(operation)
      else this.#ledger.doubt(operation)
      this.#cluster.note(`${text}: ${errorText(error)}`)
    }
    if (operation.state === 'acknowledged') this.#cluster.note(`acknowledged: operation ${operation.id}`)
  }

  /** Waits until all peers have the same pinset, checks it, and waits until every IPFS holds it. */
  async #converge (): Promise<number> {
    const begun = this.#cluster.clock.now()
    let pinsets: ReadonlyArray<readonly string[]> = []
    // Tolerate missing blocks if a power loss dropped writes. Without fsync, a delta that later deltas link to can be
    // lost permanently. The peers then keep searching for that delta even though their pinsets are equal.
    const allowsMissingBlocks = !this.#scenario.sync && this.#cluster.members.some(({ disk }) => disk.hasLostWrites)
    const same = await this.#cluster.within(async () => {
      pinsets = await Promise.all(this.#cluster.members.map(async ({ peer }) => await linesOf(peer)))
      return pinsets.every((lines) => lines.join('\n') === pinsets[0]?.join('\n'))
        && (allowsMissingBlocks || this.#cluster.members.every(({ consensus }) => consensus.stats().missing === 0))
    })
    const agreedAfter = this.#cluster.clock.now() - begun
    if (!same) {
      for (const [index, { name, peer, consensus }] of this.#cluster.members.entries()) {
        this.#cluster.fail(
          `the pinsets did not converge: ${name} has ${peer.pinCount()} pins, ${
            JSON.stringify(consensus.stats())
          }, missing on the first peer: ${
            (pinsets[index] ?? []).filter((line) => pinsets[0]?.includes(line) !== true).slice(0, 3).join('; ')
          }`
        )
      }
    }
    for (const [index, member] of this.#cluster.members.entries()) {
      const values = new Map<string, string>()
      for await (const pin of member.peer.pins()) {
        values.set(pin.cid.toString(), pin.name)
        // Do not check the metadata of pins that were created by a pin update, because they inherit it from the source
        // pin.
        if (pin.pinUpdate === undefined && pin.metadata['value'] !== pin.name) {
          this.#cluster.fail(
            `${member.name} has a pin with options from different writes: ${pin.name}, ${JSON.stringify(pin.metadata)}`
          )
        }
      }
      if (values.size !== member.peer.pinCount()) {
        this.#cluster.fail(`${member.name} counts ${member.peer.pinCount()} pins but lists ${values.size}`)
      }
      if (index === 0) this.#pins = values.size
      for (const violation of this.#ledger.checkAll(values)) {
        this.#cluster.fail(`final pinset of ${member.name}: ${violation}`)
      }
    }
    if (this.#cluster.failures.length === 0) await this.#checkIpfsPins()
    return agreedAfter
  }

  async #checkIpfsPins (): Promise<void> {
    for (const member of this.#cluster.members) {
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
      if (!await this.#cluster.within(async () => (await missing()).length === 0)) {
        const absent = await missing()
        this.#cluster.fail(
          `the IPFS of ${member.name} is missing ${absent.length} pins, including ${absent.slice(0, 3).join(', ')}`
        )
      }
    }
  }
}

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
