/** Holds back the changes that a Raft voter applies while it catches up with the leader. */
import type { AbortOptions } from '../../../base/component.ts'
import type { ReplayState } from '../../../model/log-progress.ts'
import type { Pin } from '../../../model/pin/pin.ts'
import type { ChangeHolder } from '../../records/records.ts'
import type { Raft } from './core/raft.ts'
import type { ApplyHooks } from './state-machine.ts'

type Progress = Pick<Raft<unknown>, 'leader' | 'leaderCommit' | 'role' | 'log'>

/** The number of entries that a running follower can lack without a replay. One request usually carries that many. */
const allowedLag = 64

const committedOf = ({ leaderCommit, log }: Progress): number => Math.max(leaderCommit, log.commit)

export class RaftReplay {
  readonly #holder: ChangeHolder<Pin>
  /** The log index at which the running replay ends. */
  #goal: number | undefined
  #hasCaughtUp = false

  constructor (holder: ChangeHolder<Pin>) {
    this.#holder = holder
  }

  stateOf (raft: Progress | undefined): ReplayState {
    return !this.#holder.isHolding ? 'idle' : raft?.leader === undefined ? 'stalled' : 'running'
  }

  /** Returns the hooks for the next entries after `applied`. */
  hooksAt (raft: Progress, applied: number): ApplyHooks {
    const committed = committedOf(raft)
    const isBehind = !this.#hasCaughtUp || (raft.role !== 'leader' && committed - applied > allowedLag)
    if (isBehind || this.#holder.isHolding || applied < raft.log.base.index) this.#goal ??= committed
    return (changes, batch, index) => {
      const isPast = this.#holder.isHolding || index < (this.#goal ?? 0)
      return this.#holder.record(changes, batch, isPast ? 'replayed' : 'current')
    }
  }

  /** Returns true if `end` must be called. The changes that an earlier process has held wait for a leader. */
  isComplete (raft: Progress, applied: number): boolean {
    if (this.#goal !== undefined) return applied >= this.#goal
    return this.#holder.isHolding && raft.leader !== undefined && committedOf(raft) === applied
  }

  async end (options: AbortOptions): Promise<void> {
    this.#goal = undefined
    this.#hasCaughtUp = true
    if (this.#holder.isHolding) await this.#holder.release(options)
  }
}
