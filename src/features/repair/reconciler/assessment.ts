/** Derives the state of a file from the copies of its holders. Pure. */

/**
 * A file is in exactly one of these states, listed from worst to best:
 * - `unavailable`: it has no reachable copy.
 * - `at_risk`: it has fewer reachable copies than its minimum.
 * - `unknown`: whether it has enough copies depends on holders that could not be checked.
 * - `pending`: it will have enough copies when its holders have fetched it.
 * - `safe`: it has at least its minimum number of reachable copies.
 */
export const fileStates = ['unavailable', 'at_risk', 'unknown', 'pending', 'safe'] as const
export type FileState = typeof fileStates[number]

/**
 * Why the copy of a holder does not count:
 * - `offline`: the holder sends no pings.
 * - `unresponsive`: it sends pings, but it or its IPFS node fails to report statuses.
 * - `full`: it has no space for the content.
 * - `error`: it failed to pin the content, has lost it, or has missed an audit.
 * - `unverified`: it refuses status requests, or this peer has just started and has not received its ping yet.
 * - `fetching`: it has not finished pinning.
 */
export const missingReasons = ['offline', 'unresponsive', 'full', 'error', 'unverified', 'fetching'] as const
export type MissingReason = typeof missingReasons[number]

/**
 * Why a server may lack copies for up to a week without an alert:
 * - `away`: it is portable.
 * - `unreached`: the local server is portable, and out of contact with it.
 */
export type Excuse = 'away' | 'unreached'

/** Files with the same minimum and the same copies share one assessment. */
export interface Assessment {
  /** Equal for equal assessments. */
  readonly key: string
  readonly state: FileState
  readonly copies: number
  readonly minimum: number
  readonly holders: readonly string[]
  readonly missing: Readonly<Record<string, MissingReason>>
  /** The holders of the only reachable copy. A sharded file can have several. */
  readonly soleHolders: readonly string[]
  /**
   * True if there are several reachable copies, but all on one computer. For a sharded file, one such shard is enough.
   */
  readonly isOnOneHost: boolean
  /** True if no holder is steady. For a sharded file, one such shard is enough. */
  readonly lacksSteadyHolder: boolean
  /** Set if the file is not safe, but that is no reason for an alert. It never changes the state. */
  readonly excuse?: Excuse | undefined
}

/**
 * Returns the minimum number of copies for a pin with replication factor -1. The minimum is 2 if at least two servers
 * store every pin with that factor, and 1 otherwise. Offline servers count. Browser tabs, servers with a storage
 * budget, and peers for which `isAccepted` returns false do not.
 */
export function everywhereMinimum (
  peers: ReadonlyArray<{ readonly id: string, readonly light: boolean, readonly partial?: boolean | undefined }>,
  isAccepted: (peer: string) => boolean = () => true
): number {
  const full = peers.filter(({ id, light, partial }) => !light && partial !== true && isAccepted(id))
  return Math.max(1, Math.min(2, full.length))
}

/**
 * Decides the state of a pin. Every command, alert and page shows the result of this function.
 *
 * `nodeOf` returns the IPFS node of a holder, and `hostOf` its computer. The holders on one node count as one copy.
 */
export function assess (
  minimum: number,
  holders: readonly string[],
  reasonOf: (peer: string) => MissingReason | undefined,
  nodeOf = (peer: string): string => peer,
  hostOf = (peer: string): string => peer,
  lacksSteadyHolder = false
): Assessment {
  const missing: Record<string, MissingReason> = {}
  const present: string[] = []
  for (const peer of holders) {
    const reason = reasonOf(peer)
    if (reason === undefined) present.push(peer)
    else missing[peer] = reason
  }
  const nodes = new Set<string>()
  /** Counts the further nodes of the holders with this reason. */
  const count = (reason: MissingReason | undefined): number => {
    const before = nodes.size
    for (const peer of holders) if (missing[peer] === reason) nodes.add(nodeOf(peer))
    return nodes.size - before
  }
  const copies = count(undefined)
  const isOnOneHost = copies > 1 && new Set(present.map(hostOf)).size === 1
  return {
    key: `${minimum} ${copies} ${isOnOneHost} ${lacksSteadyHolder} ${
      holders.map((peer) => peer + (missing[peer] ?? '')).join()
    }`,
    state: stateOf(Math.max(1, minimum), copies, count('fetching'), count('unverified')),
    copies,
    minimum,
    holders,
    missing,
    soleHolders: copies === 1 ? present : [],
    isOnOneHost,
    lacksSteadyHolder
  }
}

function stateOf (minimum: number, copies: number, fetching: number, unverified: number): FileState {
  if (copies >= minimum) return 'safe'
  if (copies + fetching >= minimum) return 'pending'
  if (copies + fetching + unverified >= minimum) return 'unknown'
  if (copies > 0) return 'at_risk'
  return unverified > 0 ? 'unknown' : 'unavailable'
}

/**
 * Marks a file that lacks copies only because of a normal absence. A file can wait for a portable server only if it has
 * a reachable copy. A holder that has reported an error is not excused.
 */
export function excused (assessment: Assessment, excuseOf: (peer: string) => Excuse | undefined): Assessment {
  const { key, state, copies, minimum, missing } = assessment
  if (state === 'safe') return assessment
  const lacking = Object.keys(missing).filter((peer) => missing[peer] !== 'error' && missing[peer] !== 'full')
  const away = lacking.filter((peer) => excuseOf(peer) === 'away').length
  const fetching = lacking.filter((peer) => excuseOf(peer) !== 'away' && missing[peer] === 'fetching').length
  const isUnreached = lacking.some((peer) => excuseOf(peer) === 'unreached')
  const waits = copies > 0 && away > 0 && copies + away + fetching >= minimum
  const excuse = waits ? 'away' : isUnreached ? 'unreached' : undefined
  return excuse === undefined ? assessment : { ...assessment, key: `${key} ${excuse}`, excuse }
}

/** Returns true if a file has a copy, and the others that it needs are due on portable servers that are away. */
export const isWaiting = ({ state, excuse }: Assessment): boolean => state === 'at_risk' && excuse === 'away'

export const doubted = (assessment: Assessment): Assessment => ({
  ...assessment,
  key: `${assessment.key}?`,
  state: 'unknown'
})

/** The assessment of a sharded file whose shards are not known. */
export const unknownShards: Assessment = { ...assess(1, [], () => undefined), key: 'unknown', state: 'unknown' }

/** The assessment of a shard that is not in the pinset. */
export const missingShard: Assessment = { ...unknownShards, key: 'missing', state: 'unavailable' }

/** Orders assessments from worst to best. Within a state, one without an excuse is the worst. */
const rankOf = ({ state, excuse }: Assessment): number =>
  3 * fileStates.indexOf(state) + [undefined, 'unreached', 'away'].indexOf(excuse)

export const isWorse = (one: Assessment, other: Assessment): boolean => rankOf(one) < rankOf(other)

/** Combines the assessments of shards. A file needs all of them, so the worst one decides. */
export function assessShards (shards: readonly Assessment[]): Assessment {
  const worstFirst = [...new Set(shards)].sort((one, other) => rankOf(one) - rankOf(other) || one.copies - other.copies)
  return {
    ...worstFirst[0] ?? unknownShards,
    key: worstFirst.map(({ key }) => key).join(';'),
    holders: [...new Set(worstFirst.flatMap(({ holders }) => holders))],
    missing: Object.fromEntries(worstFirst.toReversed().flatMap(({ missing }) => Object.entries(missing))),
    soleHolders: [...new Set(worstFirst.flatMap(({ soleHolders }) => soleHolders))],
    isOnOneHost: worstFirst.some(({ isOnOneHost }) => isOnOneHost),
    lacksSteadyHolder: worstFirst.some(({ lacksSteadyHolder }) => lacksSteadyHolder)
  }
}

/**
 * Combines the assessment of a published name's current version with those of its other versions. The worst state wins,
 * except that an unavailable older version only makes the name `at_risk`.
 */
export function assessName (current: Assessment, others: readonly Assessment[]): Assessment {
  const worse = others.filter((other) => isWorse(other, current))
  if (worse.length === 0) return current
  const worst = assessShards([current, ...worse])
  return worst.state === 'unavailable' ? { ...worst, state: 'at_risk' } : worst
}

/** Returns true if the file is safe, but one failing computer would destroy all of its several copies. */
export const isSingleHost = ({ state, copies, isOnOneHost }: Assessment): boolean =>
  state === 'safe' && copies > 1 && isOnOneHost

/**
 * The kinds of entries in the inventory. `data` is any DAG that is not UnixFS. A `part` is a shard, a cluster DAG, or a
 * version of a name other than the current one. Parts do not count as files in the totals.
 */
export const fileKinds = ['file', 'folder', 'data', 'part'] as const
export type FileKind = typeof fileKinds[number]
