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

export interface GoPeer {
  readonly name: string
  /** The number of operations that had begun when the peer was last killed. */
  readonly beforeKill: number
}

/**
 * Returns the pattern that can explain a difference, if there is one. The ledger does not show when the Go peer merged
 * another peer's change, so this rules out only the differences that neither pattern can cause.
 */
export function explainDivergence (
  { cid, pinswarm, go }: Difference,
  operations: readonly Operation[],
  { name: goPeer, beforeKill }: GoPeer
): 'interrupted sync' | 'concurrent merges' | undefined {
  const changes = operations.filter((operation) => operation.cid === cid && operation.state !== 'refused')
  const [expected, shown] = [pinswarm, go].map((name) =>
    changes.find(({ value }) => name !== undefined && value === name)
  )
  if (expected === shown || (go !== undefined && shown === undefined)) return undefined
  const unpins = changes.filter(({ value }) => value === undefined)
  // The unpins that can have removed the value that the Go peer still shows.
  const removals = unpins.filter((unpin) => shown !== undefined && !isOver(unpin, shown.begun))

  // The missing pin or unpin began before the last kill, so its sync may have been interrupted.
  if ([expected ?? [], removals].flat().some(({ id }) => id < beforeKill)) return 'interrupted sync'
  // A peer merges its own change before it acknowledges it, so that merge cannot overlap with a later one.
  const isMergedBefore = (one: Operation, other: Operation): boolean => one.peer === goPeer && isOver(one, other.begun)
  const mayOverlap = (pin: Operation | undefined, unpin: Operation): boolean =>
    pin !== undefined && !isMergedBefore(pin, unpin) && !isMergedBefore(unpin, pin)
  // An unpin overwrote the winning pin, or a removed pin overwrote the result of its unpin.
  const isRace = unpins.some((unpin) => mayOverlap(expected, unpin))
    || removals.some((unpin) => mayOverlap(shown, unpin))
  return isRace ? 'concurrent merges' : undefined
}
