/** Checks the copies of a version with an upload token, which sees only the state of the version. */
import { accountClient, stateTexts } from '../../../../src/api/client/account.ts'
import { NotSafeError } from '../../../../src/api/client/verdict.ts'
import { within } from '../../../../src/base/async/signals.ts'
import { toArray } from '../../../../src/base/async/to-array.ts'
import { systemClock } from '../../../../src/base/component.ts'
import { printable } from '../../../../src/base/encoding/printable.ts'
import type { NameVersion } from '../../../../src/content/versions/names.ts'
import { type FileState, isShort } from '../../../../src/features/repair/inventory/report.ts'
import { DamageError } from '../command.ts'
import { checkTimeout, type VerdictContext } from '../verdict.ts'
import { withTimeout } from '../wait.ts'

/** Warns if a name has too few copies. A failed check is ignored, because the version is stored. */
export async function warnInAccount (
  { client, signal, err, program }: VerdictContext,
  { name }: NameVersion
): Promise<void> {
  const files = await within(
    systemClock,
    checkTimeout,
    { signal },
    async (abort) => await toArray(accountClient(client).files({ name, ...abort }))
  ).catch(() => signal.throwIfAborted())
  const state = files?.find(isShort)?.state
  if (state === undefined) return
  err(
    `warning: ${printable(name)} ${
      stateTexts[state]
    }. Keep your own copy until "${program} account" shows it as safe.\n`
  )
}

/** Waits until a version is safe. Without a timeout, throws DamageError if it cannot become safe now. */
export async function waitInAccount (
  { client, signal, err }: VerdictContext,
  version: NameVersion,
  timeout: number
): Promise<void> {
  const reported = new Set<FileState>(['pending'])
  const onWait = (state: FileState): void => {
    if (!reported.has(state)) err(`waiting: ${printable(version.name)} ${stateTexts[state]}\n`)
    reported.add(state)
  }
  await withTimeout(signal, timeout, () => 'safe', async (limited) => {
    await accountClient(client).waitUntilSafe(version, { signal: limited, persists: timeout > 0, onWait })
  }).catch((cause: unknown) => {
    throw cause instanceof NotSafeError ? new DamageError(cause.message, { cause }) : cause
  })
}
