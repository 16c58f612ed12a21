/** Runs operations on a simulated pack store, and compares their results and the bytes on its disks with a model. */
import assert, { AssertionError } from 'node:assert/strict'
import type { PackBlocks } from '../../../../../node/ipfs/packs/pack-blocks.ts'
import { asError, errorText } from '../../../../../src/base/component.ts'
import { prefixRange } from '../../../../../src/base/store/store.ts'
import { unclaimedPrefix } from '../../../../../src/content/ipfs/space/unclaimed-records.ts'
import { blockKey } from '../../../../../src/model/blocks/block.ts'
import { aliasesOf, recordOf, type TestBlock } from './blocks.ts'
import { type Injection, Machine, type MachineOptions } from './machine.ts'
import type { SimFile } from './sim-file.ts'

/** What the store has promised about one block. */
class Promised {
  readonly block: TestBlock
  /** A `put` has resolved, so the block must survive a kill. */
  isWritten = false
  /** A sync has covered it, so it must survive everything but damage to its own record. */
  isAcknowledged = false
  /** A pin counts on it, until a pin check finds it missing. */
  isPinned = false
  isDeleted = false
  /** The test has destroyed one of its records. */
  isDamaged = false
  readonly puts = new Overlaps()
  readonly deletes = new Overlaps()

  constructor (block: TestBlock) {
    this.block = block
  }
}

/** Tells whether an operation overlapped others, in which case either may win. */
class Overlaps {
  #begun = 0
  #running = 0

  /** Returns a function that tells whether no operation has run since this call, apart from the caller's `own`. */
  watch (own = 0): () => boolean {
    const ended = this.#begun - this.#running
    return () => this.#begun === ended + own
  }

  static async during<T> (all: readonly Overlaps[], work: () => Promise<T>): Promise<T> {
    for (const one of all) {
      one.#begun++
      one.#running++
    }
    return await work().finally(() => {
      for (const one of all) one.#running--
    })
  }
}

export class World {
  readonly machine: Machine
  /** True from a fault until the next `verify`. Operations may then fail, and blocks may be unavailable. */
  isDisturbed = false
  /** True once a disk has been replaced with a copy, which can lack its counter. */
  mayHaveUnclaimed = false
  readonly #blocks = new Map<string, Promised>()
  /** After any fault, a scan may revive a deleted block. */
  #hadFault = false
  #reports = 0
  /** The number of reports that the last complete pin check covered. */
  #checkedReports = 0
  #damages = 0

  constructor (options: MachineOptions) {
    this.machine = new Machine({
      onInjection: (injection) => this.#noteInjection(injection),
      onUnlink: () => this.#requireDurable(),
      onDamage: async (remove) => {
        this.#reports++
        if (!this.#hadFault && this.packs().length > 0) {
          this.machine.fail(new Error('damage was reported without a fault'))
        }
        await remove().finally(() => this.#reports++)
      }
    }, options)
  }

  get reports (): number {
    return this.#reports
  }

  /** Returns the packs by path, optionally only those with the bytes of a block. */
  packs (block?: TestBlock): ReadonlyArray<readonly [path: string, file: SimFile]> {
    return this.machine.fs.devices.flatMap(({ files }) => [...files])
      .filter(([path, { bytes }]) => path.endsWith('.car') && bytes.includes(block?.bytes ?? ''))
  }

  /** Runs an operation, and returns whether it succeeded. It may fail only after a fault. */
  async attempt (text: string, work: (store: PackBlocks) => Promise<unknown>): Promise<boolean> {
    const { machine, machine: { life } } = this
    machine.note(text)
    try {
      await machine.use(work)
      machine.note(`done: ${text}`)
      return true
    } catch (error) {
      machine.note(`failed: ${text}: ${errorText(error)}`)
      const isBug = error instanceof AssertionError || error instanceof TypeError || error instanceof RangeError
      if (isBug || (!this.isDisturbed && !life.isDead)) machine.fail(asError(error))
      return false
    }
  }

  async run (method: 'audit' | 'compact' | 'maintain' | 'purge' | 'diskFree'): Promise<boolean> {
    return await this.attempt(method, async (store) => await store[method]())
  }

  async add (blocks: readonly TestBlock[], { sync = true } = {}): Promise<boolean> {
    const watched = blocks.map((block) => ({ block, of: this.#of(block), isKept: this.#of(block).deletes.watch() }))
    const work = async (store: PackBlocks): Promise<void> => {
      const [finish, reports, { life }] = [store.beginWrites(), this.#reports, this.machine]
      const puts = watched.map(async ({ block, of, isKept }) => {
        of.isDeleted = false
        await store.put(block)
        of.isWritten = isKept() && !this.isDisturbed && !life.isDead
      })
      await Promise.allSettled(puts)
      await Promise.all(puts)
      if (!sync) return
      await finish()
      for (const { of } of watched.filter(({ isKept }) => isKept())) {
        of.isAcknowledged = true
        // The embedded store checks a pin again if damage was reported while it was written.
        of.isPinned ||= reports === this.#reports
      }
      this.#requireDurable(watched.map(({ of }) => of))
    }
    const text = `${sync ? 'add' : 'put'} ${namesOf(blocks)}`
    return await Overlaps.during(watched.map(({ of }) => of.puts), async () => await this.attempt(text, work))
  }

  async read (block: TestBlock, method: 'get' | 'getServed' = 'get'): Promise<void> {
    const of = this.#of(block)
    const [isKept, isNotAdded] = [of.deletes.watch(), of.puts.watch()]
    const [mustExist, { isDeleted }] = [(of.isWritten || of.isAcknowledged) && !of.isDamaged, of]
    await this.attempt(`${method} ${block.name}`, async (store) => {
      const [has, bytes] = await Promise.all([store.has(block.cid), store[method](block.cid)])
      assert(bytes === undefined || block.bytes.equals(bytes), `${block.name} has wrong bytes`)
      if (mustExist && isKept() && !this.isDisturbed) assert(has && bytes !== undefined, `${block.name} is missing`)
      if (isDeleted && isNotAdded() && !this.#hadFault) assert(!has && bytes === undefined, `${block.name} is back`)
    })
  }

  /** With `erase`, also purges the blocks as the embedded store does, and searches all files for them. */
  async delete (blocks: readonly TestBlock[], { erase = false } = {}): Promise<boolean> {
    const damages = this.#damages
    const watched = blocks.map((block) => this.#of(block))
      .map((of) => ({ of, isNotAdded: of.puts.watch(), isAlone: of.deletes.watch(1) }))
    for (const { of } of watched) of.isWritten = of.isAcknowledged = of.isPinned = false
    const work = async (store: PackBlocks): Promise<void> => {
      for (const { cid } of blocks) await store.delete(cid)
      for (let isPurged = !erase; !isPurged;) {
        await store.purgeOnly(blocks.map(({ cid, bytes }) => ({ cid, size: bytes.length })))
        isPurged = true
        for (const { cid } of blocks) if (await store.delete(cid)) isPurged = false
      }
      for (const { of, isAlone } of watched.filter(({ isNotAdded }) => isNotAdded())) {
        of.isDeleted = true
        if (erase && isAlone() && damages === this.#damages) this.#requireErased(of.block)
      }
    }
    const text = `${erase ? 'erase' : 'delete'} ${namesOf(blocks)}`
    return await Overlaps.during(watched.map(({ of }) => of.deletes), async () => await this.attempt(text, work))
  }

  /** Changes the disks or the index from outside. Only the blocks whose records that destroys may be lost. */
  damage (text: string, change: () => unknown): void {
    this.machine.note(text)
    const before = [...this.#blocks.values()].map((of) => [of, this.#findRecords(of.block)] as const)
    change()
    for (const [of, records] of before) {
      const left = this.#findRecords(of.block)
      of.isDamaged ||= records.some((record) => !left.includes(record))
    }
    this.#damages++
    this.disturb()
  }

  /** Announces a fault that excuses no loss of an acknowledged block. */
  disturb (): void {
    this.#noteInjection('EIO')
  }

  /** Replaces the index while the store is closed. By default, deletes it. */
  async replaceIndex (batches: ReturnType<Machine['index']['backUp']> = []): Promise<void> {
    await this.machine.stop()
    // Without its key, a pack is not rewritten, so the pages of a failed sync must have left the cache.
    for (const [, file] of this.packs()) file.evict()
    this.machine.note(`replace the index with ${batches.length} batches`)
    this.machine.index.restore(batches)
    this.disturb()
    // An older index cannot know of a later pack that is gone.
    if (batches.length > 0) { for (const of of this.#blocks.values()) of.isPinned &&= !of.isDamaged }
  }

  /** Does what the pin check does after a report of damage. */
  async checkPins (): Promise<void> {
    await this.attempt('check the pins', async (store) => {
      while (this.#checkedReports !== this.#reports) {
        const reports = this.#reports
        for (const of of this.#blocks.values()) if (of.isPinned && !await store.has(of.block.cid)) of.isPinned = false
        this.#checkedReports = reports
      }
    })
  }

  /** Checks every promise. No other operation may be running, and no fault may be injected. */
  async verify (): Promise<void> {
    const { machine } = this
    await machine.clock.sleep(2000)
    machine.note('verify')
    await this.checkPins()
    await machine.use(async (store) => {
      await store.audit()
      await store.diskFree()
      const missing: Promised[] = []
      for (const of of this.#blocks.values()) {
        const { cid, bytes, name } = of.block
        const [served, hashed] = [await store.getServed(cid), await store.get(cid)]
        assert(served === undefined || bytes.equals(served), `${name} was served with wrong bytes`)
        assert(served !== undefined || hashed === undefined, `${name} is intact, but was not served`)
        if (hashed === undefined) missing.push(of)
      }
      await this.checkPins()
      for (const { block: { name }, isWritten, isAcknowledged, isDamaged, isPinned } of missing) {
        assert(isDamaged || !(isWritten || isAcknowledged), `${name} is lost`)
        assert(!isPinned, `the loss of ${name} was not reported`)
      }
      const listed = new Set<string>()
      let size = 0
      for await (const cid of store.all()) {
        listed.add(blockKey(cid))
        size += (await store.peek(cid) ?? await store.peekDamaged(cid))?.size
          ?? this.#blocks.get(blockKey(cid))?.block.bytes.length ?? NaN
      }
      for (const [key, of] of this.#blocks) assert(listed.has(key) || missing.includes(of), 'a block is not listed')
      assert.equal(Number(await store.size()), size, `the size is ${await store.size()} instead of ${size}`)
    })
    this.isDisturbed = false
  }

  /** Ends the faults, and checks that the store has recovered completely, and that its packs alone suffice. */
  async finish (): Promise<void> {
    this.machine.inject = () => undefined
    await this.verify()
    // A write may rely on the bytes that a failed one has left behind.
    const open = [...this.#blocks.values()].filter((of) => !of.isDeleted && (!of.isAcknowledged || of.isDamaged))
    await this.add(open.map(({ block }) => block))
    const deleted = [...this.#blocks.values()].filter(({ isDeleted }) => isDeleted)
    await this.delete(deleted.map(({ block }) => block), { erase: true })
    // A scan may have found a block inside another one, which a collection would delete.
    await this.machine.use(async (store) => {
      for await (const cid of store.all()) if (!this.#blocks.has(blockKey(cid))) await store.delete(cid)
    })
    // This also retries the compactions that have failed.
    await this.run('purge')
    assert.deepEqual(await this.machine.use((store) => store.problems()), [])
    await this.replaceIndex()
    this.machine.crash('power loss')
    await this.verify()
    for await (const keys of this.machine.records.open().keys(prefixRange(unclaimedPrefix))) {
      assert(this.mayHaveUnclaimed || keys.length === 0, 'blocks are unclaimed, although no disk was newer')
    }
  }

  #noteInjection (injection: Injection): void {
    if (injection === 'short') return
    this.#hadFault = true
    if (injection === 'kill') return
    for (const of of this.#blocks.values()) of.isWritten = false
    // Only an audit finds the entries that a gap in the index has dropped.
    if (injection !== 'power loss') this.isDisturbed = true
  }

  #requireDurable (all: Iterable<Promised> = this.#blocks.values()): void {
    const safe = this.machine.fs.devices
      .flatMap(({ files, durableFiles }) => [...files].filter(([path, file]) => durableFiles.get(path) === file))
    for (const { block, isAcknowledged, isDamaged } of all) {
      if (!isAcknowledged || isDamaged || safe.some(([, { durable }]) => durable.includes(block.bytes))) continue
      this.machine.fail(new Error(`${block.name} was acknowledged, but is in no synced pack`))
    }
  }

  #requireErased ({ name, bytes }: TestBlock): void {
    for (const { files, durableFiles } of this.machine.fs.devices) {
      for (const [path, file] of [...files, ...durableFiles]) {
        assert(!file.bytes.includes(bytes) && !file.durable.includes(bytes), `${name} was erased, but is in ${path}`)
      }
    }
  }

  /** Returns the locations of a block's intact records. */
  #findRecords (block: TestBlock): readonly string[] {
    const found: string[] = []
    for (const [path, { bytes }] of this.packs(block)) {
      for (const record of aliasesOf(block).map(recordOf)) {
        for (let at = bytes.indexOf(record); at >= 0; at = bytes.indexOf(record, at + 1)) found.push(`${path} ${at}`)
      }
    }
    return found
  }

  #of (block: TestBlock): Promised {
    const key = blockKey(block.cid)
    const promised = this.#blocks.get(key) ?? new Promised(block)
    this.#blocks.set(key, promised)
    return promised
  }
}

const namesOf = (blocks: readonly TestBlock[]): string => blocks.map(({ name }) => name).join()

/** The store has broken a promise. The message ends with the last steps. */
export class Violation extends Error {
  override name = 'Violation'
  readonly trace: () => readonly string[]

  constructor (cause: Error, trace: readonly string[]) {
    super([cause.message, ...trace.slice(-40)].join('\n'), { cause })
    this.trace = () => trace
  }
}

/** Runs a script in simulated time, and returns its trace. */
export async function simulate (
  options: MachineOptions,
  script: (world: World) => Promise<void>
): Promise<readonly string[]> {
  const world = new World(options)
  const { machine } = world
  let failure: Error | undefined = new Error('an operation never ended')
  void script(world).then(async () => await machine.stop())
    .then(() => failure = undefined, (error: unknown) => machine.fail(asError(error)))
  await machine.clock.advance(30 * 86_400_000)
  const cause = [machine.failure, failure].find((error) => error !== undefined)
  if (cause !== undefined) throw new Violation(cause, machine.trace)
  return machine.trace
}
