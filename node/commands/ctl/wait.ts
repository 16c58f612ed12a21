/** Prints the result of pinning or unpinning: the pin or its status, optionally after waiting for completion. */
import { isConclusive } from '../../../src/api/client/verdict.ts'
import { WaitFailedError, waitForStatus } from '../../../src/api/client/wait.ts'
import { backoffTime } from '../../../src/base/async/backoff.ts'
import { anySignal } from '../../../src/base/async/signals.ts'
import { longestTimer, systemClock } from '../../../src/base/component.ts'
import type { JsonObject } from '../../../src/base/encoding/go/json.ts'
import { asInteger, asObject, asText } from '../../../src/base/encoding/go/json.ts'
import { printable } from '../../../src/base/encoding/printable.ts'
import { parseErrorCode } from '../../../src/base/error-codes.ts'
import { codeOfStatus } from '../../../src/base/foreign-errors.ts'
import { advancedOnChange } from '../../system/progress-channel.ts'
import { isPinswarm } from '../cli/command.ts'
import type { CommandContext, Flags, Values } from './command.ts'
import { integer, toggle } from './command.ts'
import { duration } from './flags/duration.ts'
import { formatPin, formatStatus } from './format/pin.ts'
import { printEach } from './many.ts'
import { loadMembers } from './overview.ts'
import { isInteractive, waitBar } from './progress/progress.ts'
import { type VerdictContext, verdictError, verdictOf, warnIfShort } from './verdict.ts'

export const waitFlags = {
  noStatus: toggle('print the options of the file instead of its status', 'ns'),
  wait: toggle('wait until enough machines have completed the operation', 'w'),
  waitLimit: integer(
    'number of machines to --wait for (default: when pinning, the minimum number of copies if there is one; otherwise all allocated machines)',
    'wl'
  ),
  waitTimeout: duration('timeout for --wait, such as 30s or 5m (default: none)', 'wt')
} as const

/** Thrown when `--wait-timeout` expires. */
export class WaitTimeoutError extends Error {
  override name = 'WaitTimeoutError'
}

const settleTime = 1000
const settling = new Set(['pin_queued', 'pinning', 'unpin_queued', 'unpinning', 'unexpectedly_unpinned'])
const isSettled = (status: JsonObject, target: 'pinned' | 'unpinned'): boolean =>
  Object.values(asObject(status['peer_map'] ?? {}, 'peer_map')).every((info) => {
    const word = asText(asObject(info, 'peer_map')['status'], 'status')
    return !settling.has(word) && (target === 'unpinned' || word !== 'unpinned')
  })

/** Polls the status for up to a second, so that fast operations are shown as completed. */
async function settledStatus (
  fetchStatus: () => Promise<JsonObject>,
  target: 'pinned' | 'unpinned',
  signal: AbortSignal
): Promise<JsonObject> {
  const end = systemClock.now() + settleTime
  for (let attempt = 1;; attempt++) {
    const pause = backoffTime(attempt, 25, 250)
    const status = await fetchStatus()
    if (isSettled(status, target) || systemClock.now() + pause > end) return status
    await systemClock.sleep(pause, { signal })
  }
}

/**
 * Returns a copy of the status with `pin_error` changed to `pinning` for each peer that has not found the content yet,
 * because such a peer keeps trying. Passes the error messages of those peers to `report`.
 */
function stillSearching (status: JsonObject, report: (reason: string) => void): JsonObject {
  const peers = Object.entries(asObject(status['peer_map'] ?? {}, 'peer_map')).map(([peer, value]) => {
    const info = asObject(value, 'peer_map')
    const error = asText(info['error'] ?? '', 'error')
    const code = codeOfStatus({ error, errorCode: parseErrorCode(info['error_code']) })
    const isSearching = info['status'] === 'pin_error' && (code === 'no_provider' || code === 'content_unavailable')
    if (isSearching) report(error)
    return [peer, isSearching ? { ...info, status: 'pinning' } : info] as const
  })
  return { ...status, peer_map: Object.fromEntries(peers) }
}

/** Runs `wait` with a signal that also aborts after `timeout` ms, unless that is 0. Throws WaitTimeoutError then. */
export async function withTimeout<T> (
  signal: AbortSignal,
  timeout: number,
  goal: () => string,
  wait: (signal: AbortSignal) => Promise<T>
): Promise<T> {
  const deadline = timeout === 0 ? undefined : AbortSignal.timeout(Math.min(timeout, longestTimer))
  const both = anySignal([signal, deadline])
  try {
    return await wait(both)
  } catch (cause) {
    if (deadline?.aborted !== true || signal.aborted) throw cause
    throw new WaitTimeoutError(`context deadline exceeded: not ${goal()} after ${timeout / 1000} seconds`, { cause })
  } finally {
    both.clear()
  }
}

/**
 * Waits until the pin reaches the target status on `limit` peers (0 for all).
 *
 * - With a `timeout`, keeps waiting even if no peer has the content, and throws WaitTimeoutError when the time is up.
 * - With a `timeout` of 0, content that no peer has is an error.
 * - Pass false for `isAlone` when waiting for several pins at once, to hide the progress bar.
 */
export async function waitUntil (
  { client, signal, err }: Pick<CommandContext<Flags>, 'client' | 'signal' | 'err'>,
  cid: string,
  target: 'pinned' | 'unpinned',
  limit: number,
  timeout: number,
  isAlone = true
): Promise<JsonObject> {
  const bar = isAlone && isInteractive() ? waitBar(target, limit, err) : undefined
  const reasons = new Set<string>()
  const report = (reason: string): void => {
    if (reasons.has(reason)) return
    reasons.add(reason)
    bar?.clear()
    err(`waiting: ${printable(reason)}\n`)
  }
  const observe = advancedOnChange()
  let status: JsonObject = {}
  await withTimeout(signal, timeout, () => target, async (limited) => {
    const poll = async (): Promise<JsonObject> => {
      status = await client.status(cid, { signal: limited })
      const assessed = timeout === 0 ? status : stillSearching(status, report)
      bar?.update(assessed)
      observe(
        Object.values(asObject(status['peer_map'] ?? {}, 'peer_map')).filter((info) =>
          asObject(info, 'peer_map')['status'] === target
        ).length
      )
      return assessed
    }
    await waitForStatus(poll, target, { limit, signal: limited })
  }).finally(() => bar?.clear())
  return status
}

export interface SafeWait {
  /** The number of peers that must report `pinned`, or 0 for all. Undefined for sharded content, which never does. */
  readonly limit: number | undefined
  readonly timeout: number
  readonly isAlone?: boolean
  /** True if the content was just uploaded. A holder's error may then be older than the upload. @default false */
  readonly isUploaded?: boolean
  /** The error of an upload that reached too few machines. It is thrown if no check is possible. */
  readonly uploadError?: Error | undefined
}

/**
 * Waits as `waitUntil` does for `pinned`, and then until the content is safe. Without a timeout, throws DamageError if
 * no online machine can supply a missing copy, or confirm it. `ipfs-cluster-ctl` only warns, because it has Go's exit
 * codes.
 */
export async function waitUntilSafe (
  context: VerdictContext,
  cid: string,
  { limit, timeout, isAlone = true, isUploaded = false, uploadError }: SafeWait
): Promise<JsonObject> {
  let goal = 'pinned'
  return await withTimeout(context.signal, timeout, () => goal, async (signal) => {
    const limited = { ...context, signal }
    const untilPinned = async (): Promise<JsonObject> =>
      limit === undefined ? {} : await waitUntil(limited, cid, 'pinned', limit, timeout, isAlone)
    const outcome = await untilPinned().catch((error: unknown) => {
      if (error instanceof WaitFailedError && isPinswarm(context.program)) return error
      throw error
    })
    const hasFailed = outcome instanceof WaitFailedError
    if (!hasFailed && !isPinswarm(context.program)) return await warnIfShort(context, [cid]).then(() => outcome)
    // If no machine has a copy, the errors of the holders say more than the verdict.
    if (hasFailed && !isUploaded && !mayHaveCopy(outcome.status)) throw outcome
    goal = 'safe'
    const verdict = await verdictOf(limited, [cid], { persists: timeout > 0, isAlone })
    const unsafe = verdictError(verdict)
    if (uploadError !== undefined && !isConclusive(verdict)) {
      if (unsafe === undefined) throw uploadError
      context.err(`warning: ${printable(uploadError.message)}\n`)
    }
    if (hasFailed && (verdict === undefined || verdict.short[0]?.state === 'unavailable')) throw outcome
    if (unsafe !== undefined) throw unsafe
    goal = 'pinned'
    if (!hasFailed) return outcome
    return await untilPinned().catch((error: unknown) => {
      if (error instanceof WaitFailedError && isConclusive(verdict)) {
        context.err(`${cid} has its minimum number of copies, but a further holder is offline or has failed.\n`)
      }
      throw error
    })
  })
}

/** Returns true if some peer has the pin, or is fetching it. */
const mayHaveCopy = (status: JsonObject): boolean =>
  Object.values(asObject(status['peer_map'] ?? {}, 'peer_map'))
    .some((info) =>
      ['pinned', 'pinning', 'pin_queued'].includes(asText(asObject(info, 'peer_map')['status'], 'status'))
    )

/** Returns the number of peers that must reach the target status, or 0 for all. */
const limitOf = (pin: JsonObject, target: 'pinned' | 'unpinned', { waitLimit }: Values<typeof waitFlags>): number =>
  waitLimit !== 0
    ? waitLimit
    : target === 'pinned'
    ? Math.max(0, asInteger(pin['replication_factor_min'], 'replication_factor_min'))
    : 0

/** Waits as the flags ask. An explicit `--wait-limit` replaces the verdict. */
async function waitForChange (
  context: VerdictContext,
  { pin, target }: Outcome,
  flags: Values<typeof waitFlags>,
  isAlone: boolean
): Promise<JsonObject> {
  const [cid, limit, timeout] = [asText(pin['cid'], 'cid'), limitOf(pin, target, flags), flags.waitTimeout]
  return target === 'pinned' && flags.waitLimit === 0
    ? await waitUntilSafe(context, cid, { limit, timeout, isAlone })
    : await waitUntil(context, cid, target, limit, timeout, isAlone)
}

export interface Outcome {
  readonly target: 'pinned' | 'unpinned'
  /** The pin that the API returned. */
  readonly pin: JsonObject
}

/**
 * Returns the format for the status of a change. A server reports a removed pin as unpinned on all machines without
 * asking them, as Go does. On a terminal, the machines that are offline are therefore marked.
 */
async function statusFormat (
  context: Pick<CommandContext<Flags>, 'client' | 'signal' | 'out'>,
  target: Outcome['target']
): Promise<typeof formatStatus> {
  if (target === 'pinned' || !context.out.isPlain) return formatStatus
  // Ignore errors, because the pin is already removed.
  const members = await loadMembers(context).catch(() => undefined) ?? []
  const offline = Object.fromEntries(
    members.filter(({ state }) => state !== 'present').map(({ id, name }) => [
      id,
      { peername: printable(name), status: 'offline', error: 'unpins it when it is back' }
    ])
  )
  return (status, isPlain) =>
    formatStatus({ ...status, peer_map: { ...asObject(status['peer_map'] ?? {}, 'peer_map'), ...offline } }, isPlain)
}

/** Prints the pin or its status, depending on the flags. */
export async function printOutcome (
  { pin, target }: Outcome,
  context: Pick<CommandContext<Flags>, 'client' | 'signal' | 'out' | 'err' | 'program'>,
  flags: Values<typeof waitFlags>
): Promise<void> {
  const { client, signal, out } = context
  if (flags.noStatus && !flags.wait) {
    await out.value(pin, formatPin)
    return
  }
  const cid = asText(pin['cid'], 'cid')
  const status = flags.wait
    ? await waitForChange(context, { pin, target }, flags, true)
    : await settledStatus(async () => await client.status(cid, { signal }), target, signal)
  await (flags.noStatus ? out.value(pin, formatPin) : out.value(status, await statusFormat(context, target)))
}

/**
 * Pins or unpins each CID or path in `targets` and prints the result. For a single item, prints its status. For several
 * items, prints one line per pin, or each pin's status if `--wait` is set.
 */
export async function printChanges (
  targets: readonly string[],
  target: 'pinned' | 'unpinned',
  change: (target: string) => Promise<JsonObject>,
  context: CommandContext<Flags>,
  flags: Values<typeof waitFlags>
): Promise<void> {
  const [only = ''] = targets
  if (targets.length < 2) {
    await printOutcome({ pin: await change(only), target }, context, flags)
    return
  }
  await printEach(context, targets, async (each) => {
    const pin = await change(each)
    if (!flags.wait) return pin
    const status = await waitForChange(context, { pin, target }, flags, false)
    return flags.noStatus ? pin : status
  }, flags.wait && !flags.noStatus ? await statusFormat(context, target) : formatPin)
}
