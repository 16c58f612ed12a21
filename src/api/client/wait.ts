/** Waiting until enough peers report a status. */
import type { AbortOptions, Clock } from '../../component.ts'
import { systemClock } from '../../component.ts'
import type { JsonObject } from '../../encoding/go/json.ts'
import { asObject, asText } from '../../encoding/go/json.ts'

export interface WaitOptions extends AbortOptions {
  /** How many peers must get there; 0 = all that are to. @default 0 */
  readonly limit?: number | undefined
  /**
   * Count only copies on servers, not in browser tabs. One is enough, or `limit`, whatever the other members say.
   * @default false
   */
  readonly durable?: boolean | undefined
  /** Time between questions, in ms. @default 1000 */
  readonly interval?: number | undefined
  /** @default systemClock */
  readonly clock?: Clock | undefined
}

/** Some peer says that the status will not be reached. */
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

const wordsOf = (status: JsonObject, except: ReadonlySet<string> = new Set()): readonly string[] =>
  Object.entries(asObject(status['peer_map'] ?? {}, 'peer_map')).filter(([peer]) => !except.has(peer)).map(([, info]) =>
    asText(asObject(info, 'peer_map')['status'], 'status')
  )

/**
 * Whether so many servers have the status. Absent ones may come back, and single failures need not matter. Throws
 * WaitFailedError if all have failed.
 */
function isDurable (
  status: JsonObject,
  target: 'pinned' | 'unpinned',
  limit: number,
  tabs: ReadonlySet<string>
): boolean {
  const words = wordsOf(status, tabs).filter((word) => word !== 'remote')
  if (words.length > 0 && words.every((word) => word === 'pin_error' || word === 'unpin_error')) {
    throw new WaitFailedError(target, status)
  }
  return words.filter((word) => word === target).length >= Math.max(1, limit)
}

/** Whether the answer says that the wait is over. Throws WaitFailedError. */
export function isReached (status: JsonObject, target: 'pinned' | 'unpinned', limit: number): boolean {
  const words = wordsOf(status)
  if (words.some((word) => failed.has(word) || !known.has(word))) throw new WaitFailedError(target, status)
  if (limit > 0) return words.filter((word) => word === target).length >= Math.min(limit, words.length)
  return words.every((word) => word === target || (target === 'pinned' && word === 'remote'))
}

/**
 * Asks until the status is reached, and returns the last answer. `tabs`: the members that do not count where only
 * durable copies do.
 */
export async function waitForStatus (
  ask: () => Promise<JsonObject>,
  target: 'pinned' | 'unpinned',
  { limit = 0, interval = 1000, clock = systemClock, signal }: WaitOptions = {},
  tabs?: () => Promise<ReadonlySet<string>>
): Promise<JsonObject> {
  for (;;) {
    signal?.throwIfAborted()
    const status = await ask()
    if (tabs === undefined ? isReached(status, target, limit) : isDurable(status, target, limit, await tabs())) {
      return status
    }
    await clock.sleep(interval, { signal })
  }
}
