/** The result of running one seed, in simulation or with real processes. */
export interface Outcome {
  /** The detected failures. Empty if the seed passed. */
  readonly failures: readonly string[]
  /** The actions taken, in order. */
  readonly trace: readonly string[]
  readonly operations: number
  readonly acknowledged: number
  readonly pins: number
  /** Time in ms from the end of all faults until all peers converged. */
  readonly agreedAfter: number
  /** A description of the cluster that the seed generated. */
  readonly text: string
}
