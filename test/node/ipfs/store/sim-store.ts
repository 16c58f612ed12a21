/** The folder of a store on a simulated disk, on which conversions run with injected faults. */
import assert from 'node:assert/strict'
import { dirname, join, normalize } from 'node:path'
import { blockFile } from '../../../../node/ipfs/files/block-names.ts'
import { smallBlock, smallBlockPrefix } from '../../../../node/ipfs/files/small-blocks.ts'
import { PackBlocks } from '../../../../node/ipfs/packs/pack-blocks.ts'
import type { FolderSystem } from '../../../../node/ipfs/store/convert/context.ts'
import { runConversion } from '../../../../node/ipfs/store/convert/steps.ts'
import type { StoreFormat } from '../../../../node/ipfs/store/layout.ts'
import { silentLogger } from '../../../../src/base/component.ts'
import { PinRecords } from '../../../../src/content/ipfs/embedded/pins/pin-records.ts'
import { blockKey } from '../../../../src/model/blocks/block.ts'
import { RandomSource } from '../../../chaos/simulation/scenario.ts'
import { SimClock } from '../../../chaos/simulation/sim-clock.ts'
import { collect } from '../../../contract/values.ts'
import type { TestBlock } from '../packs/simulator/blocks.ts'
import { type Injection, seededPackIds } from '../packs/simulator/machine.ts'
import { type SimDevice, SimFileSystem } from '../packs/simulator/sim-file-system.ts'
import { SimFile } from '../packs/simulator/sim-file.ts'
import { SimIndex } from '../packs/simulator/sim-index.ts'
import { type Call, type Dispatch, systemError, throwIfFailed, withoutFaults } from '../packs/simulator/system-calls.ts'

const store = normalize('/store')
const at = (path: string): string => join(store, path)
export const fileOf = ({ cid }: TestBlock): string => blockFile(at('blocks'), blockKey(cid)).file

/** A folder is an entry of its parent, so its creation, removal and renaming need a sync too. */
class SimFolder extends SimFile {}

export class SimStore {
  readonly device: SimDevice
  readonly skipped: string[] = []
  /** The counter of the packs syncs the pin database, which can hide a missing sync of the conversion. */
  hasPackCounter = true
  readonly #fs = new SimFileSystem()
  readonly #dice = new RandomSource(1)
  readonly #index = new SimIndex(this.#dice.number)
  /** It loses every unsynced batch in a power loss. */
  readonly #records = new SimIndex(() => 0)
  readonly #database = new SimFolder()
  readonly #blocks: readonly TestBlock[]
  #lastChanged = ''

  private constructor (blocks: readonly TestBlock[]) {
    this.#blocks = blocks
    this.device = this.#fs.mount(store)
  }

  /** The first block is pinned. */
  static async create (format: StoreFormat, blocks: readonly TestBlock[]): Promise<SimStore> {
    const sim = new SimStore(blocks)
    const [{ files }, records] = [sim.device, sim.#records.open()]
    for (const name of ['blocks', 'blocks/packs']) files.set(at(name), new SimFolder())
    files.set(at('pins'), sim.#database).set(at('blocks/size'), new SimFile())
    for (const block of blocks) {
      const { cid, bytes: value } = block
      if (value.length <= smallBlock) {
        await records.batch([{ type: 'put', key: smallBlockPrefix + blockKey(cid), value }])
      } else files.set(dirname(fileOf(block)), new SimFolder()).set(fileOf(block), new SimFile(value))
    }
    await new PinRecords(records).put((blocks[0] ?? assert.fail()).cid, -1)
    if (format === 'packs') assert.equal(await sim.convert(format), 'done')
    await records.batch([{ type: 'put', key: 'check/after', value: Buffer.from('done') }], { sync: true })
    sim.device.syncEntries(() => true)
    return sim
  }

  /** Runs one process. Returns `done`, the crash that ended it, or its error. */
  async convert (
    target: StoreFormat,
    inject: (call: Call) => Injection | undefined = () => undefined
  ): Promise<unknown> {
    const crash = Promise.withResolvers<Injection>()
    let hasEnded = false
    const dispatch: Dispatch = async (call, effect) => {
      const fault = hasEnded ? 'kill' : inject(call)
      if (fault === 'kill' || fault === 'power loss' || fault === 'torn power loss') {
        hasEnded = true
        crash.resolve(fault)
        return await new Promise<never>(() => {})
      }
      if (['create', 'unlink', 'makeFolder', 'removeFolder', 'rename'].includes(call.name)) {
        this.#lastChanged = call.path
      }
      return await effect(fault)
    }
    const running = runConversion({
      store,
      fs: this.#folderSystem(dispatch),
      openRecords: async (path) => {
        assert.equal(this.device.files.get(path), this.#database)
        return this.#records.open(dispatch)
      },
      openPacks: async () =>
        await this.#openPacks(dispatch).then((blocks) => ({ blocks, close: () => blocks.close() })),
      onTotal: () => {},
      onMoved: () => {},
      onSkipped: (location) => void this.skipped.push(location)
    }, target)
    const outcome = await Promise.race([crash.promise, running.then(() => 'done', (error: unknown) => error)])
    hasEnded = true
    this.#fs.kill()
    if (outcome === 'power loss' || outcome === 'torn power loss') this.cutPower(outcome === 'torn power loss')
    return outcome
  }

  /** If it is torn, the last change of a folder overtakes the earlier ones, and some unsynced pages survive. */
  cutPower (isTorn = false): void {
    const { device, device: { files } } = this
    // A rename changes both of its names, or neither.
    const groupOf = (path: string): string => path === at('records') ? at('pins') : path
    if (isTorn) {
      device.syncEntries((path) => groupOf(path) === groupOf(this.#lastChanged))
      for (const file of files.values()) file.cutPower(0.6, this.#dice.number)
    }
    this.#fs.cutPower(0, this.#dice.number)
    for (const path of files.keys()) if (dirname(path) !== store && !files.has(dirname(path))) files.delete(path)
    device.syncEntries(() => true)
    this.#index.cutPower(isTorn)
    this.#records.cutPower()
  }

  /** Checks that a peer of any release either refuses to start, or finds its pins and all blocks. */
  async checkStarts (): Promise<void> {
    const isGuarded = this.#kindOf(at('blocks/size')) === 'folder'
    if (!isGuarded && this.#kindOf(at('pins')) !== 'file') await this.#checkContent('files')
    if (this.device.files.has(at('converting'))) return
    assert(!isGuarded)
    await this.#checkContent(this.device.files.has(at('records')) ? 'packs' : 'files')
  }

  /** Checks that the store has this format, and that nothing of the other one is left. */
  async checkConverted (format: StoreFormat): Promise<void> {
    assert(!this.device.files.has(at('converting')) && !this.device.files.has(at('blocks/size')))
    await this.#checkContent(format)
    const [paths, keys] = [[...this.device.files.keys()], (await collect(this.#records.open().keys({}))).flat()]
    // A pack with a torn write is kept, and reported.
    if (format === 'files') return assert(paths.every((path) => !path.endsWith('.car') || this.skipped.includes(path)))
    assert.equal(this.#kindOf(at('pins')), 'file')
    assert(
      !keys.some((key) => key.startsWith(smallBlockPrefix))
        && !this.#blocks.some((block) => paths.includes(fileOf(block)))
    )
  }

  async isPinCheckDue (): Promise<boolean> {
    return !await this.#records.open().has('check/after')
  }

  async #checkContent (format: StoreFormat): Promise<void> {
    const [{ files }, records] = [this.device, this.#records.open()]
    assert.equal(files.get(at(format === 'packs' ? 'records' : 'pins')), this.#database)
    assert.equal((await collect(new PinRecords(records).all())).length, 1)
    const packs = format === 'packs' ? await this.#openPacks(withoutFaults) : undefined
    // As after the start of a peer, this restores the entries that a power loss took from the index.
    await packs?.audit()
    for (const block of this.#blocks) {
      const original = await records.get(smallBlockPrefix + blockKey(block.cid)) ?? files.get(fileOf(block))?.bytes
      const found = packs === undefined || (original !== undefined && this.skipped.includes(fileOf(block)))
        ? original
        : await packs.get(block.cid)
      assert(found !== undefined && block.bytes.equals(found), `${block.name} is lost`)
    }
    await packs?.close()
  }

  async #openPacks (dispatch: Dispatch): Promise<PackBlocks> {
    return await PackBlocks.open(
      {
        fs: this.#fs.open(dispatch),
        index: this.#index.open(dispatch),
        records: this.hasPackCounter ? this.#records.open(dispatch) : undefined,
        clock: new SimClock(),
        disks: [{ folder: at('blocks/packs'), check: async () => {} }],
        log: silentLogger.forComponent('packs'),
        newPackId: seededPackIds(this.#dice.number)
      },
      { storageMax: 64n * 8000n, createsReserves: false }
    )
  }

  #kindOf (path: string): 'file' | 'folder' | undefined {
    const entry = this.device.files.get(path)
    return entry && (entry instanceof SimFolder ? 'folder' : 'file')
  }

  #folderSystem (dispatch: Dispatch): FolderSystem {
    const { files } = this.device
    const call = <T>(name: string, path: string, effect: () => T): Promise<T> =>
      dispatch({ name, path }, (fault) => {
        throwIfFailed(fault, path)
        return effect()
      })
    return {
      ...this.#fs.open(dispatch),
      kindOf: (path) => call('size', path, () => this.#kindOf(path)),
      makeFolder: (path) =>
        call('makeFolder', path, () => {
          if (this.#kindOf(path) === 'file') throw systemError('EEXIST', path)
          if (!files.has(path)) files.set(path, new SimFolder())
        }),
      removeFolder: (path) =>
        call('removeFolder', path, () => {
          if ([...files.keys()].some((child) => dirname(child) === path)) throw systemError('ENOTEMPTY', path)
          files.delete(path)
        }),
      rename: (from, to) =>
        call('rename', from, () => {
          if (files.has(to)) throw systemError('EEXIST', to)
          files.set(to, this.#fs.fileAt(from)).delete(from)
        })
    }
  }
}
