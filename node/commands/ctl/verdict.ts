/** Ends a command that stores content with the verdict that `pinswarm ls` would give about that content. */
import {
  awaitVerdict,
  checkFiles,
  doubtText,
  isConclusive,
  type Shortage,
  shortageText,
  type Verdict
} from '../../../src/api/client/verdict.ts'
import { within } from '../../../src/base/async/signals.ts'
import { systemClock } from '../../../src/base/component.ts'
import { formatCount } from '../../../src/base/encoding/counts.ts'
import { printable } from '../../../src/base/encoding/printable.ts'
import { isShort } from '../../../src/features/repair/inventory/report.ts'
import { maxCheckedFiles } from '../../../src/features/repair/inventory/report.ts'
import { isPinswarm } from '../cli/command.ts'
import { type CtlContext, DamageError } from './command.ts'
import { isInteractive, statusLine } from './progress/progress.ts'

export type VerdictContext = Pick<CtlContext, 'client' | 'signal' | 'err' | 'program'>

/** How long a command that does not wait may take for each check of its files, in ms. A holder may be hanging. */
export const checkTimeout = 3000

const keepOriginal = 'Keep your own copy until "pinswarm ls" shows the content as safe'

/** Describes the missing copies, and what happens next. */
function describe (shortage: Shortage): string {
  const { short } = shortage
  const isStored = short.every(({ state }) => state !== 'unavailable')
  const lacksHolders = short.some(({ copies, minimum, missing }) => copies + Object.keys(missing).length < minimum)
  return [
    shortageText(shortage),
    ...isStored ? ['The content is stored, and will be copied when a machine can take it'] : [],
    ...lacksHolders
      ? [
        'Add machines with "pinswarm invite", or give servers that share a kubo one each',
        'If repair is on, it adds the copies to new machines, which can take 20 minutes to start'
      ]
      : [],
    keepOriginal
  ].join('. ')
}

export function warnOfShortage ({ err }: VerdictContext, shortage: Shortage): void {
  if (shortage.short.length > 0) err(`warning: ${printable(describe(shortage))}.\n`)
}

/** Warns if the copies of these pins cannot be reached now. A failed check is ignored, because the pins are stored. */
export async function warnIfShort (context: VerdictContext, cids: readonly string[]): Promise<void> {
  const { client, signal } = context
  const timeout = checkTimeout * Math.ceil(cids.length / maxCheckedFiles)
  const check = cids.length === 0
    ? undefined
    : await within(systemClock, timeout, { signal }, async (abort) => await checkFiles(client, { cids }, abort))
      .catch(() => signal.throwIfAborted())
  if (check !== undefined) warnOfShortage(context, { ...check, total: cids.length, short: check.files.filter(isShort) })
}

/** Returns true if a server that can check copies has not decided on every file. */
const isDoubtful = (verdict: Verdict): boolean => verdict.untrusted !== true && !isConclusive(verdict)

const problemText = (verdict: Verdict): string | undefined =>
  verdict.short.length > 0 ? shortageText(verdict) : isDoubtful(verdict) ? doubtText(verdict) : undefined

/** Like `awaitVerdict`, with a status line on a terminal, and a warning if the server may not check copies. */
export async function verdictOf (
  { client, signal, err }: VerdictContext,
  cids: readonly string[],
  { persists = false, isAlone = true } = {}
): Promise<Verdict | undefined> {
  const line = isAlone && isInteractive() ? statusLine(err) : undefined
  let reported = ''
  const onWait = (count: number, verdict: Verdict, delay: string | undefined): void => {
    const reason = (persists ? problemText(verdict) : undefined) ?? delay ?? reported
    if (reason !== reported) {
      line?.clear()
      err(`waiting: ${printable(reported = reason)}\n`)
    }
    line?.update(`Waiting for copies: ${formatCount(count)} left`)
  }
  const verdict = await awaitVerdict(client, cids, { signal, persists, onWait }).finally(line?.clear)
  if (verdict?.untrusted === true && !isConclusive(verdict)) {
    err(
      `warning: this machine cannot tell whether the content has enough copies. For the reason, run: pinswarm status\n`
    )
  }
  return verdict
}

/**
 * Returns the error, with exit code 4, for content that lacks copies or is not known to have them. Returns undefined if
 * the content is safe, or if no check is possible.
 */
export function verdictError (verdict: Verdict | undefined): Error | undefined {
  if (verdict === undefined) return undefined
  if (verdict.short.length > 0) return new DamageError(describe(verdict))
  if (!isDoubtful(verdict)) return undefined
  const advice = verdict.unknown.length > 0
    ? 'For details, run "pinswarm status"'
    : 'It may have expired or been removed'
  return new DamageError(`${doubtText(verdict)}. ${advice}. ${keepOriginal}`)
}

/**
 * Waits until these pins are safe, and throws the error of `verdictError` if they are not. Returns false if no check is
 * possible. `ipfs-cluster-ctl` only warns, because it has Go's exit codes. The pins in `temporary` may have left the
 * pinset by now.
 */
export async function requireSafe (
  context: VerdictContext,
  cids: readonly string[],
  temporary: ReadonlySet<string> = new Set()
): Promise<boolean> {
  if (!isPinswarm(context.program)) return await warnIfShort(context, cids).then(() => false)
  const found = await verdictOf(context, cids)
  const verdict = found && { ...found, absent: found.absent.filter((cid) => !temporary.has(cid)) }
  const error = verdictError(verdict)
  if (error !== undefined) throw error
  return isConclusive(verdict)
}
