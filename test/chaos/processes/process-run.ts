/**
 * Runs one seed with real processes: pinswarm peers (and a Go peer, if installed) behind proxies, a schedule of writes
 * and faults, and a final check.
 */
import { mkdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { testCid } from '../../contract/values.ts'
import { sleep } from '../../contract/waiting.ts'
import { newSecret } from '../../interop/programs.ts'
import { has } from '../../prerequisites.ts'
import { explainDivergence } from '../go-divergence.ts'
import { Ledger } from '../ledger.ts'
import type { Outcome } from '../outcome.ts'
import { RandomSource } from '../simulation/scenario.ts'
import type { KuboFault } from './faulty-kubo.ts'
import type { LinkState } from './link.ts'
import { ProcMember } from './proc-member.ts'
import { type Listed, nameOf, pin, pinset, unpin } from './rest.ts'

/**
 * How long the peers have to converge and every kubo has to fetch its pins, in ms. The time starts when all faults are
 * removed.
 */
const convergeTimeout = 240_000
/** How long a Go peer that has received a change gets to fetch the earlier ones, in ms. */
const catchUpTime = 10_000
/**
 * Marks a Go peer's operations in the ledger as never durable, because a Go peer may lose acknowledged writes when it
 * is killed.
 */
const neverDurable = Infinity

export const runProcesses = async (seed: number): Promise<Outcome> => await new ProcessRun(seed).run()

class ProcessRun {
  readonly #seed: number
  readonly #dice: RandomSource
  readonly #ledger = new Ledger()
  readonly #members: ProcMember[] = []
  readonly #work = new Set<Promise<void>>()
  readonly #trace: string[] = []
  readonly #failures: string[] = []
  readonly #begun = performance.now()
  readonly #count: number
  readonly #goPeers: number
  readonly #steps: number
  readonly #cids: number
  #values = 0
  #pins = 0
  /** The number of operations that had begun when the Go peer was last killed. */
  #beforeGoKill = 0
  #wasReset = false

  constructor (seed: number) {
    this.#seed = seed
    this.#dice = new RandomSource(seed)
    this.#count = this.#dice.between(2, 3)
    this.#goPeers = this.#dice.chance(0.4) && has('go') ? 1 : 0
    this.#steps = this.#dice.between(30, 60)
    this.#cids = this.#dice.of([3, 10, 50])
  }

  async run (): Promise<Outcome> {
    let agreedAfter = Number.NaN
    try {
      await this.#open()
      for (let step = 0; step < this.#steps && this.#failures.length === 0; step++) {
        await this.#step()
        await sleep(this.#dice.of([0, 100, 300, 700, 1_500]))
      }
      await this.#heal()
      agreedAfter = await this.#converge()
    } catch (error) {
      this.#fail(error instanceof Error ? error.stack ?? error.message : String(error))
    }
    if (this.#failures.length > 0) await this.#keepLogs()
    await this.#close()
    const { operations } = this.#ledger
    const disks = this.#members.filter(({ disk }) => disk !== undefined).length
    return {
      failures: this.#failures,
      trace: this.#trace,
      agreedAfter,
      operations: operations.length,
      pins: this.#pins,
      acknowledged: operations.filter(({ state }) => state === 'acknowledged').length,
      text: `${this.#count} pinswarm peers${
        this.#goPeers > 0 ? ` and ${this.#goPeers} Go peer` : ''
      }, ${this.#steps} steps, ${this.#cids} CIDs, ${disks} small disks${
        this.#wasReset ? '; the Go peer diverged and was reset' : ''
      }`
    }
  }

  #note (text: string): void {
    this.#trace.push(`${((performance.now() - this.#begun) / 1000).toFixed(3)} ${text}`)
  }

  #fail (text: string): void {
    this.#note(`FAILED: ${text}`)
    this.#failures.push(text)
  }

  #spawn (what: string, work: Promise<void>): void {
    const task = work.catch((error: unknown) => {
      this.#fail(`${what}: ${String(error)}`)
    }).finally(() => {
      this.#work.delete(task)
    })
    this.#work.add(task)
  }

  async #open (): Promise<void> {
    const secret = newSecret()
    const random = new RandomSource(this.#seed + 0x10000).number
    const wanted = Array.from({ length: this.#count + this.#goPeers }, (_, index) => ({
      go: index >= this.#count,
      smallDisk: index < this.#count && this.#dice.chance(0.5)
    }))
    this.#members.push(
      ...await Promise.all(
        wanted.map(async ({ go, smallDisk }, index) =>
          await ProcMember.create({ name: `${go ? 'go' : 'pinswarm'}-${index + 1}`, secret, go, smallDisk, random })
        )
      )
    )
    // A Go peer's ID is only known once it runs.
    await Promise.all(this.#members.map(async (member) => {
      if (member.isGo) await this.#bringUp(member)
    }))
    for (const member of this.#members) await member.linkTo(this.#members)
    await Promise.all(this.#members.map(async (member) => {
      await this.#bringUp(member)
    }))
  }

  /** Waits until the peer responds. Only a start that began during the faults may fail, and is then repeated. */
  async #bringUp (member: ProcMember): Promise<void> {
    const isSettled = async (): Promise<boolean> => !member.isUp || await member.isResponding()
    await within(convergeTimeout, isSettled)
    member.start()
    if (!await within(convergeTimeout, isSettled) || !member.isUp) {
      throw new Error(`${member.name} failed to start: ${member.log().slice(-2_000)}`)
    }
  }

  async #step (): Promise<void> {
    const dice = this.#dice
    const member = dice.of(this.#members)
    const { name } = member
    const action = dice.weighted(
      ['write', 12],
      ['read', 3],
      ['kill', 2],
      ['stop', 0.5],
      ['skew', 1],
      ['start', 5],
      ['pause', 1],
      ['resume', 3],
      ['link', 4],
      ['join', 1],
      ['disk', 2],
      ['kubo', 2]
    )
    switch (action) {
      case 'write':
        for (let left = dice.between(1, 25); left > 0; left--) {
          this.#write(dice.chance(0.5) ? member : dice.of(this.#members))
        }
        return
      case 'read':
        if (member.isUp) {
          this.#spawn('read', this.#read(member, testCid(dice.between(1, this.#cids)).toString()).then(() => {}))
        }
        return
      case 'kill':
        await this.#kill(member)
        return
      case 'stop':
        if (!member.isUp) return
        this.#note(`stop ${name}`)
        await member.stop()
        return
      case 'skew':
        if (member.isGo) return
        await this.#kill(member)
        member.skew = dice.of([0, -600_000, 900_000, 86_400_000, -86_400_000])
        this.#note(`start ${name} with a skewed clock`)
        member.start()
        return
      case 'start':
        if (member.isUp) return
        this.#note(`start ${name}`)
        member.start()
        return
      case 'pause':
      case 'resume':
        if (member.isGo) return
        this.#note(`${action} ${name}`)
        member[action]()
        return
      case 'link': {
        const [from, link] = dice.of([...member.links])
        link.state = dice.of<LinkState>(['open', 'cut', 'cut', 'silent'])
        link.delay = dice.of([0, 0, 30, 500])
        link.bandwidth = dice.of([Infinity, Infinity, 100_000, 5_000])
        this.#note(`link ${from} - ${name}: ${link.state}, ${link.delay} ms, ${link.bandwidth} bytes/s`)
        return
      }
      case 'join':
        this.#note('all links restored')
        this.#healLinks()
        return
      case 'disk':
        if (member.disk === undefined) return
        await (dice.chance(0.35) ? member.disk.fill() : member.disk.free())
        this.#note(`disk of ${name} filled or freed`)
        return
      case 'kubo':
        member.kubo.fault = dice.of<KuboFault>(['none', 'none', 'hangs', 'slow', 'fails', 'lies'])
        this.#note(`kubo of ${name}: ${member.kubo.fault}`)
    }
  }

  async #kill (member: ProcMember): Promise<void> {
    if (!member.isUp) return
    this.#note(`kill ${member.name}`)
    await member.stop('SIGKILL')
    if (!member.isGo) return
    this.#ledger.lose(member.name, 0)
    this.#beforeGoKill = this.#ledger.operations.length
  }

  #write (member: ProcMember): void {
    if (!member.isUp) return
    const cid = testCid(this.#dice.between(1, this.#cids)).toString()
    this.#spawn('change', this.#change(member, cid, this.#dice.chance(0.7) ? 'pin' : 'unpin'))
  }

  /** Reads a pin through the REST API and checks the result. Returns false if there was no response. */
  async #read (member: ProcMember, cid: string): Promise<boolean> {
    const seen = this.#ledger.startRead(member.name, cid)
    const response = await nameOf(member.base, cid)
    if (response.result === 'unknown') return false
    const name = response.result === 'done' ? response.name : undefined
    const violation = seen(name, member.isGo ? 1 : 0)
    if (violation !== undefined) this.#fail(`${member.name} returned ${name ?? 'nothing'}: ${violation}`)
    return true
  }

  async #change (member: ProcMember, cid: string, kind: 'pin' | 'unpin'): Promise<void> {
    if (!await this.#read(member, cid)) return
    const value = kind === 'unpin' ? undefined : `value ${this.#values++}`
    const operation = this.#ledger.begin(member.name, cid, value)
    const text = `${kind} ${value ?? ''} of ${cid.slice(-4)} by ${member.name} (operation ${operation.id})`
    this.#note(text)
    const result = value === undefined ? await unpin(member.base, cid) : await pin(member.base, cid, value)
    if (result === 'done') this.#ledger.acknowledge(operation, member.isGo ? neverDurable : 0)
    else if (result === 'absent' && value === undefined) this.#ledger.refuse(operation)
    else this.#ledger.doubt(operation)
    this.#note(`${text}: ${operation.state}`)
  }

  #healLinks (): void {
    for (const { links } of this.#members) {
      for (const link of links.values()) Object.assign(link, { state: 'open', delay: 0, bandwidth: Infinity })
    }
  }

  async #heal (): Promise<void> {
    this.#note('all faults removed')
    this.#healLinks()
    for (const member of this.#members) {
      member.resume()
      member.kubo.fault = 'none'
      await member.disk?.free()
    }
    while (this.#work.size > 0) await Promise.all(this.#work)
    await Promise.all(this.#members.map(async (member) => {
      await this.#bringUp(member)
    }))
    this.#note('all peers respond')
  }

  async #converge (): Promise<number> {
    const begun = performance.now()
    let same = await within(convergeTimeout, async () => await agree(this.#members))
    const go = this.#members.find(({ isGo }) => isGo)
    if (!same && go !== undefined && await this.#hasDivergedAsDocumented(go)) {
      this.#note(`reset the state of ${go.name}`)
      // Its acknowledged changes are still required, because the other peers have had time to fetch them.
      await go.resetState()
      this.#wasReset = true
      await this.#bringUp(go)
      same = await within(convergeTimeout, async () => await agree(this.#members))
    }
    const agreedAfter = performance.now() - begun
    if (!same) this.#fail('the pinsets did not converge')
    const pinsets = await pinsetsOf(this.#members)
    for (const [index, { name }] of this.#members.entries()) {
      const pins = pinsets[index]
      if (!same) this.#note(`final pinset of ${name}: ${pins?.length ?? 'no'} pins\n${textOf(pins)}`)
      if (pins === undefined) {
        this.#fail(`${name} did not list its pins`)
        continue
      }
      this.#pins = pins.length
      for (const violation of this.#ledger.checkAll(new Map(pins.map((one) => [one.cid, one.name])))) {
        this.#fail(`final pinset of ${name}: ${violation}`)
      }
    }
    if (this.#failures.length === 0) await this.#checkKuboPins(pinsets[0] ?? [])
    return agreedAfter
  }

  /** Returns true if the pinswarm peers agree, and a known fault of the Go peer explains each of its differences. */
  async #hasDivergedAsDocumented (go: ProcMember): Promise<boolean> {
    const others = this.#members.filter((member) => member !== go)
    const [first] = others
    if (first === undefined || !await agree(others)) {
      this.#fail('the pinswarm peers do not agree with each other')
      return false
    }
    // Both faults are permanent. If a new change does not reach the Go peer, or makes it catch up, then the earlier
    // changes were not delivered.
    const marker = testCid(this.#cids + 1).toString()
    await this.#change(first, marker, 'pin')
    const arrived = await within(convergeTimeout, async () => (await nameOf(go.base, marker)).result === 'done')
    if (!arrived || await within(catchUpTime, async () => await agree([first, go]))) {
      this.#fail(`${go.name} ${arrived ? 'caught up only after a new change' : 'receives no changes'}`)
      return false
    }
    const [expected, shown] = (await pinsetsOf([first, go])).map((pins) => new Map(pins?.map((one) => [one.cid, one])))
    for (const cid of new Set([...expected?.keys() ?? [], ...shown?.keys() ?? []])) {
      if (expected?.get(cid)?.text === shown?.get(cid)?.text) continue
      const difference = { cid, pinswarm: expected?.get(cid)?.name, go: shown?.get(cid)?.name }
      const pattern = explainDivergence(difference, this.#ledger.operations, {
        name: go.name,
        beforeKill: this.#beforeGoKill
      })
      if (pattern === undefined) this.#fail(`no known fault of Go peers explains ${JSON.stringify(difference)}`)
      else this.#note(`${pattern}: ${JSON.stringify(difference)}`)
    }
    return this.#failures.length === 0
  }

  async #checkKuboPins (pins: readonly Listed[]): Promise<void> {
    for (const { name, kubo } of this.#members) {
      let missing: readonly Listed[] = []
      const holds = await within(convergeTimeout, async () => {
        missing = pins.filter(({ cid }) => !kubo.has(cid))
        return missing.length === 0
      })
      if (!holds) {
        this.#fail(
          `the kubo of ${name} is missing ${missing.length} pins, including ${
            missing.slice(0, 3).map(({ cid }) => cid).join(', ')
          }`
        )
      }
    }
  }

  async #keepLogs (): Promise<void> {
    const folder = join(import.meta.dirname, '../../../test-results')
    await mkdir(folder, { recursive: true })
    for (const member of this.#members) {
      const file = join(folder, `chaos-${this.#seed}-${member.name}.log`)
      await writeFile(file, member.log())
      this.#note(`log of ${member.name}: ${file}`)
    }
  }

  async #close (): Promise<void> {
    await Promise.all(this.#members.map(async (member) => {
      member.kubo.fault = 'none'
      await member.remove()
    }))
  }
}

const pinsetsOf = async (members: readonly ProcMember[]): Promise<ReadonlyArray<readonly Listed[] | undefined>> =>
  await Promise.all(members.map(async ({ base }) => await pinset(base)))

const textOf = (pins: readonly Listed[] | undefined): string =>
  pins?.map(({ text }) => text).join('\n') ?? 'no response'

/** Returns true if all of these peers list the same pins. */
async function agree (members: readonly ProcMember[]): Promise<boolean> {
  const pinsets = await pinsetsOf(members)
  return pinsets[0] !== undefined && new Set(pinsets.map(textOf)).size === 1
}

/** Polls until the check passes. Returns false on timeout. */
async function within (ms: number, check: () => Promise<boolean>): Promise<boolean> {
  const end = performance.now() + ms
  for (;;) {
    if (await check()) return true
    if (performance.now() >= end) return false
    await sleep(250)
  }
}
