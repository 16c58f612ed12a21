/**
 * Checks that the local IPFS node holds every pin allocated to this peer, and that the blocks match their CIDs. Damage
 * changes the status of the pin. A repair also pins content that is not pinned, fetches missing blocks and replaces
 * corrupt blocks. It never removes a pin.
 */
import type { CID } from 'multiformats/cid'
import { backoffTime } from '../../base/async/backoff.ts'
import { Channel } from '../../base/async/bounded-queue.ts'
import { forEachConcurrently } from '../../base/async/concurrently.ts'
import { abortWith, within } from '../../base/async/signals.ts'
import type { AbortOptions } from '../../base/component.ts'
import { errorText, every } from '../../base/component.ts'
import { checkDag, type Damage, isCorrupt, readHashed } from '../../content/ipfs/dag/check-dag.ts'
import { walkDag } from '../../content/ipfs/dag/dag-walk.ts'
import type { Pin } from '../../model/pin/pin.ts'
import { isAllocatedTo } from '../../model/pin/pin.ts'
import type { TrackerStatus } from '../../model/pin/status.ts'
import type { PeerContext } from '../components.ts'
import { BlockRepair } from './block-repair.ts'
import { reportDamage } from './report-damage.ts'
import { SharedReader } from './shared-reader.ts'

type Components = Pick<PeerContext, 'self' | 'connector' | 'consensus' | 'tracker' | 'clock'>

/**
 * A substitute for the connector that refuses to replace corrupt blocks. The unattended check of a single pin uses it.
 * Replacing a block makes kubo scan its whole repository, and only the operator may start such a scan.
 */
const unattended = {
  replaceBlocks: async () => await Promise.reject(new Error('this IPFS node cannot replace corrupt blocks'))
}

export interface VerifyOptions extends AbortOptions {
  /** If true, verification also reads every block of the pinned content. @default false */
  readonly full?: boolean | undefined
  /** @default false */
  readonly repair?: boolean | undefined
}

/** The result for a pin that is damaged or was just repaired. */
export interface PinCheck {
  readonly cid: CID
  readonly name: string
  readonly status: TrackerStatus
  /** Number of blocks found missing. Their descendants may be missing too. Undefined if the blocks were not read. */
  readonly missing?: number | undefined
  /** Number of blocks whose stored bytes are damaged. Undefined if none were found. */
  readonly corrupt?: number | undefined
  /** Whether the repair succeeded. Undefined if none was attempted. */
  readonly mended?: boolean | undefined
  readonly error: string
}

/** Running totals, reported once per second and at the end. */
export interface VerifyProgress {
  readonly pins: number
  readonly checked: number
  readonly damaged: number
  readonly mended: number
  /** Bytes of the blocks that were read. A block that several pins share is read once. */
  readonly bytes: number
}

export type VerifyStep = { readonly pin: PinCheck } | { readonly progress: VerifyProgress }

/** A pin whose repair is in progress. */
interface Repair {
  readonly pin: Pin
  /** The pin's status if the repair fails. */
  readonly status: TrackerStatus
  /** The numbers of missing and corrupt blocks. Undefined if the tracker is already fetching the pin. */
  readonly counts?: Pick<PinCheck, 'missing' | 'corrupt'> | undefined
  /** The corrupt blocks for which another peer has supplied a copy. */
  readonly replaced: readonly CID[]
}

/** Number of pins checked concurrently, and of blocks read concurrently per pin. */
const pinConcurrency = 8
const blockConcurrency = 8
/**
 * Maximum number of repairs that are awaited at the same time. The limit is higher than `pinConcurrency`, so that a few
 * repairs that are stuck on unavailable content do not delay the results of the others.
 */
const repairConcurrency = 64
/** Timeout in ms for fetching a missing block. */
const blockTimeout = 120_000
const tick = 1000
const healthy: ReadonlySet<TrackerStatus> = new Set(['pinned', 'pinning', 'pin_queued'])
/** Statuses that mean this peer does not need to store the pin's content. */
const settled: ReadonlySet<TrackerStatus> = new Set([
  'remote',
  'sharded',
  'unpinned',
  'unpinning',
  'unpin_queued',
  'unpin_error',
  'undefined'
])

/**
 * Checks all pins, or `only` one. The latter runs unattended, so it never has kubo replace corrupt blocks: that deletes
 * every block that kubo fails to read.
 */
export async function* verifyPins (
  components: Components,
  { signal, ...wanted }: VerifyOptions = {},
  only?: CID
): AsyncGenerator<VerifyStep, void> {
  const closed = new AbortController()
  signal?.throwIfAborted()
  const unlink = abortWith(closed, signal)
  const verification = new Verification(components, wanted, closed.signal, only)
  const running = verification.run()
  try {
    yield* verification.steps
    signal?.throwIfAborted()
  } finally {
    unlink()
    closed.abort(new Error('the result stream was closed'))
    await running
  }
}

class Verification {
  readonly steps = new Channel<VerifyStep>(1000)
  readonly #components: Components
  readonly #wanted: VerifyOptions
  readonly #signal: AbortSignal
  readonly #only: CID | undefined
  readonly #repairs: Repair[] = []
  readonly #blocks: BlockRepair
  readonly #reader: SharedReader
  #checked = 0
  #damaged = 0
  #repaired = 0

  constructor (components: Components, wanted: VerifyOptions, signal: AbortSignal, only: CID | undefined) {
    this.#components = components
    this.#wanted = wanted
    this.#signal = signal
    this.#only = only
    this.#reader = new SharedReader(components.connector, signal)
    const { connector } = components
    // Only a full repair may delete the blocks that no machine can replace.
    const replacer = wanted.full === true ? connector : { replaceBlocks: connector.replaceWithoutLoss }
    this.#blocks = new BlockRepair(only === undefined ? replacer : unattended, signal)
  }

  /** Runs the verification. Never rejects: errors are delivered through `steps`. */
  async run (): Promise<void> {
    const { clock, connector, consensus: { log: { pinset } } } = this.#components
    const done = new AbortController()
    const unlink = abortWith(done, this.#signal)
    const reporting = every(clock, tick, async () => {
      await this.#reportProgress()
    }, { signal: done.signal, onError: () => {} })
    try {
      // Fail early if IPFS is unreachable, instead of reporting the same error for every pin.
      await connector.id({ signal: this.#signal })
      if (this.#only === undefined) await connector.findBlocks({ signal: this.#signal })
      if (this.#only === undefined && this.#wanted.full === true) {
        await connector.checkUnpinned({ signal: this.#signal })
      }
      const pins = this.#only === undefined
        ? pinset.pins({ signal: this.#signal })
        : [await pinset.get(this.#only) ?? []].flat()
      await forEachConcurrently(pins, pinConcurrency, async (pin) => {
        this.#signal.throwIfAborted()
        await this.#check(pin)
        this.#checked++
      })
      await this.#blocks.flush()
      this.#signal.throwIfAborted()
      await forEachConcurrently(this.#repairs, repairConcurrency, async (repair) => {
        await this.#outcome(repair)
      })
      await this.#reportProgress()
      this.steps.end()
    } catch (error) {
      this.steps.end(error)
    } finally {
      unlink()
      done.abort()
      await reporting
    }
  }

  async #reportProgress (): Promise<void> {
    await this.steps.push({
      progress: {
        pins: this.#components.consensus.log.pinset.count(),
        checked: this.#checked,
        damaged: this.#damaged,
        mended: this.#repaired,
        bytes: this.#reader.bytes
      }
    })
  }

  async #check (pin: Pin): Promise<void> {
    const { self, connector, tracker } = this.#components
    const { full = false, repair = false } = this.#wanted
    if (!isAllocatedTo(pin, self)) return
    const found = await tracker.status(pin.cid, { signal: this.#signal })
    if (settled.has(found.status) || (found.status === 'pinned' && !full)) return
    if (found.status === 'cluster_error') {
      this.#damaged++
      await this.#report(pin, { status: found.status, error: found.error })
      return
    }
    const isRecovering = repair && found.status !== 'pinned'
    // Skip reading the blocks if the IPFS node will hash them while it repairs its incomplete pin.
    const isRead = !isRecovering || !connector.properties.hashesOnRepair
      || await connector.pinStatus(pin, { signal: this.#signal }) !== 'indirect'
    // Start repinning before the blocks are checked, because garbage collection could remove the remaining blocks while
    // the content is unpinned.
    if (isRecovering) await tracker.recover(pin.cid, { signal: this.#signal })
    const damage = isRead ? await this.#read(pin) : undefined
    if (isRead && damage === undefined) {
      if (found.status === 'pinned') return
      // A pin that is being fetched and has all of its blocks is not damaged. Read the status again, because the fetch
      // may have ended while the blocks were being read.
      if (!repair && healthy.has((await tracker.status(pin.cid, { signal: this.#signal })).status)) return
    }
    this.#damaged++
    const isFailed = damage !== undefined && await this.#mark(pin, damage)
    const status = isFailed ? 'pin_error' : found.status
    const { missing = 0, error } = damage ?? {}
    const corrupt = damage?.corrupt === 0 ? undefined : damage?.corrupt
    if (!repair) {
      const text = error === undefined || error.name === 'BlockNotFoundError' ? found.error : error.message
      await this.#report(pin, { status, missing, corrupt, error: text })
    } else if (isRecovering && !isFailed && corrupt === undefined) {
      this.#repairs.push({ pin, status, replaced: [] })
    } else {
      try {
        this.#repairs.push({ pin, status, counts: { missing, corrupt }, replaced: await this.#fetch(pin) })
      } catch (error) {
        this.#signal.throwIfAborted()
        await this.#report(pin, { status, missing, corrupt, mended: false, error: errorText(error) })
      }
    }
  }

  /** Reports the damage of a pin. Returns true if that changes its status. */
  async #mark (pin: Pin, { block, corrupt }: Damage): Promise<boolean> {
    const { connector, consensus: { log: { pinset } } } = this.#components
    const options = { signal: this.#signal }
    const { damageEffect } = connector.properties
    if (await reportDamage(this.#components, pin, block, options)) return damageEffect !== 'none'
    // The damage was not reported, because this peer no longer holds the pin. Record a corrupt block anyway if the CID
    // is still in the pinset. Otherwise, kubo would later pin the corrupt copy that it already has.
    if (damageEffect === 'reject' && corrupt > 0 && await pinset.has(pin.cid, options)) {
      await connector.reportDamage(pin.cid, block)
    }
    return false
  }

  async #report ({ cid, name }: Pin, found: Omit<PinCheck, 'cid' | 'name'>): Promise<void> {
    if (found.mended === true) this.#repaired++
    await this.steps.push({ pin: { cid, name, ...found } })
  }

  /** Waits until the tracker has pinned the CID or failed, and reports the result. */
  async #outcome ({ pin, status: failed, counts, replaced }: Repair): Promise<void> {
    const { clock, connector, tracker } = this.#components
    const failure = this.#blocks.failure(replaced)
    if (failure !== undefined) {
      await this.#report(pin, { ...counts, status: failed, mended: false, error: failure })
      return
    }
    if (counts !== undefined) {
      connector.clearDamage(pin.cid)
      await tracker.recover(pin.cid, { signal: this.#signal })
    }
    for (let polls = 1;; polls++) {
      const { status, error } = await tracker.status(pin.cid, { signal: this.#signal })
      if (status !== 'pinning' && status !== 'pin_queued') {
        // The CID may have been unpinned during the repair. Count the repair as successful if the status shows that
        // this peer no longer needs the content.
        await this.#report(pin, { ...counts, status, mended: status === 'pinned' || settled.has(status), error })
        return
      }
      await clock.sleep(backoffTime(polls, 50, tick), { signal: this.#signal })
    }
  }

  /** Reads every block of the pin. An unreadable block counts as missing with kubo, and otherwise as corrupt. */
  async #read (pin: Pin): Promise<Damage | undefined> {
    return await checkDag(pin, this.#reader, {
      signal: this.#signal,
      concurrency: blockConcurrency,
      onIntact: (nodes) => this.#reader.add(nodes),
      onDamage: () => true
    })
  }

  /**
   * Fetches and stores the missing blocks of a pin, and queues replacements for its corrupt blocks. Returns the CIDs of
   * the corrupt blocks.
   */
  async #fetch ({ cid: root, maxDepth, external }: Pin): Promise<readonly CID[]> {
    const { connector, clock } = this.#components
    const replaced: CID[] = []
    await walkDag(root, async (cid, options) => {
      const local = await readHashed(connector, cid, options)
      if (local instanceof Uint8Array) return local
      // Give up if the block exists but cannot be read. It may be intact, and storing a fetched copy would not
      // overwrite it anyway.
      if (local !== undefined && !isCorrupt(local)) throw local
      const get = async ({ signal }: AbortOptions, onBytes: () => void) =>
        await connector.blockGet(cid, { signal, external, root, onBytes })
      const bytes = await within(clock, blockTimeout, options, get)
        .catch((cause: unknown) => {
          if (!isCorrupt(cause)) throw cause
          throw new Error(
            `block ${cid} is corrupt, and no machine supplied a copy. Add the file again, restore it from a backup, or start a pinswarm server that has it and retry`,
            { cause }
          )
        })
      if (local === undefined) {
        // Reading a block from another peer does not store it, so store it explicitly.
        for await (const _ of connector.blockPutStream(
          (async function* () {
            yield { cid, bytes }
          })(),
          options
        )) { /* Drain the stream. Its results are not needed. */ }
      } else {
        replaced.push(cid)
        await this.#blocks.add({ cid, bytes })
      }
      return bytes
    }, { maxDepth, signal: this.#signal, concurrency: blockConcurrency, ignoreBroken: true })
    return replaced
  }
}
