/**
 * Manages former pins: the pins of a cluster that this peer has left. They are stored apart from the new cluster's
 * pinset, so that the new cluster cannot unpin or move what may be the only copy of their content. The content stays
 * pinned in the local IPFS node until the user runs `join --keep-pins` or `join --drop-pins`.
 */
import { backoffTime } from '../base/async/backoff.ts'
import { forEachConcurrently } from '../base/async/concurrently.ts'
import { replacing } from '../base/collections/override-methods.ts'
import type { Clock, Logger, Startable } from '../base/component.ts'
import { errorText, timeSince } from '../base/component.ts'
import type { Store } from '../base/store/store.ts'
import type { IpfsConnector } from '../model/blocks/connector.ts'
import type { Pin } from '../model/pin/pin.ts'
import { isAllocatedTo, isEverywhere } from '../model/pin/pin.ts'
import { isShared, unshared } from '../model/pin/sharing.ts'
import {
  deleteFormerPin,
  type FormerChoice,
  formerChoice,
  formerPins,
  hasFormerPins,
  isFormerPin
} from './former-pin-records.ts'
import type { Peer } from './peer.ts'

/** The number of pins processed at a time. */
const concurrency = 32
/** Interval in ms between checks for whether the new cluster's pinset has synced. */
const pollInterval = 1000
/**
 * How long to wait for CRDT heads after the first contact with another peer, in ms. Peers announce their heads once a
 * minute. If no heads arrive within this time, the cluster's pinset must be empty.
 */
const headsTimeout = 70_000
/** Initial and maximum delay of the exponential retry backoff, in ms. */
const firstRetry = 30_000
const longestRetry = 3_600_000

export interface FormerPinsComponents {
  readonly store: Store
  readonly connector: IpfsConnector
  readonly clock: Clock
  readonly log: Logger
}

/** Returns the former pins, or undefined if there are none. */
export async function openFormerPins (components: FormerPinsComponents): Promise<FormerPins | undefined> {
  const { store } = components
  return await hasFormerPins(store) ? new FormerPins(components, await formerChoice(store)) : undefined
}

export class FormerPins {
  readonly #components: FormerPinsComponents
  readonly #choice: FormerChoice | undefined
  /** The wrapped IPFS connector, which ignores requests to unpin a former pin. */
  readonly connector: IpfsConnector

  constructor (components: FormerPinsComponents, choice: FormerChoice | undefined) {
    this.#components = components
    this.#choice = choice
    const unpin: IpfsConnector['unpin'] = async (cid, options) => {
      if (!await isFormerPin(components.store, cid, options)) await components.connector.unpin(cid, options)
    }
    this.connector = replacing(components.connector, { unpin })
  }

  /**
   * Returns a background service that carries out the user's choice to keep or drop the former pins. If it fails for a
   * pin, the content stays pinned and the service tries again.
   */
  settling (peer: Peer): Startable {
    const abort = new AbortController()
    let running = Promise.resolve()
    return {
      start: async () => {
        running = this.#settle(peer, abort.signal).catch((error: unknown) => {
          if (!abort.signal.aborted) {
            this.#components.log.error('failed to process the pins of the former cluster:', errorText(error))
          }
        })
        await Promise.resolve()
      },
      stop: async () => {
        abort.abort(new Error('the peer is stopping'))
        await running
      }
    }
  }

  async #settle (peer: Peer, signal: AbortSignal): Promise<void> {
    const { log } = this.#components
    if (this.#choice === undefined) {
      log.info(
        'the content of the former cluster stays pinned on this peer. Run `join --keep-pins` to add its pins to this cluster, or `join --drop-pins` to unpin it'
      )
      return
    }
    await this.#untilSynced(peer, signal)
    for (let failures = 1; !await this.#round(peer, this.#choice, signal); failures++) {
      await this.#components.clock.sleep(backoffTime(failures, firstRetry, longestRetry), { signal })
    }
  }

  /** Keeps or drops every former pin, according to `choice`. Returns true if this succeeded for all pins. */
  async #round (peer: Peer, choice: FormerChoice, signal: AbortSignal): Promise<boolean> {
    const { store, log } = this.#components
    let settled = 0
    let [failed, reason] = [0, '']
    const settle = async (pin: Pin): Promise<void> => {
      try {
        await (choice === 'keep' ? this.#keep(peer, pin, signal) : this.#drop(peer, pin, signal))
        await deleteFormerPin(store, pin.cid)
        settled++
      } catch (error) {
        signal.throwIfAborted()
        failed++
        reason = errorText(error)
      }
    }
    await forEachConcurrently(formerPins(store, { signal }), concurrency, settle)
    log.info(`pins of the former cluster ${choice === 'keep' ? 'added to this cluster' : 'unpinned'}: ${settled}`)
    if (failed > 0) {
      log.warn(`failed to process ${failed} pins of the former cluster, will retry: ${reason}`)
    }
    return failed === 0
  }

  /**
   * Waits until this peer has synced the new cluster's pinset, so that a former pin does not overwrite an existing pin.
   * The wait for CRDT heads ends after `headsTimeout`, because peers with an empty pinset never announce any heads.
   */
  async #untilSynced (peer: Peer, signal: AbortSignal): Promise<void> {
    const { clock } = this.#components
    let connectedAt: number | undefined
    for (;;) {
      const { queue, wanted, dirty } = peer.consensus.progress()
      if (peer.isReady && (await peer.consensus.peerset.peers()).length > 1) connectedAt ??= clock.now()
      const hasHeads = peer.consensus.heardAt() !== -Infinity
        || (connectedAt !== undefined && timeSince(clock, connectedAt) > headsTimeout)
      if (connectedAt !== undefined && hasHeads && queue === 0 && wanted === 0 && !dirty) return
      await clock.sleep(pollInterval, { signal })
    }
  }

  async #keep (peer: Peer, pin: Pin, signal: AbortSignal): Promise<void> {
    const { log } = peer.consensus
    if (await log.pinset.has(pin.cid, { signal })) return
    const { cid, type, name, mode, metadata, origins, expireAt, replicationFactorMin, replicationFactorMax } = pin
    const now = this.#components.clock.now()
    if (expireAt !== undefined && expireAt <= now) return
    // Ask for the pin to be allocated to this peer, because it already has the content and other peers can fetch it
    // from here.
    if (type === 'pin') {
      const kept = await peer.pin(
        cid,
        {
          name,
          mode,
          metadata: unshared(metadata),
          origins,
          expireAt,
          replicationFactorMin,
          replicationFactorMax,
          userAllocations: [peer.peerId]
        },
        { signal }
      )
      // A request with the share mark would count as a new share, and lift a withdrawal.
      if (isShared(pin)) await log.put({ ...kept, metadata }, { signal })
    } else {
      await log.put(
        { ...pin, allocations: type === 'meta-pin' || isEverywhere(pin) ? [] : [peer.peerId], timestamp: now },
        { signal }
      )
    }
  }

  async #drop (peer: Peer, { cid, type }: Pin, signal: AbortSignal): Promise<void> {
    const current = await peer.consensus.log.pinset.get(cid, { signal })
    if (type === 'meta-pin' || (current !== undefined && isAllocatedTo(current, peer.peerId))) return
    await this.#components.connector.unpin(cid, { signal })
  }
}
