/** The rules that alerts and the dashboard share for describing a machine. */

/** The facts about a machine that these rules read. */
export interface MachineState {
  readonly name: string
  /** An `unresponsive` server sends pings, but it or its IPFS node does not respond to requests. */
  readonly state: 'online' | 'awaited' | 'unresponsive' | 'offline'
  /** Unix time in ms. It is kept up to date only while the machine is offline. */
  readonly lastSeen?: number | undefined
  /** In bytes. `use` is known only if the server reports its storage. */
  readonly space?: {
    readonly free: number,
    readonly use?: { readonly capacity: number, readonly bin?: number | undefined } | undefined
  } | undefined
}

/** Returns true if a typical file no longer fits: at most 100 MB are free, or 5% of a small capacity. */
export const lacksSpace = (free: number, capacity = Infinity): boolean => free <= Math.min(100e6, capacity / 20)

/** Returns true if new files will fail on a server. */
export const isFull = ({ state, space }: MachineState): boolean =>
  state !== 'offline' && space !== undefined && lacksSpace(space.free, space.use?.capacity)

/** Returns true if a low-space warning is due: at most 15% of the capacity is free. */
export const isLow = ({ space }: MachineState): boolean =>
  space?.use !== undefined && space.free <= space.use.capacity * 0.15

/**
 * Returns true if there is enough free space to end a low-space warning. The threshold is higher than in `isLow`,
 * so that a store near the threshold does not raise the warning repeatedly.
 */
export const hasAmpleSpace = ({ space }: MachineState): boolean =>
  space?.use !== undefined && space.free > space.use.capacity * 0.2

/** Formats a time of today as `18:49`, and an earlier one with its date. */
export function moment (time: number): string {
  const date = new Date(time)
  const isToday = date.toDateString() === new Date().toDateString()
  return date.toLocaleString(undefined, { timeStyle: 'short', dateStyle: isToday ? undefined : 'medium' })
}

/** Formats a Unix time in ms. */
export type TimeFormat = (time: number) => string

export function offlineText (
  { name, lastSeen, isMember = true }: Pick<MachineState, 'name' | 'lastSeen'> & { readonly isMember?: boolean },
  formatTime: TimeFormat = moment
): string {
  if (!isMember) return `${name} is no longer in the cluster`
  return lastSeen === undefined ? `${name} is offline` : `${name} has been offline since ${formatTime(lastSeen)}`
}
