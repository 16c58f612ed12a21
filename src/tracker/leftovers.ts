/**
 * Finds out which remote pins the local IPFS holds. A new peer can receive a million pins allocated to others, and one
 * listing shows that it need not unpin them.
 */
import type { CID } from 'multiformats/cid'
import type { AbortOptions, Clock, Logger } from '../component.ts'
import { errorText, timeSince } from '../component.ts'
import type { IpfsConnector } from '../ipfs/ipfs.ts'
import { cidKey } from '../pin/keys.ts'
import { IpfsPins, listIpfs } from './ipfs-pins.ts'
import type { Operation } from './operation.ts'

export interface LeftoversComponents {
  readonly connector: Pick<IpfsConnector, 'pins' | 'pinnedKeys'>
  readonly clock: Clock
  readonly log: Logger
}

/** Number of queued operations at which listing the IPFS pins pays off. */
const many = 1000
/** Fraction of the time that listings may take, and delay in ms after a failed listing. */
const share = 0.1
const failureDelay = 60_000

export class Leftovers {
  readonly #components: LeftoversComponents
  /** The listed IPFS pins, plus the CIDs queued since. The tracker never pins a CID while its removal is queued. */
  #held: IpfsPins | undefined
  #added = 0
  /** When the last listing ended, and the delay in ms until the next one. */
  #listedAt = -Infinity
  #delay = 0

  constructor (components: LeftoversComponents) {
    this.#components = components
  }

  /** Records a newly queued operation. Its CID counts as held, because it may have been pinned after the listing. */
  add (cid: CID): void {
    this.#added++
    this.#held?.add(cidKey(cid), 'recursive')
  }

  /**
   * Returns true if the operation certainly has nothing to unpin. `waiting` is the number of operations queued behind
   * it.
   */
  async hasNothing ({ cid, after }: Operation, waiting: number, options: AbortOptions): Promise<boolean> {
    if (waiting >= many && this.#added >= many) await this.#list(options)
    const held = this.#held
    if (waiting === 0) this.#held = undefined
    const key = cidKey(cid)
    // A cancelled earlier operation may have pinned the CID after the listing.
    return after === undefined && held !== undefined && !held.includes(key)
  }

  async #list (options: AbortOptions): Promise<void> {
    const { connector, clock, log } = this.#components
    if (timeSince(clock, this.#listedAt) < this.#delay) return
    const begun = clock.now()
    const held = new IpfsPins()
    this.#held = held
    this.#added = 0
    try {
      await listIpfs(connector, options, held)
      this.#delay = timeSince(clock, begun) / share
    } catch (error) {
      options.signal?.throwIfAborted()
      this.#held = undefined
      this.#delay = failureDelay
      log.debug('what the IPFS holds is not known: %s', errorText(error))
    }
    this.#listedAt = clock.now()
  }
}
