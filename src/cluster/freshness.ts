/** Knows whether the local pinset is current. The peer creates it first, and passes it to every component that asks. */
import type { Lag, LogProgress } from '../model/log-progress.ts'
import { isSynchronized } from '../model/log-progress.ts'
import type { Consensus } from '../pinset/consensus/consensus.ts'

/** @internal */
export class Freshness {
  readonly #consensus: Pick<Consensus, 'progress'>
  /** The changes that another server has applied and this peer lacks, as reported by `LagWatch`. */
  lag: Lag | undefined
  /** True while the pinset database has lost changes that no other server has supplied, as reported by `PinsetLoss`. */
  hasLostChanges = false

  constructor (consensus: Pick<Consensus, 'progress'>) {
    this.#consensus = consensus
  }

  /** True if every change that is known to exist has been applied. */
  get isSynchronized (): boolean {
    return isSynchronized(this.progress())
  }

  /** Returns the sync progress. `known` includes the changes that only other servers have applied so far. */
  progress (): LogProgress {
    const progress = this.#consensus.progress()
    return { ...progress, known: Math.max(progress.known, progress.synced + (this.lag?.missing ?? 0)) }
  }
}
