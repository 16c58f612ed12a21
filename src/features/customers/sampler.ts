/** Samples the usage of the customers once per day in UTC, at the first moment at which the result can be trusted. */
import { TaskGroup } from '../../base/async/task-group.ts'
import { type AbortOptions, monotonicTime, type Startable } from '../../base/component.ts'
import type { PeerContext } from '../../cluster/components.ts'
import { wrongClocks } from '../../cluster/members/clock-skew.ts'
import type { Downloads } from './downloads.ts'
import { dateOf, type Samples } from './samples.ts'
import { usageByOwner } from './usage.ts'

const [minute, hour] = [60_000, 3_600_000]
const checkInterval = 5 * minute
/** How long the clock must have run without a jump. A wrong time after a boot or a sleep is corrected sooner. */
const settleTime = 4 * minute
/** The same, if the date is earlier than that of the last sample, so that one of the two must be wrong. */
const settleTimeIfEarlier = 3 * hour
/** The change in the difference between the wall clock and the monotonic clock that counts as a jump. */
const jumpTolerance = minute
/** The largest accepted difference from the clocks of the other trusted peers. */
const maxSkew = hour

export type SamplerComponents = Pick<PeerContext, 'self' | 'clock' | 'log' | 'consensus' | 'monitor' | 'freshness'> & {
  readonly samples: Samples,
  readonly downloads: Downloads
}

export class UsageSampler implements Startable {
  readonly #components: SamplerComponents
  readonly #tasks: TaskGroup
  #offset = NaN
  /** The monotonic time of the start, or of the check that found the last jump. */
  #steadySince = 0
  /** The date that is known to have a sample. */
  #sampled = ''
  /** The date on which sampling is blocked, and the number of checks that found it so. */
  #blocked = { date: '', checks: 0 }

  constructor (components: SamplerComponents) {
    this.#components = components
    this.#tasks = new TaskGroup(components, 'warn')
  }

  async start (): Promise<void> {
    this.#steadyFor()
    // A timer for midnight would fire late after a sleep, so the date is polled.
    this.#tasks.repeat('recording the usage of customers', checkInterval, async (abort) => await this.#check(abort))
  }

  async stop (): Promise<void> {
    await this.#tasks.stop()
    await this.#components.downloads.save()
  }

  async #check (abort: AbortOptions): Promise<void> {
    const { clock, log, samples, downloads } = this.#components
    await downloads.save()
    const date = dateOf(clock.now())
    if (this.#steadyFor() < settleTime || date === this.#sampled) return
    const obstacle = await samples.get(date, abort) === undefined ? await this.#sample(date, abort) : undefined
    if (obstacle === undefined) {
      this.#sampled = date
      return
    }
    if (this.#blocked.date !== date) this.#blocked = { date, checks: 0 }
    if (++this.#blocked.checks === hour / checkInterval) {
      log.warn(`the usage of customers on ${date} is not recorded yet, because ${obstacle}`)
    }
  }

  /** Records the usage, or returns the reason why it cannot. */
  async #sample (date: string, abort: AbortOptions): Promise<string | undefined> {
    const { consensus, samples, downloads } = this.#components
    const before = await this.#obstacle(date, abort)
    if (before !== undefined) return before
    const usage = await usageByOwner(consensus.log.pinset, abort)
    // The server may have slept, or learned of missing changes, while it read the names.
    const after = await this.#obstacle(date, abort)
    if (after !== undefined) return after
    const bytes = new Map(Array.from(usage, ([owner, each]) => [owner, BigInt(each.bytes)]))
    await downloads.take(async (sent, reset) => await samples.put(date, { bytes, sent }, reset, abort))
    return undefined
  }

  async #obstacle (date: string, { signal }: AbortOptions): Promise<string | undefined> {
    const { self, clock, freshness, monitor, samples } = this.#components
    const last = await samples.last({ signal })
    const objection = await freshness.objection('bill', { signal })
    if (objection !== undefined) return objection
    if (monitor.clocks() === undefined) return 'the clocks of the other machines are not known'
    if (wrongClocks(this.#components).some(({ peer, ahead }) => peer.equals(self) && Math.abs(ahead) > maxSkew)) {
      return 'the clock differs from those of the other machines. Correct the system clock'
    }
    const steadyFor = this.#steadyFor()
    if (steadyFor < settleTime || dateOf(clock.now()) !== date) return 'the time has just changed'
    return date < last.date && steadyFor < settleTimeIfEarlier
      ? `the last sample has the later date ${last.date}. Check the system clock`
      : undefined
  }

  /** Returns how many ms the clock has run without a jump. A sleep counts as a jump. */
  #steadyFor (): number {
    const { clock } = this.#components
    const now = monotonicTime(clock)
    const offset = clock.now() - now
    if (!(Math.abs(offset - this.#offset) <= jumpTolerance)) this.#steadySince = now
    this.#offset = offset
    return now - this.#steadySince
  }
}
