/** What keeps the cluster in shape by itself: recovery and expiry, never both at once. */
import { within } from '../../async/signals.ts'
import type { AbortOptions } from '../../component.ts'
import { errorText } from '../../component.ts'
import type { PeerContext } from '../components.ts'
import { clockLead, ClockTeller } from '../members/clock-skew.ts'
import { closestFor } from '../pins/closest-peer.ts'
import type { PinPipeline } from '../pins/pin-pipeline.ts'

type Components = Pick<PeerContext, 'self' | 'options' | 'consensus' | 'monitor' | 'tracker' | 'clock' | 'log'> & {
  readonly pipeline: PinPipeline
}

export interface UpkeepOptions {
  /** Pins that a recovery queues before it waits for them. @default 50_000 */
  readonly recoveredAtOnce?: number | undefined
}

/** Ms between two looks at what waits. */
const lookInterval = 5000
/**
 * Ms for one expired pin, before the next has its turn. The list of its shards may not be found. If it is found later,
 * the shards are removed then.
 */
const unpinTimeout = 15_000

export class Upkeep {
  readonly #components: Components
  readonly #recoveredAtOnce: number
  readonly #clocks: ClockTeller
  #turn: Promise<unknown> = Promise.resolve()
  /** Recoveries follow one another; the one that has not begun. */
  #recovery: Promise<void> = Promise.resolve()
  #nextRecovery: Promise<void> | undefined

  constructor (components: Components, { recoveredAtOnce = 50_000 }: UpkeepOptions = {}) {
    this.#components = components
    this.#clocks = new ClockTeller(components)
    this.#recoveredAtOnce = recoveredAtOnce
  }

  /**
   * Queues everything again that is in error or lost here. Of very many pins it takes some, and the others when those
   * are done. A call before it has begun joins it.
   */
  async recover (options: AbortOptions = {}): Promise<void> {
    if (this.#nextRecovery === undefined) {
      const next = this.#recovery.then(async () => {
        await this.#recoverAll(options)
      })
      this.#nextRecovery = next
      this.#recovery = next.catch(() => {
        if (this.#nextRecovery === next) this.#nextRecovery = undefined
      })
    }
    await this.#nextRecovery
  }

  async #recoverAll (options: AbortOptions): Promise<void> {
    const { clock, tracker } = this.#components
    let begun = Infinity
    for (let isLeft = true; isLeft;) {
      isLeft = await this.#exclusive(options, async () => {
        this.#nextRecovery = undefined
        const before = begun
        begun = Math.min(begun, clock.now())
        return await this.#recoverSome(before, options)
      })
      while (isLeft && tracker.pinQueueSize() > this.#recoveredAtOnce / 50) await clock.sleep(lookInterval, options)
    }
  }

  /** True when there may be more. What failed later waits for the next recovery. */
  async #recoverSome (failedBefore: number, options: AbortOptions): Promise<boolean> {
    const { tracker, consensus: { log: { pinset } } } = this.#components
    if (pinset.count() === 0) return false
    let recovered = 0
    for await (const _info of tracker.recoverAll({ ...options, failedBefore })) {
      if (++recovered >= this.#recoveredAtOnce) return true
    }
    return false
  }

  /**
   * Unpins what has expired, where this peer is the closest. If this clock is ahead of the others, it waits until the
   * pin has expired for them.
   */
  async syncState (options: AbortOptions = {}): Promise<void> {
    const { options: { followerMode }, consensus, clock, pipeline, log } = this.#components
    this.#clocks.tell()
    const ahead = clockLead(this.#components)
    if (followerMode || ahead === undefined) return
    await this.#exclusive(options, async () => {
      const isMine = await closestFor(this.#components)
      const { pinset } = consensus.log
      for await (const { cid } of pinset.expired(clock.now() - ahead, options)) {
        options.signal?.throwIfAborted()
        if (!isMine(cid)) continue
        try {
          // It may have been renewed while others were unpinned.
          const pin = await pinset.get(cid, options)
          if (pin?.expireAt === undefined || pin.expireAt > clock.now() - ahead) continue
          await within(
            clock,
            unpinTimeout,
            options,
            async (limited) => await pipeline.unpin(cid, { ...limited, unlessChanged: pin })
          )
          log.info('unpinned: the pin expired', cid.toString())
        } catch (error) {
          options.signal?.throwIfAborted()
          log.error(`expired pin ${cid.toString()} could not be unpinned:`, errorText(error))
        }
      }
    })
  }

  async #exclusive<T> ({ signal }: AbortOptions, work: () => Promise<T>): Promise<T> {
    const turn = this.#turn.then(async () => {
      signal?.throwIfAborted()
      return await work()
    })
    this.#turn = turn.catch(() => {})
    return await turn
  }
}
