/** Periodic maintenance: recovers failed pins and removes expired pins. These two tasks never run concurrently. */
import { within } from '../../base/async/signals.ts'
import type { AbortOptions } from '../../base/component.ts'
import { errorText } from '../../base/component.ts'
import { conflictOf } from '../../pinset/consensus/conflicts.ts'
import type { PeerContext } from '../components.ts'
import type { Acceptance } from '../members/acceptance.ts'
import { ClockSkewReporter } from '../members/clock-skew.ts'
import type { Members } from '../members/members.ts'
import { closestFor } from '../pins/closest-peer.ts'
import type { PinPipeline } from '../pins/pin-pipeline.ts'

type Components =
  & Pick<
    PeerContext,
    'self' | 'options' | 'consensus' | 'scale' | 'freshness' | 'monitor' | 'tracker' | 'clock' | 'log'
  >
  & {
    readonly pipeline: PinPipeline,
    readonly members: Pick<Members, 'isClockReliable'>,
    readonly acceptance: Pick<Acceptance, 'check'>
  }

export interface MaintenanceOptions {
  /**
   * Maximum number of failed pins to re-queue at once. The next batch waits until the pin queue has drained.
   * @default 50_000
   */
  readonly recoveredAtOnce?: number | undefined
}

/** Interval in ms between checks of the pin queue length. */
const pollInterval = 5000
/**
 * Timeout in ms for unpinning one expired pin. Unpinning sharded content could otherwise hang, because it reads the
 * block that lists the shards, and that block may be unavailable. In that case, the shards are unpinned later, once the
 * block is available.
 */
const unpinTimeout = 15_000

export class Maintenance {
  readonly #components: Components
  readonly #recoveredAtOnce: number
  readonly #clocks: ClockSkewReporter
  #lastTask: Promise<unknown> = Promise.resolve()
  /**
   * `#recovery` is the most recently scheduled recovery, and `#nextRecovery` is set while a recovery waits to start.
   * Recoveries run one at a time.
   */
  #recovery: Promise<void> = Promise.resolve()
  #nextRecovery: Promise<void> | undefined

  constructor (components: Components, { recoveredAtOnce = 50_000 }: MaintenanceOptions = {}) {
    this.#components = components
    this.#clocks = new ClockSkewReporter(components)
    this.#recoveredAtOnce = recoveredAtOnce
  }

  /**
   * Retries all local pins that have failed or are missing from IPFS. If there are many, they are queued in batches. If
   * a recovery is already waiting to start, this call waits for it instead of scheduling another.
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
    let startedAt = Infinity
    for (let hasMore = true; hasMore;) {
      hasMore = await this.#exclusive(options, async () => {
        this.#nextRecovery = undefined
        const before = startedAt
        startedAt = Math.min(startedAt, clock.now())
        return await this.#recoverSome(before, options)
      })
      while (hasMore && tracker.pinQueueSize() > this.#recoveredAtOnce / 50) await clock.sleep(pollInterval, options)
    }
  }

  /**
   * Retries one batch of failed pins, and returns true if more may remain. Only pins that failed before the time
   * `failedBefore` are retried.
   */
  async #recoverSome (failedBefore: number, options: AbortOptions): Promise<boolean> {
    const { tracker, consensus: { log: { pinset } } } = this.#components
    if (pinset.count() === 0) return false
    let recovered = 0
    for await (const _info of tracker.recoverAll({ ...options, failedBefore })) {
      if (++recovered >= this.#recoveredAtOnce) return true
    }
    return false
  }

  /** Unpins the expired pins that this peer is responsible for (see `closestFor`), if its clock can be relied on. */
  async syncState (options: AbortOptions = {}): Promise<void> {
    const { options: { followerMode }, consensus, freshness, clock, pipeline, members, acceptance, log } =
      this.#components
    this.#clocks.report()
    // Read the time once, when the clock is checked, and use it for the whole run. If the clock jumps forward later, no
    // pin expires early.
    const now = clock.now()
    if (followerMode || !members.isClockReliable() || await acceptance.check() === 'refused') return
    await this.#exclusive(options, async () => {
      const isResponsible = await closestFor(this.#components)
      const { pinset, reconciliation } = consensus.log
      for await (const { cid } of pinset.expired(now, options)) {
        options.signal?.throwIfAborted()
        if (!isResponsible(cid)) continue
        try {
          // Read the pin again, because its expiry may have been extended while earlier pins were being unpinned.
          const pin = await pinset.get(cid, options)
          // Stop if this peer lacks or has lost changes, because one of them may have extended the expiry.
          if (!freshness.permits('release')) return
          if (pin?.expireAt === undefined || pin.expireAt > Math.min(now, clock.now())) continue
          // Shards and cluster DAGs are removed together with the last root that lists them.
          if (pin.type === 'shard-pin' || pin.type === 'clusterdag-pin') continue
          // Skip the pin if a concurrent write by the reconciler has overwritten an edit, because that edit may have
          // extended the expiry. The pin is skipped until the edit has been restored.
          if (conflictOf(await reconciliation?.elements(cid.toString(), options) ?? [])?.kind === 'overwritten') {
            continue
          }
          await within(
            clock,
            unpinTimeout,
            options,
            async (limited) => await pipeline.unpin(cid, { ...limited, unlessChanged: pin })
          )
          log.info('unpinned expired pin', cid.toString())
        } catch (error) {
          options.signal?.throwIfAborted()
          log.error(`failed to unpin expired pin ${cid.toString()}:`, errorText(error))
        }
      }
    })
  }

  async #exclusive<T> ({ signal }: AbortOptions, work: () => Promise<T>): Promise<T> {
    const task = this.#lastTask.then(async () => {
      signal?.throwIfAborted()
      return await work()
    })
    // Store a promise that never rejects, so that the next task runs even if this one fails. The caller still gets the
    // error from `task`.
    this.#lastTask = task.catch(() => {})
    return await task
  }
}
