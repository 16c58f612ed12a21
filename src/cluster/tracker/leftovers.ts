/**
 * Finds leftover pins, which are allocated to other peers but are still pinned in the local IPFS node. A new peer can
 * receive a million pins that are allocated elsewhere. Listing the IPFS pins once is cheaper than sending an unpin
 * request for each.
 */
import type { CID } from 'multiformats/cid'
import type { AbortOptions, Clock, Logger } from '../../base/component.ts'
import { errorText, timeSince } from '../../base/component.ts'
import type { PeerConnector } from '../../content/ipfs/peer-connector.ts'
import { cidKey } from '../../model/pin/keys.ts'
import { IpfsPins, listIpfs } from './ipfs-pins.ts'
import type { Operation } from './operation.ts'

export interface LeftoversComponents {
  readonly connector: Pick<PeerConnector, 'pins' | 'pinnedKeys'>
  readonly clock: Clock
  readonly log: Logger
}

/** Minimum queue length at which it is cheaper to list all IPFS pins once than to send one request per operation. */
const minQueued = 1000
/**
 * `maxListingFraction` is the maximum fraction of time spent listing IPFS pins. `failureDelay` is the delay in ms after
 * a failed listing.
 */
const maxListingFraction = 0.1
const failureDelay = 60_000

export class Leftovers {
  readonly #components: LeftoversComponents
  /**
   * The CIDs that may be pinned in IPFS: those in the last pin listing, plus those queued for removal since then. Any
   * other queued CID is certainly not pinned, because the tracker never pins a CID while its removal is queued.
   */
  #held: IpfsPins | undefined
  #added = 0
  /**
   * `#listedAt` is the time at which the last listing ended. `#delay` is the minimum delay in ms before the next
   * listing.
   */
  #listedAt = -Infinity
  #delay = 0

  constructor (components: LeftoversComponents) {
    this.#components = components
  }

  /**
   * Records a newly queued operation. Its CID is assumed to be pinned in IPFS, because it may have been pinned after
   * the listing.
   */
  add (cid: CID): void {
    this.#added++
    this.#held?.add(cidKey(cid), 'recursive')
  }

  /**
   * Returns true if the operation's CID is certainly not pinned in IPFS, so that no unpin request is needed. `waiting`
   * is the number of operations queued behind this one.
   */
  async hasNothing ({ cid, after }: Operation, waiting: number, options: AbortOptions): Promise<boolean> {
    if (waiting >= minQueued && this.#added >= minQueued) await this.#list(options)
    const held = this.#held
    if (waiting === 0) this.#held = undefined
    const key = cidKey(cid)
    // If the CID had an earlier, cancelled operation, assume that it may be pinned. That operation may have pinned it
    // after the IPFS pins were listed.
    return after === undefined && held !== undefined && !held.includes(key)
  }

  async #list (options: AbortOptions): Promise<void> {
    const { connector, clock, log } = this.#components
    if (timeSince(clock, this.#listedAt) < this.#delay) return
    const startedAt = clock.now()
    const held = new IpfsPins()
    this.#held = held
    this.#added = 0
    try {
      await listIpfs(connector, options, held)
      this.#delay = timeSince(clock, startedAt) / maxListingFraction
    } catch (error) {
      options.signal?.throwIfAborted()
      this.#held = undefined
      this.#delay = failureDelay
      log.debug('failed to list IPFS pins: %s', errorText(error))
    }
    this.#listedAt = clock.now()
  }
}
