/** Polls the status of a CID until enough peers report it as pinned or unpinned. */
import type { CID } from 'multiformats/cid'
import type { AbortOptions, Clock } from '../../base/component.ts'
import { systemClock } from '../../base/component.ts'
import type { JsonObject } from '../../base/encoding/go/json.ts'
import { asObject, asText } from '../../base/encoding/go/json.ts'
import type { AddOptions } from '../../content/adder/adder.ts'

export interface WaitOptions extends AbortOptions {
  /** Number of peers that must reach the status; 0 means all allocated peers. @default 0 */
  readonly limit?: number | undefined
  /**
   * If true, peers that run in browser tabs are ignored. The wait then ends when `limit` servers report the status, or
   * when one server does if `limit` is 0.
   * @default false
   */
  readonly durable?: boolean | undefined
  /**
   * If true, a wait for `pinned` continues until the file is `safe`: it has its minimum number of copies, and two if it
   * is kept on all of several servers. Rejects with NotSafeError if no online machine can supply a missing copy.
   * @default false
   */
  readonly safe?: boolean | undefined
  /** Polling interval, in ms. @default 1000 */
  readonly interval?: number | undefined
  /** @default systemClock */
  readonly clock?: Clock | undefined
}

/**
 * Returns true if an entry reported by an add operation has its own pin, instead of only being part of a pinned folder.
 * The last entry always has its own pin, but this function may return false for it.
 */
export function hasOwnPin (
  name: string,
  cid: CID,
  { shard, format, wrapWithDirectory }: Pick<AddOptions, 'shard' | 'format' | 'wrapWithDirectory'>
): boolean {
  // Check for the DAG-CBOR codec (0x71), to distinguish a shard from a file whose name starts with `shard-`.
  if (shard === true) return cid.code === 0x71 && name.startsWith('shard-')
  return format === 'car' || (wrapWithDirectory !== true && !name.includes('/'))
}

/** Thrown when a peer reports an error for the CID that the caller is waiting for. */
export class WaitFailedError extends Error {
  override name = 'WaitFailedError'
  readonly status: JsonObject
  constructor (target: string, status: JsonObject) {
    super(`error has occurred while attempting to reach status: ${target}`)
    this.status = status
  }
}

const failed = new Set(['undefined', 'cluster_error', 'pin_error', 'unpin_error'])
const known = new Set([
  ...failed,
  'pinned',
  'pinning',
  'unpinning',
  'unpinned',
  'remote',
  'pin_queued',
  'unpin_queued',
  'sharded',
  'unexpectedly_unpinned'
])

/** Returns the kind of the peer with this ID, or undefined if that is not known yet. */
export type KindOf = (peer: string) => 'server' | 'tab' | undefined

const statusesOf = (status: JsonObject, counts: (peer: string) => boolean = () => true): readonly string[] =>
  Object.entries(asObject(status['peer_map'] ?? {}, 'peer_map')).filter(([peer]) => counts(peer)).map(([, info]) =>
    asText(asObject(info, 'peer_map')['status'], 'status')
  )

/**
 * Checks whether `limit` servers have reached the status. Offline servers and individual failures are tolerated. Throws
 * WaitFailedError if all servers have failed.
 */
function isDurable (
  status: JsonObject,
  target: 'pinned' | 'unpinned',
  limit: number,
  kindOf: KindOf
): boolean {
  const statuses = statusesOf(status, (peer) => kindOf(peer) !== 'tab').filter((word) => word !== 'remote')
  if (statuses.length > 0 && statuses.every((word) => word === 'pin_error' || word === 'unpin_error')) {
    throw new WaitFailedError(target, status)
  }
  // Count only the peers that are known to be servers. A peer of unknown kind may be a tab that has just joined or
  // left.
  const ofServers = statusesOf(status, (peer) => kindOf(peer) === 'server')
  return ofServers.filter((word) => word === target).length >= Math.max(1, limit)
}

/** Checks whether enough peers have reached the target status. Throws WaitFailedError if a peer reports an error. */
function isReached (status: JsonObject, target: 'pinned' | 'unpinned', limit: number): boolean {
  const statuses = statusesOf(status)
  if (statuses.some((word) => failed.has(word) || !known.has(word))) throw new WaitFailedError(target, status)
  if (limit > 0) return statuses.filter((word) => word === target).length >= Math.min(limit, statuses.length)
  return statuses.every((word) => word === target || (target === 'pinned' && word === 'remote'))
}

/**
 * Polls the status of a CID until it reaches the target, and returns the last response. If `kinds` is given, only
 * servers count.
 */
export async function waitForStatus (
  poll: () => Promise<JsonObject>,
  target: 'pinned' | 'unpinned',
  { limit = 0, interval = 1000, clock = systemClock, signal }: WaitOptions = {},
  kinds?: () => Promise<KindOf>
): Promise<JsonObject> {
  for (;;) {
    signal?.throwIfAborted()
    const status = await poll()
    if (kinds === undefined ? isReached(status, target, limit) : isDurable(status, target, limit, await kinds())) {
      return status
    }
    await clock.sleep(interval, { signal })
  }
}
