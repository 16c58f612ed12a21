/** Connects the records of damage to kubo's API, so that every read and every interruption updates them. */
import type { CID } from 'multiformats/cid'
import { toArray } from '../../../../base/async/to-array.ts'
import { type AbortOptions, errorText } from '../../../../base/component.ts'
import type { Block, PinProgressOptions } from '../../../../model/blocks/connector.ts'
import { keyToCid } from '../../../../model/pin/keys.ts'
import { pinWith } from '../../../../model/pin/pin.ts'
import { type BlockReader, checkDag, isCorrupt, readHashed } from '../../dag/check-dag.ts'
import type { IncompletePinListener } from '../../embedded/pins/pin-check.ts'
import { IpfsError } from '../errors.ts'
import { GcRefusedError } from '../gc-guard.ts'
import type { KuboCall, KuboHttp } from '../http.ts'
import { readBlock } from '../read.ts'
import { decodeFilesStat, decodePinKey } from '../responses.ts'
import { BadBlocks } from './bad-blocks.ts'
import { type Dag, DamagedPins, type DamagedPinsComponents, errorOf } from './damaged-pins.ts'
import { type EndWrite, OpenWrites } from './open-writes.ts'
import { RecentPins, type RecentPinsComponents } from './recent-pins.ts'
import { KuboRepair, type ScanOptions } from './repair.ts'
import { deleteCorruptBlocks, findCorruptBlocks, type Scan } from './scan.ts'

interface Components
  extends
    Omit<DamagedPinsComponents, 'blocks' | 'reader' | 'onIncomplete' | 'onIntact' | 'isInDoubt'>,
    RecentPinsComponents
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
  readonly writes: OpenWrites
  readonly repair: KuboRepair
  onIncomplete: IncompletePinListener = () => {}
  readonly #components: Components
  readonly #reader: BlockReader
  #wasDown = false

  constructor (components: Components) {
    this.#components = components
    const source = { blockGetLocal: async (cid: CID, abort?: AbortOptions) => await this.read(cid, 'local', abort) }
    const read = async (cid: CID, abort: AbortOptions) => await readHashed(source, cid, abort)
    const blocks = this.blocks = new BadBlocks(components)
    const reader = this.#reader = { get: read }
    const onIncomplete: IncompletePinListener = (cid, reason) => this.onIncomplete(cid, reason)
    const onIntact = async (root: CID, abort: AbortOptions): Promise<void> => await this.recent.during([root], abort)
    const writes = this.writes = new OpenWrites({ ...components, isSynced: () => this.recent.isSynced })
    const isInDoubt = (): boolean => writes.isInDoubt
    const pins = this.pins = new DamagedPins({ ...components, blocks, reader, onIncomplete, onIntact, isInDoubt })
    this.recent = new RecentPins(components)
    this.repair = new KuboRepair({
      ...components,
      blocks,
      pins,
      read,
      write: async (block, options) => await writes.during(async () => await components.write(block, options)),
      heldDags: (options) => this.#heldDags(options),
      wantedDags: (options) => this.#wantedDags(options),
      findCorrupt: async (options) => await this.#findCorrupt(options),
      deleteCorrupt: async (options) => await writes.during(async () => await deleteCorruptBlocks(this.#scan(options)))
    })
  }

  async load (): Promise<void> {
    await this.pins.load()
    await this.writes.load()
    await this.#doubtRecent()
  }

  async stop (): Promise<void> {
    await this.pins.save()
    await this.writes.stop()
  }

  /** Reads a block. A corrupt one is recorded, and an intact one is no longer. */
  async read (cid: CID, source: 'local' | 'network', options?: AbortOptions): Promise<Uint8Array | undefined> {
    const { http, call } = this.#components
    const end = source === 'network' ? await this.writes.beginRead() : undefined
    try {
      const bytes = await readBlock(http, cid, source, call(options)).finally(end)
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
      this.noteFailure(error)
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

  /** Notes the error of a request. It matters only if kubo did not respond. */
  noteFailure (error: unknown): void {
    if (!(error instanceof Error && /^(IpfsUnreachable|(Ipfs)?Timeout)Error$/.test(error.name))) return
    this.#wasDown = true
    this.writes.interrupted()
    this.pins.forgetHashed()
  }

  /** Resolves when kubo may write the blocks of a stream. */
  async beginStream (options: AbortOptions): Promise<EndWrite> {
    await this.recent.readSyncSetting(options)
    return await this.writes.begin()
  }

  /** Runs a request in which kubo pins these roots, and may download their blocks. */
  async storing (roots: readonly CID[], options: AbortOptions, request: () => Promise<void>): Promise<void> {
    await this.recent.during(roots, options, async () => await this.writes.during(request))
  }

  /** While the repository is in doubt, ensures that a pin counts only after `requireIntact`, even after a crash. */
  async beforePin (root: CID): Promise<void> {
    if (!this.writes.isInDoubt) return
    this.pins.doubt(root)
    await this.#requireSaved()
  }

  async #requireSaved (): Promise<void> {
    if (!await this.pins.save()) {
      throw new Error("failed to record the state of kubo's pins in the folder of this server")
    }
  }

  #scan (options: ScanOptions): Scan {
    const { http, call, log } = this.#components
    return { http, call: call(options), log, onScanned: options.onScanned, onCorrupt: (cid) => this.pins.found(cid) }
  }

  /** Records every corrupt block of the repository, and marks their pins. That ends the doubt. */
  async #findCorrupt (options: ScanOptions): Promise<void> {
    const endDoubt = this.writes.beginClearing()
    const unreadable = await findCorruptBlocks(this.#scan(options))
    // If some blocks did not fit in the list, the search hashes every block.
    const { isFull } = this.blocks
    if (isFull) this.pins.searchAgain()
    await this.pins.searched(options)
    await this.#requireSaved()
    if (unreadable !== undefined) {
      throw new Error(
        `kubo cannot read its repository, and a repair would delete the unreadable blocks: ${unreadable}. Fix the disk or the file permissions, then repair again`
      )
    }
    if (!isFull) await endDoubt()
  }

  /** Scans the repository if it is in doubt. If kubo cannot do that, the doubt stays. */
  async scanIfInDoubt (options: AbortOptions): Promise<void> {
    if (!this.writes.isInDoubt) return
    const { log } = this.#components
    log.info('kubo scans its repository for the blocks of interrupted writes')
    await this.#findCorrupt(options).catch((error: unknown) => {
      options.signal?.throwIfAborted()
      log.warn("failed to scan kubo's repository, so new pins are still hashed: %s", errorText(error))
    })
  }

  async *#heldDags (options: AbortOptions): AsyncGenerator<Dag> {
    const { http, call } = this.#components
    for (const [type, maxDepth] of [['recursive', -1], ['direct', 0]] as const) {
      // The listing is read at once, because it could time out while the DAGs are walked.
      const keys: string[] = []
      for await (const line of http.values(`pin/ls?stream=true&type=${type}`, call(options))) {
        keys.push(decodePinKey(line))
      }
      for (const key of keys) yield { cid: keyToCid(key), maxDepth }
    }
  }

  async *#wantedDags (options: AbortOptions): AsyncGenerator<Dag> {
    const { http, call, clusterPins } = this.#components
    yield* clusterPins()?.needed?.(options) ?? []
    try {
      yield { cid: decodeFilesStat(await http.value('files/stat?arg=/&offline=true', call(options))), maxDepth: -1 }
    } catch (error) {
      // The credentials of this server may not allow the call.
      if (!(error instanceof IpfsError && error.code !== 500)) throw error
    }
  }

  /** Stops counting the recent pins until they are hashed, and returns their roots. */
  async #doubtRecent (): Promise<readonly CID[]> {
    const roots = await toArray(this.recent.interrupted())
    for (const root of roots) this.pins.doubt(root)
    return roots
  }

  readonly #expire = async (options: AbortOptions): Promise<void> => {
    await this.writes.expire()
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
    return this.writes.isInDoubt || this.blocks.size > 0 || roots.some((root) => this.pins.has(root))
  }

  /** Rejects if a pin that kubo has just confirmed is damaged. */
  async requireIntact (pin: Dag, options: PinProgressOptions): Promise<void> {
    // The doubt may have begun during the pin.
    await this.beforePin(pin.cid)
    const damage = await this.pins.check(pin, options)
    if (damage !== undefined) throw errorOf(damage)
  }

  /** Returns the error to report for a failed pin. kubo reports a corrupt block only as one that it cannot decode. */
  async causeOf (error: unknown, pin: Dag, { signal }: AbortOptions): Promise<unknown> {
    this.noteFailure(error)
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
