/** Tracker statuses, which describe the state of one pin on one peer. RPC messages encode them as these bit values. */
export const trackerStatusBits = {
  undefined: 0,
  cluster_error: 2,
  pin_error: 4,
  unpin_error: 8,
  pinned: 16,
  pinning: 32,
  unpinning: 64,
  unpinned: 128,
  remote: 256,
  pin_queued: 512,
  unpin_queued: 1024,
  sharded: 2048,
  unexpectedly_unpinned: 4096
} as const
export type TrackerStatus = keyof typeof trackerStatusBits

/** A bit mask of statuses; 0 matches everything. */
export type StatusFilter = number
const composites = { error: 14, queued: 1536 } as const

const names = Object.keys(trackerStatusBits) as TrackerStatus[]
const byBits = new Map<number, TrackerStatus>(names.map((name) => [trackerStatusBits[name], name]))

/** Returns the status with this bit value, or the status `undefined` if it is unknown. */
export const statusFromBits = (bits: number): TrackerStatus => byBits.get(bits) ?? 'undefined'

export const matchesFilter = (status: TrackerStatus, filter: StatusFilter): boolean =>
  filter === 0 || trackerStatusBits[status] === 0 || (trackerStatusBits[status] & filter) !== 0

/** The statuses of pins that have no pending or failed operation. */
const settledBits = trackerStatusBits.pinned | trackerStatusBits.unexpectedly_unpinned | trackerStatusBits.sharded
  | trackerStatusBits.remote
/**
 * Checks whether a filter matches only pins with a pending or failed operation. If so, the pin tracker can answer
 * without scanning the pinset.
 */
export const isOfOperations = (filter: StatusFilter): boolean => filter !== 0 && (filter & settledBits) === 0

/**
 * Parses a comma-separated list of status names, which may include the groups `error` and `queued`. Spaces and unknown
 * names are ignored. Returns 0 if no name is known.
 */
export function parseStatusFilter (text: string): StatusFilter {
  let filter = 0
  for (const name of text.replaceAll(' ', '').split(',')) {
    if (Object.hasOwn(trackerStatusBits, name)) filter |= trackerStatusBits[name as TrackerStatus]
    else if (Object.hasOwn(composites, name)) filter |= composites[name as keyof typeof composites]
  }
  return filter
}

/** Formats a filter as the comma-separated list that `parseStatusFilter` accepts. */
export const formatStatusFilter = (filter: StatusFilter): string =>
  names.filter((name) => (trackerStatusBits[name] & filter) !== 0).join(',')
