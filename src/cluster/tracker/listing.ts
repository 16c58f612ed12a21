/**
 * Lists the status of all pins. If a pin has a tracker operation, its status comes from that operation. If not, the
 * status is derived from the pinset and the IPFS pins. Only the IPFS pins are held in memory, at 17 bytes each.
 */
import type { PeerId } from '@libp2p/interface'
import type { AbortOptions, Logger } from '../../base/component.ts'
import { errorText } from '../../base/component.ts'
import type { PeerConnector } from '../../content/ipfs/peer-connector.ts'
import { cidKey, textKey } from '../../model/pin/keys.ts'
import type { PinJson } from '../../model/pin/pin-json.ts'
import type { Pin } from '../../model/pin/pin.ts'
import { isEverywhere } from '../../model/pin/pin.ts'
import type { PinRange } from '../../model/pin/selection.ts'
import type { StatusFilter } from '../../model/pin/status.ts'
import { isOfOperations, matchesFilter, trackerStatusBits } from '../../model/pin/status.ts'
import type { PinsetReader } from '../../pinset/reader/pinset.ts'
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
  readonly connector: Pick<PeerConnector, 'pins' | 'pinnedKeys'>
  readonly operations: Operations
  readonly keeper: Pick<Keeper, 'has' | 'isCountedOn'>
  readonly log: Logger
}

const ipfsBits = trackerStatusBits.pinned | trackerStatusBits.unexpectedly_unpinned
const lostBits = trackerStatusBits.pin_error | trackerStatusBits.unexpectedly_unpinned

/**
 * Maps a pin's key to the result of an operation that ended while the pin statuses were being listed. The result
 * overrides the snapshot of the IPFS pins, which is older.
 */
type Recent = Map<string, 'pinned' | 'unpinned'>

export class StatusListing {
  readonly #components: ListingComponents
  readonly #self: string
  /**
   * One map of recent pin and unpin results for each status listing in progress. Each listing has its own map, so that
   * a paused reader cannot affect later listings.
   */
  readonly #running = new Set<Recent>()

  constructor (components: ListingComponents) {
    this.#components = components
    this.#self = components.peerId.toString()
  }

  /** Records a completed pin or unpin, so that status listings that are in progress report it. */
  ended (pin: Pick<Pin, 'cid'>, result: 'pinned' | 'unpinned'): void {
    for (const recent of this.#running) recent.set(cidKey(pin.cid), result)
  }

  /**
   * Yields chunks of the pins that match the filter, in key order. Each status is computed only when the caller reaches
   * that pin, so that even a slow caller sees current statuses.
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

  /**
   * Yields the CID strings of pins that failed or are missing from IPFS. A failed pin is included only if it failed
   * earlier than `before` (Unix ms).
   */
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

  /**
   * Derives the status of a pin that has no tracker operation. `held` is the set of IPFS pins. Returns undefined if
   * that set is needed but was not given.
   */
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

  /** Returns the pins in IPFS, unless the status filter can be answered without them. */
  async #held (filter: StatusFilter, options: AbortOptions): Promise<IpfsPins | undefined> {
    if (filter === 0 || (filter & ipfsBits) !== 0) return await listIpfs(this.#components.connector, options)
    if (this.#components.keeper.isCountedOn || (filter & trackerStatusBits.remote) === 0) return undefined
    try {
      return await listIpfs(this.#components.connector, options)
    } catch (error) {
      options.signal?.throwIfAborted()
      this.#components.log.debug('failed to list IPFS pins: %s', errorText(error))
      return new IpfsPins()
    }
  }
}
