/**
 * Recognizes the two ways in which a Go peer can diverge for good. See "Behavior of Go peers" in
 * docs/contributors/protocol.md. Any other difference from the pinswarm peers is a failure.
 */
import { isOver, type Operation } from './ledger.ts'

/** The values of one CID. Undefined means that the CID is not pinned. */
export interface Difference {
  readonly cid: string
  readonly pinswarm: string | undefined
  readonly go: string | undefined
}

/**
 * Returns the pattern that explains a difference, if there is one. `beforeKill` is the number of operations that had
 * begun when the Go peer was last killed.
 */
export function explainDivergence (
  { cid, pinswarm, go }: Difference,
  operations: readonly Operation[],
  beforeKill: number
): 'interrupted sync' | 'concurrent merges' | undefined {
  const changes = operations.filter((operation) => operation.cid === cid && operation.state !== 'refused')
  const [expected, shown] = [pinswarm, go].map((name) =>
    changes.find(({ value }) => name !== undefined && value === name)
  )
  if (expected === shown || (go !== undefined && shown === undefined)) return undefined
  const unpins = changes.filter(({ value }) => value === undefined)
  // The unpins that can have removed the value that the Go peer still shows.
  const removals = unpins.filter((unpin) => shown !== undefined && !isOver(unpin, shown.begun))

  // The Go peer lacks the winning pin or one of these unpins, which existed when it was killed.
  if ([expected ?? [], removals].flat().some(({ id }) => id < beforeKill)) return 'interrupted sync'
  // A tombstone overwrote the winning value, or the value of a removed pin overwrote its tombstone's result.
  if ((expected === undefined ? removals : unpins).length > 0) return 'concurrent merges'
  return undefined
}
