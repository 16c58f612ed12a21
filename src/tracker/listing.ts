/**
 * The status of all pins. An operation counts first, then what the pinset wants and the IPFS holds. Only the pins of
 * the IPFS are in memory, at 17 bytes each.
 */
import type { PeerId } from '@libp2p/interface'
import type { AbortOptions, Logger } from '../component.ts'
import { errorText } from '../component.ts'
import type { IpfsConnector } from '../ipfs/ipfs.ts'
import { cidKey, textKey } from '../pin/keys.ts'
import type { PinJson } from '../pin/pin-json.ts'
import type { Pin } from '../pin/pin.ts'
import { isEverywhere } from '../pin/pin.ts'
import type { PinRange } from '../pin/selection.ts'
import type { StatusFilter } from '../pin/status.ts'
import { isOfOperations, matchesFilter, trackerStatusBits } from '../pin/status.ts'
import type { PinsetReader } from '../pinset/pinset.ts'
import { IpfsPins, listIpfs } from './ipfs-pins.ts'
import type { Keeper } from './keeper.ts'
import type { Derived, Listed } from './listed.ts'
import { isOperation, lost, pinned, remote, sharded, unsized } from './listed.ts'
import { listOperations } from './operation-listing.ts'
import { statusOf } from './operation.ts'
import type { Operations } from './operations.ts'

export interface ListingComponents {
  readonly peerId: PeerId
  readonly pinset: Pick<PinsetReader, 'get' | 'listed'>
  readonly connector: Pick<IpfsConnector, 'pins' | 'pinnedKeys'>
  readonly operations: Operations
  readonly keeper: Pick<Keeper, 'has' | 'isCountedOn'>
  readonly log: Logger
}

const ipfsBits = trackerStatusBits.pinned | trackerStatusBits.unexpectedly_unpinned
const lostBits = trackerStatusBits.pin_error | trackerStatusBits.unexpectedly_unpinned

/** By key: pins that ended after a listing had begun. What it knows of the IPFS may be older. */
type Recent = Map<string, 'pinned' | 'unpinned'>

export class StatusListing {
  readonly #components: ListingComponents
  readonly #self: string
  /** Of each listing that runs. A reader that pauses must not change what later listings say. */
  readonly #running = new Set<Recent>()

  constructor (components: ListingComponents) {
    this.#components = components
    this.#self = components.peerId.toString()
  }

  /** A pin, or an unpin, has ended. */
  ended (pin: Pick<Pin, 'cid'>, result: 'pinned' | 'unpinned'): void {
    for (const recent of this.#running) recent.set(cidKey(pin.cid), result)
  }

  /**
   * All pins that match the filter, in the order of keys, in chunks. How it stands with a pin is found out when it is
   * taken from its chunk, since a reader may take its time.
   */
  async *pins (filter: StatusFilter, options: PinRange & AbortOptions): AsyncGenerator<Iterable<Listed>> {
    if (isOfOperations(filter)) {
      yield* listOperations(this.#components, filter, options)
      return
    }
    const recent: Recent = new Map()
    this.#running.add(recent)
    try {
      const held = await this.#held(filter, options)
      for await (const chunk of this.#components.pinset.listed(options)) {
        options.signal?.throwIfAborted()
        yield this.#matching(chunk, held, recent, filter)
      }
    } finally {
      this.#running.delete(recent)
    }
  }

  /** Texts of the CIDs that are in error, or lost by the IPFS; not what failed since `before` (unix ms). */
  async *recoverable (before: number, options: AbortOptions): AsyncGenerator<string> {
    for await (const chunk of this.pins(lostBits, options)) {
      for (const { pin: { cid }, state } of chunk) if (!isOperation(state) || state.timestamp < before) yield cid
    }
  }

  *#matching (
    chunk: readonly PinJson[],
    held: IpfsPins | undefined,
    recent: Recent,
    filter: StatusFilter
  ): Generator<Listed> {
    for (const pin of chunk) {
      const key = textKey(pin.cid)
      const state = this.#components.operations.byText(pin.cid) ?? this.#derived(pin, key, held, recent)
      if (state === undefined) continue
      if (matchesFilter(isOperation(state) ? statusOf(state) : state.status, filter)) yield { pin, key, state }
    }
  }

  /** Undefined when the IPFS was not listed, because no status that needs it is asked for. */
  #derived (pin: PinJson, key: string, held: IpfsPins | undefined, recent: Recent): Derived | undefined {
    if (pin.type === 'meta-pin') return sharded
    const { keeper } = this.#components
    const everywhere = isEverywhere({
      replicationFactorMin: pin.replication_factor_min,
      replicationFactorMax: pin.replication_factor_max
    })
    if (!everywhere && pin.allocations?.includes(this.#self) !== true) return remote
    if (!keeper.has(pin.cid)) return everywhere ? remote : unsized
    if (held === undefined) return undefined
    const ended = recent.size === 0 ? undefined : recent.get(key)
    if (ended === undefined ? held.has(key, pin.max_depth) : ended === 'pinned') return pinned
    return everywhere && !keeper.isCountedOn ? remote : lost
  }

  /** What the IPFS holds, where the filter needs it. */
  async #held (filter: StatusFilter, options: AbortOptions): Promise<IpfsPins | undefined> {
    if (filter === 0 || (filter & ipfsBits) !== 0) return await listIpfs(this.#components.connector, options)
    if (this.#components.keeper.isCountedOn || (filter & trackerStatusBits.remote) === 0) return undefined
    try {
      return await listIpfs(this.#components.connector, options)
    } catch (error) {
      options.signal?.throwIfAborted()
      this.#components.log.debug('what the IPFS holds is not known: %s', errorText(error))
      return new IpfsPins()
    }
  }
}
