/** The rules that alerts and the dashboard share for describing a machine. */

/** Returns the peer name, or the end of the peer ID if there is no name. */
export const machineName = (id: { readonly toString: () => string }, name = ''): string =>
  name.slice(0, 80) || `Peer …${id.toString().slice(-8)}`

/** Returns true if a typical file no longer fits: at most 100 MB are free, or 5% of a small capacity. */
export const lacksSpace = (free: number, capacity = Infinity): boolean => free <= Math.min(100e6, capacity / 20)

/** Returns true if a low-space warning is due: at most 15% of the capacity is free. */
export const isLowOnSpace = (free: number, capacity: number): boolean => free <= capacity * 0.15

/**
 * Returns true if there is enough free space to end a low-space warning. The threshold is higher than in
 * `isLowOnSpace`, so that a store near the threshold does not raise the warning repeatedly.
 */
export const hasAmpleSpace = (free: number, capacity: number): boolean => free > capacity * 0.2

/**
 * Returns the remedy for a machine that lacks space. `hasBin` is true if its store has a bin for removed files. Any
 * other store frees their space only on request.
 */
export function spaceAdvice ({ isHere, hasBin }: { readonly isHere: boolean, readonly hasBin: boolean }): string {
  const advice = `Raise its storage limit${isHere ? '' : ' on that machine'}, free disk space, or remove files.`
  return hasBin ? advice : `${advice} Removed files take up space until you run “pinswarm ipfs gc --local” on it.`
}
