/**
 * Finds which pins of others the IPFS holds. A newcomer hears of a million pins that it need not unpin. One listing
 * tells.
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

/** Operations that wait for which the IPFS is listed. */
const many = 1000
/** Part of the time that listings may take, and ms before another one after one that failed. */
const share = 0.1
const pause = 60_000

export class Leftovers {
  readonly #components: LeftoversComponents
  /** What the IPFS held, and what came since. We pin no CID while an operation to remove it waits. */
  #held: IpfsPins | undefined
  #came = 0
  /** When the last listing ended, and ms until the next. */
  #listedAt = -Infinity
  #pause = 0

  constructor (components: LeftoversComponents) {
    this.#components = components
  }

  /** One more operation waits. Its pin may have been made after the listing. */
  came (cid: CID): void {
    this.#came++
    this.#held?.add(cidKey(cid), 'recursive')
  }

  /** True where the operation certainly has nothing to remove. `waiting`: how many there are behind it. */
  async hasNothing ({ cid, after }: Operation, waiting: number, options: AbortOptions): Promise<boolean> {
    if (waiting >= many && this.#came >= many) await this.#list(options)
    const held = this.#held
    if (waiting === 0) this.#held = undefined
    const key = cidKey(cid)
    // Work that was cancelled may have pinned it after the listing.
    return after === undefined && held !== undefined && !held.includes(key)
  }

  async #list (options: AbortOptions): Promise<void> {
    const { connector, clock, log } = this.#components
    if (timeSince(clock, this.#listedAt) < this.#pause) return
    const begun = clock.now()
    const held = new IpfsPins()
    this.#held = held
    this.#came = 0
    try {
      await listIpfs(connector, options, held)
      this.#pause = timeSince(clock, begun) / share
    } catch (error) {
      options.signal?.throwIfAborted()
      this.#held = undefined
      this.#pause = pause
      log.debug('what the IPFS holds is not known: %s', errorText(error))
    }
    this.#listedAt = clock.now()
  }
}
