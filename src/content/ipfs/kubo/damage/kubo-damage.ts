/** Connects the records of damage to kubo's API, so that every read and every interruption updates them. */
import type { CID } from 'multiformats/cid'
import { toArray } from '../../../../base/async/to-array.ts'
import type { AbortOptions } from '../../../../base/component.ts'
import type { Block, PinProgressOptions } from '../../../../model/blocks/connector.ts'
import { pinWith } from '../../../../model/pin/pin.ts'
import { type BlockReader, checkDag, isCorrupt, readHashed } from '../../dag/check-dag.ts'
import type { IncompletePinListener } from '../../embedded/pins/pin-check.ts'
import { IpfsError } from '../errors.ts'
import { GcRefusedError } from '../gc-guard.ts'
import type { KuboCall, KuboHttp } from '../http.ts'
import { readBlock } from '../read.ts'
import { BadBlocks } from './bad-blocks.ts'
import { type Dag, DamagedPins, type DamagedPinsComponents, errorOf } from './damaged-pins.ts'
import { deleteCorruptBlocks } from './delete-corrupt.ts'
import { RecentPins, type RecentPinsComponents } from './recent-pins.ts'
import { KuboRepair } from './repair.ts'

interface Components
  extends Omit<DamagedPinsComponents, 'blocks' | 'reader' | 'onIncomplete' | 'onIntact'>, RecentPinsComponents
{
  readonly http: KuboHttp
  readonly call: (options?: AbortOptions) => KuboCall
  readonly write: (block: Block, options: AbortOptions) => Promise<void>
}

/** The number of pins that a refused garbage collection names. */
const maxNamed = 10

export class KuboDamage {
  readonly blocks: BadBlocks
  readonly pins: DamagedPins
  readonly recent: RecentPins
  readonly repair: KuboRepair
  onIncomplete: IncompletePinListener = () => {}
  readonly #components: Components
  readonly #reader: BlockReader
  #wasDown = false

  constructor (components: Components) {
    const { http, call, log } = this.#components = components
    const source = { blockGetLocal: async (cid: CID, abort?: AbortOptions) => await this.read(cid, 'local', abort) }
    const read = async (cid: CID, abort: AbortOptions) => await readHashed(source, cid, abort)
    const blocks = this.blocks = new BadBlocks(components)
    const reader = this.#reader = { get: read }
    const onIncomplete: IncompletePinListener = (cid, reason) => this.onIncomplete(cid, reason)
    const onIntact = async (root: CID, abort: AbortOptions): Promise<void> => await this.recent.during([root], abort)
    const pins = this.pins = new DamagedPins({ ...components, blocks, reader, onIncomplete, onIntact })
    this.recent = new RecentPins(components)
    this.repair = new KuboRepair({
      ...components,
      blocks,
      pins,
      read,
      deleteCorrupt: async (options) => await deleteCorruptBlocks(http, call(options), log, options.onScanned)
    })
  }

  async load (): Promise<void> {
    await this.pins.load()
    await this.#doubtRecent()
  }

  /** Reads a block. A corrupt one is recorded, and an intact one is no longer. */
  async read (cid: CID, source: 'local' | 'network', options?: AbortOptions): Promise<Uint8Array | undefined> {
    const { http, call } = this.#components
    try {
      const bytes = await readBlock(http, cid, source, call(options))
      if (bytes !== undefined && this.blocks.has(cid)) await this.blocks.delete(cid)
      return bytes
    } catch (error) {
      if (isCorrupt(error)) this.pins.found(cid)
      throw error
    }
  }

  /**
   * Observes the regular request with which the peer checks that kubo runs. kubo may be on another machine, so if it
   * does not respond, that machine may have lost power.
   */
  async watch<T> (request: Promise<T>): Promise<T> {
    const response = await request.catch((error: unknown) => {
      this.#noteFailure(error)
      throw error
    })
    const { tasks } = this.#components
    if (this.#wasDown) {
      await tasks.singleFlight('doubt', async () => {
        for (const root of await this.#doubtRecent()) {
          this.onIncomplete(root, 'kubo was down, so its blocks are checked')
        }
        this.#wasDown = false
      })
    }
    this.pins.resume()
    if (!tasks.isRunning('expire')) {
      tasks.spawn('expiring the records of damage', async () => await tasks.singleFlight('expire', this.#expire))
    }
    return response
  }

  #noteFailure (error: unknown): void {
    this.#wasDown ||= error instanceof Error && /^(IpfsUnreachable|(Ipfs)?Timeout)Error$/.test(error.name)
  }

  /** Stops counting the recent pins until they are hashed, and returns their roots. */
  async #doubtRecent (): Promise<readonly CID[]> {
    const roots = await toArray(this.recent.interrupted())
    for (const root of roots) this.pins.doubt(root)
    return roots
  }

  readonly #expire = async (options: AbortOptions): Promise<void> => {
    if (!await this.pins.save() || !await this.recent.expire()) return
    await this.pins.forgetUnpinned(options)
    if (this.pins.count === 0) await this.pins.forgetAbsent(options)
  }

  /** Marks a pin in which a check has found a bad block. Without `block`, removes the mark after a repair. */
  report (root: CID, block: CID | undefined): void {
    const wasMarked = this.pins.has(root)
    this.pins.mark(root, block)
    if (block === undefined && wasMarked) {
      this.#components.tasks.spawn('recording a repair', async (abort) => await this.recent.during([root], abort))
    } else if (block !== undefined && !wasMarked) {
      this.onIncomplete(root, `block ${block} is corrupt or missing in kubo's repository`)
    }
  }

  /** Returns true if these roots need `requireIntact`. */
  mayAffect (roots: readonly CID[]): boolean {
    return this.blocks.size > 0 || roots.some((root) => this.pins.has(root))
  }

  /** Rejects if a pin that kubo has just confirmed is damaged. */
  async requireIntact (pin: Dag, options: PinProgressOptions): Promise<void> {
    const damage = await this.pins.check(pin, options)
    if (damage !== undefined) throw errorOf(damage)
  }

  /** Returns the error to report for a failed pin. kubo reports a corrupt block only as one that it cannot decode. */
  async causeOf (error: unknown, pin: Dag, { signal }: AbortOptions): Promise<unknown> {
    this.#noteFailure(error)
    if (!(error instanceof IpfsError)) return error
    const damage = await checkDag(pin, this.#reader, { signal }).catch(() => undefined)
    if (damage === undefined || damage.corrupt === 0) return error
    this.pins.mark(pin.cid, damage.block)
    return damage.error
  }

  /** Rejects if kubo's garbage collection could delete intact blocks, because it cannot read the links to them. */
  async requireLinks (options: AbortOptions): Promise<void> {
    await this.pins.searched(options)
    const damaged: CID[] = []
    for (const root of this.pins.withBadLinks()) {
      const pin = pinWith(root)
      const isDamaged = await this.#components.isPinned(pin, options)
        && await this.pins.check(pin, options) !== undefined
      if (isDamaged && damaged.push(root) === maxNamed) break
    }
    if (damaged.length === 0) return
    throw new GcRefusedError(
      `it could delete intact blocks of damaged files (${damaged.join(', ')})`,
      'Run pinswarm ipfs verify --repair, or remove these files'
    )
  }
}
