/** Polls the status of a CID until enough peers report it as pinned or unpinned. */
import type { CID } from 'multiformats/cid'
import type { AddOptions } from '../../adder/adder.ts'
import type { AbortOptions, Clock } from '../../component.ts'
import { systemClock } from '../../component.ts'
import type { JsonObject } from '../../encoding/go/json.ts'
import { asObject, asText } from '../../encoding/go/json.ts'

export interface WaitOptions extends AbortOptions {
  /** Number of peers that must reach the status; 0 means all allocated peers. @default 0 */
  readonly limit?: number | undefined
  /**
   * If true, peers that run in browser tabs are ignored. The wait then ends when `limit` servers report the status, or
   * when one server does if `limit` is 0.
   * @default false
   */
  readonly durable?: boolean | undefined
  /** Polling interval, in ms. @default 1000 */
  readonly interval?: number | undefined
  /** @default systemClock */
  readonly clock?: Clock | undefined
}

/** Tells whether a result of an add has its own pin. The last result has one too, whatever this returns. */
export function hasOwnPin (
  name: string,
  cid: CID,
  { shard, format, wrapWithDirectory }: Pick<AddOptions, 'shard' | 'format' | 'wrapWithDirectory'>
): boolean {
  // A shard is DAG-CBOR, unlike a file with the same name.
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

const statusesOf = (status: JsonObject, except: ReadonlySet<string> = new Set()): readonly string[] =>
  Object.entries(asObject(status['peer_map'] ?? {}, 'peer_map')).filter(([peer]) => !except.has(peer)).map(([, info]) =>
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
  tabs: ReadonlySet<string>
): boolean {
  const statuses = statusesOf(status, tabs).filter((word) => word !== 'remote')
  if (statuses.length > 0 && statuses.every((word) => word === 'pin_error' || word === 'unpin_error')) {
    throw new WaitFailedError(target, status)
  }
  return statuses.filter((word) => word === target).length >= Math.max(1, limit)
}

/** Checks whether enough peers have reached the target status. Throws WaitFailedError if a peer reports an error. */
export function isReached (status: JsonObject, target: 'pinned' | 'unpinned', limit: number): boolean {
  const statuses = statusesOf(status)
  if (statuses.some((word) => failed.has(word) || !known.has(word))) throw new WaitFailedError(target, status)
  if (limit > 0) return statuses.filter((word) => word === target).length >= Math.min(limit, statuses.length)
  return statuses.every((word) => word === target || (target === 'pinned' && word === 'remote'))
}

/**
 * Polls the status of a CID until it reaches the target, and returns the last response. If `tabs` is given, only
 * servers count: `tabs` returns the IDs of the peers that run in browser tabs.
 */
export async function waitForStatus (
  poll: () => Promise<JsonObject>,
  target: 'pinned' | 'unpinned',
  { limit = 0, interval = 1000, clock = systemClock, signal }: WaitOptions = {},
  tabs?: () => Promise<ReadonlySet<string>>
): Promise<JsonObject> {
  for (;;) {
    signal?.throwIfAborted()
    const status = await poll()
    if (tabs === undefined ? isReached(status, target, limit) : isDurable(status, target, limit, await tabs())) {
      return status
    }
    await clock.sleep(interval, { signal })
  }
}
