/**
 * Decides when a map replays history, and when it has reached the present. A replay begins when a peer learns that it
 * lacks earlier blocks. It ends when it has every block below the heads that it knew then, so later writes never
 * prolong it.
 */
import type { CID } from 'multiformats/cid'
import { startTimer } from '../../../base/async/signals.ts'
import type { Clock } from '../../../base/component.ts'
import type { ReplayState } from '../../../model/log-progress.ts'
import type { DeltaBlock } from '../../crdt/block.ts'
import type { Timing } from '../../records/records.ts'

/** The time in ms without progress after which a replay counts as stalled. */
const stallTime = 10_000

/** Returns the highest priority of the blocks. */
export const topOf = (blocks: readonly Pick<DeltaBlock, 'delta'>[]): number =>
  blocks.reduce((most, { delta }) => Math.max(most, delta.priority), 0)

export interface ReplayComponents {
  readonly clock: Clock
  /** Returns true while a bulk sync runs. It has timeouts of its own. */
  readonly isStreaming: () => boolean
  /** Called when the replay has stalled. */
  readonly onStall: () => void
}

export class Replay {
  /**
   * True if blocks were merged oldest first. Until the replay ends, the map then has a state of the past, in which a
   * value can be removed that was added again later.
   */
  isOldestFirst = false
  readonly #components: ReplayComponents
  /** The IDs of the expected heads that are not merged yet. */
  readonly #heads = new Set<string>()
  /** The IDs of the missing blocks below the goal. */
  readonly #missing = new Set<string>()
  /** The IDs of the missing blocks that no connected peer could supply. */
  readonly #unavailable = new Set<string>()
  /** The IDs of the missing blocks without which an earlier replay has ended. */
  readonly #gaps = new Set<string>()
  /** The highest priority that belongs to the replay. */
  #goal = 0
  #state: ReplayState = 'idle'
  #stopTimer: (() => void) | undefined

  constructor (components: ReplayComponents) {
    this.#components = components
  }

  get state (): ReplayState {
    return this.#state
  }

  /** True if a local write gets a higher priority than every block of the replay. */
  get hasHeads (): boolean {
    return this.#heads.size === 0
  }

  /** True if no block is missing, or if the missing ones are a gap that no peer can fill. */
  get isComplete (): boolean {
    if (this.#heads.size > 0) return false
    if (this.#missing.size === 0) return true
    return this.#state === 'stalled' && !this.isOldestFirst
      && [...this.#missing].every((id) => this.#unavailable.has(id))
  }

  /** Begins or extends a replay up to `heads`, which are not merged, and `height`. No-op if nothing is missing. */
  expect (heads: readonly string[], wanted: Iterable<string>, height: number): void {
    for (const id of heads) this.#heads.add(id)
    for (const id of wanted) if (!this.#gaps.has(id)) this.#missing.add(id)
    this.#goal = Math.max(this.#goal, height)
    if (this.#heads.size + this.#missing.size > 0) this.#run()
  }

  /** Continues the replay of an earlier process. It runs again when a block arrives. */
  resume (wanted: Iterable<string>, height: number): void {
    this.expect([], wanted, height)
    this.#stall()
  }

  /** Must be called before blocks are merged oldest first. `wanted` includes the gaps, which the source can fill. */
  expectOldestFirst (wanted: Iterable<string>, height: number): void {
    if (this.#state === 'idle') {
      this.#gaps.clear()
      this.expect([], wanted, height)
    }
    if (this.#state === 'idle') return
    this.isOldestFirst = true
    this.#run()
  }

  /** Classifies blocks that are about to be merged. `leavesMissing` is true if they link to newly missing blocks. */
  timingOf (blocks: readonly DeltaBlock[], leavesMissing: boolean, isHolding: boolean): Timing {
    if (this.#state === 'idle') return 'current'
    const expected = blocks.filter(({ id }) => this.#heads.has(id) || this.#missing.has(id)).length
    // A replay that fits into one batch has no intermediate state.
    if (!isHolding && !leavesMissing && expected === this.#heads.size + this.#missing.size) return 'current'
    if (this.#heads.size > 0 || expected > 0 || blocks.some(({ delta }) => delta.priority <= this.#goal)) {
      return 'replayed'
    }
    return this.#state === 'running' ? 'concurrent' : 'current'
  }

  /** Records merged blocks, and the blocks that they have shown to be missing. */
  merged (blocks: readonly Pick<DeltaBlock, 'id' | 'delta'>[], missing: ReadonlyMap<string, CID>): void {
    if (this.#state === 'idle') return missing.size === 0 ? undefined : this.expect([], missing.keys(), topOf(blocks))
    let hasProgressed = false
    for (const { id, delta } of blocks) {
      const [wasHead, wasMissing] = [this.#heads.delete(id), this.#missing.delete(id)]
      if (wasHead) this.#goal = Math.max(this.#goal, delta.priority)
      hasProgressed ||= wasHead || wasMissing
    }
    if (hasProgressed || this.#heads.size > 0 || blocks.some(({ delta }) => delta.priority <= this.#goal)) {
      for (const id of missing.keys()) this.#missing.add(id)
    }
    if (hasProgressed) this.#run()
  }

  /** Records that the connected peers lack a block. Returns true if the replay needs it. */
  noteUnavailable (id: string): boolean {
    if (this.#missing.has(id)) this.#unavailable.add(id)
    return this.#missing.has(id)
  }

  /** Stops waiting for blocks whose loss an operator has accepted. */
  giveUp (ids: readonly string[]): void {
    for (const id of ids) {
      this.#gaps.add(id)
      this.#missing.delete(id)
    }
  }

  end (): void {
    for (const id of this.#missing) this.#gaps.add(id)
    for (const ids of [this.#heads, this.#missing, this.#unavailable]) ids.clear()
    this.#stopTimer?.()
    this.#goal = 0
    this.isOldestFirst = false
    this.#state = 'idle'
  }

  #run (): void {
    const { clock, isStreaming } = this.#components
    this.#state = 'running'
    this.#stopTimer?.()
    this.#stopTimer = startTimer(clock, stallTime, () => isStreaming() ? this.#run() : this.#stall())
  }

  #stall (): void {
    this.#stopTimer?.()
    this.#state = 'stalled'
    // A head that no peer delivers is no evidence of a missing change.
    this.#heads.clear()
    this.#components.onStall()
  }
}
