/** A simulated machine that runs one pack store at a time, and injects faults into its system calls. */
import assert from 'node:assert/strict'
import type { DiskSettings } from '../../../../../node/ipfs/packs/disk.ts'
import { PackBlocks } from '../../../../../node/ipfs/packs/pack-blocks.ts'
import { silentLogger } from '../../../../../src/base/component.ts'
import type { DamageHandler } from '../../../../../src/content/ipfs/embedded/block-storage.ts'
import { ProcessState } from '../../../../chaos/simulation/process-state.ts'
import { RandomSource } from '../../../../chaos/simulation/scenario.ts'
import { SimClock } from '../../../../chaos/simulation/sim-clock.ts'
import { type SimDevice, SimFileSystem } from './sim-file-system.ts'
import { SimIndex } from './sim-index.ts'
import { type Call, type Dispatch, type Fault, throwIfFailed } from './system-calls.ts'

/** A `power loss` drops all unsynced pages. A `torn power loss` keeps some, and leaves gaps in the index. */
export const crashes = ['kill', 'power loss', 'torn power loss'] as const
export type Crash = typeof crashes[number]
export type Injection = Crash | Fault
const isCrash = (injection: Injection | undefined): injection is Crash => crashes.some((crash) => crash === injection)

export interface MachineOptions {
  /** @default 1 */
  readonly seed?: number
  /** The size of each disk in bytes. @default one disk without a limit */
  readonly disks?: readonly number[]
  /** The default gives packs of three test blocks. @default 25_600 */
  readonly storageMax?: number
  /** Whether system calls take random times, so that concurrent operations interleave. @default false */
  readonly hasDelays?: boolean
  /** Without a pin database, the disks have no counters, whose syncs can hide a missing one. @default true */
  readonly hasRecords?: boolean
}

export interface MachineObserver {
  readonly onInjection: (injection: Injection) => void
  readonly onUnlink: () => void
  readonly onDamage: DamageHandler
}

export const seededPackIds = (random: () => number) => (): string =>
  Buffer.from(Array.from({ length: 8 }, () => random() * 256)).toString('hex')

/** More system calls than this count as a busy loop. */
const maxCalls = 300_000

export class Machine {
  readonly clock = new SimClock()
  readonly fs = new SimFileSystem()
  readonly dice: RandomSource
  readonly index: SimIndex
  readonly trace: string[] = []
  /** The first violation of a rule. It stops the machine. */
  failure: Error | undefined
  /** The disks of the next start. */
  disks: readonly DiskSettings[]
  storageMax: number
  /** Applies from the next start. With Infinity, the store writes entries as 0.5.0 does. */
  minChecksumSize = 0
  /** Runs before each system call, and chooses its fault. */
  inject: (call: Call) => Injection | undefined = () => undefined
  /** Returns the time in ms that passes before, and again after, the effect of a call. */
  delay: (call: Call) => number = () => 0
  life = new ProcessState()
  readonly records = new SimIndex(() => this.dice.number())
  readonly #observer: MachineObserver
  readonly #hasRecords: boolean
  #store: Promise<PackBlocks> | undefined
  #calls = 0

  constructor (observer: MachineObserver, options: MachineOptions) {
    const { seed = 1, disks = [Infinity], storageMax = 25_600, hasDelays = false, hasRecords = true } = options
    this.#hasRecords = hasRecords
    const dice = this.dice = new RandomSource(seed)
    this.#observer = observer
    this.storageMax = storageMax
    this.disks = disks.map((capacity) => this.mount(capacity))
    this.index = new SimIndex(dice.number)
    this.index.isFull = () => this.device(0).free === 0
    this.fs.onMisuse = (text) => this.fail(new Error(text))
    if (hasDelays) this.delay = () => dice.chance(0.6) ? 0 : dice.below(dice.chance(0.1) ? 100 : 5)
  }

  mount (capacity: number): DiskSettings {
    const { root: folder } = this.fs.mount(`/disk${this.fs.devices.length}`, capacity)
    return { folder, check: async () => void this.fs.deviceOf(folder) }
  }

  device (number: number): SimDevice {
    return this.fs.devices[number] ?? assert.fail(`there is no disk ${number}`)
  }

  fail (error: Error): void {
    if (this.failure === undefined) this.note(`FAILED: ${error.message}`)
    this.failure ??= error
  }

  note (text: string): void {
    if (this.failure === undefined) this.trace.push(`${this.clock.now() % 86_400_000} ${text}`)
  }

  /** Opens the store if necessary, and runs `work`. Rejects if the process dies first. */
  async use<T> (work: (store: PackBlocks) => T | Promise<T>): Promise<T> {
    const { life } = this
    this.#store ??= this.#open(life).catch((error: unknown) => {
      if (!life.isDead) this.#exit()
      throw error
    })
    const death = life.died.then(async () => await this.clock.sleep(0))
    return await Promise.race([
      this.#store.then(work),
      death.then(() => Promise.reject(new Error('the process ended')))
    ])
  }

  /** Closes the store gracefully. */
  async stop (): Promise<void> {
    const { life } = this
    if (this.#store === undefined) return
    this.note('stop')
    await this.use(async (store) => await store.close()).catch(() => {})
    // Reads may still be running.
    await this.clock.sleep(5000)
    if (!life.isDead) this.#exit()
  }

  crash (crash: Crash): void {
    this.note(crash)
    this.fs.kill()
    this.#exit()
    if (crash !== 'kill') {
      this.fs.cutPower(crash === 'power loss' ? 0 : 0.6, this.dice.number)
      this.index.cutPower(crash === 'torn power loss')
      this.records.cutPower(crash === 'torn power loss')
    }
    this.#observer.onInjection(crash)
  }

  #exit (): void {
    if (this.fs.openFiles > 0) this.fail(new Error(`${this.fs.openFiles} files are still open`))
    this.life.kill()
    this.life = new ProcessState()
    this.#store = undefined
  }

  async #open (life: ProcessState): Promise<PackBlocks> {
    // The first system call can end the process, so `use` has to store this promise first.
    await this.clock.sleep(1)
    this.note('start')
    const dispatch = this.#dispatcher(life)
    const onDamage: DamageHandler = async (remove) => {
      await dispatch({ name: 'report', path: '' }, (fault) => throwIfFailed(fault, 'the pin database'))
      await this.#observer.onDamage(remove)
    }
    return await PackBlocks.open(
      {
        index: this.index.open(dispatch),
        records: this.#hasRecords ? this.records.open(dispatch) : undefined,
        fs: this.fs.open(dispatch),
        disks: this.disks,
        clock: this.clock,
        log: silentLogger.forComponent('packs'),
        newPackId: seededPackIds(this.dice.number),
        onDamage
      },
      { storageMax: BigInt(this.storageMax), minChecksumSize: this.minChecksumSize }
    )
  }

  #dispatcher (life: ProcessState): Dispatch {
    const isOver = (): boolean => life.isDead || this.failure !== undefined
    const forever = new Promise<never>(() => {})
    return async (call, effect) => {
      const [before, after] = [this.delay(call), this.delay(call)]
      if (before > 0) await this.clock.sleep(before)
      if (++this.#calls > maxCalls) this.fail(new Error('the store is in a busy loop'))
      if (isOver()) return await forever
      const injection = this.inject(call)
      this.note(`  ${call.name} ${call.path} ${injection ?? ''}`.trimEnd())
      if (isCrash(injection)) {
        this.crash(injection)
        return await forever
      }
      if (injection !== undefined) this.#observer.onInjection(injection)
      try {
        return await effect(injection)
      } finally {
        if (call.name === 'unlink') this.#observer.onUnlink()
        if (after > 0) await this.clock.sleep(after)
        if (isOver()) await forever
      }
    }
  }
}
