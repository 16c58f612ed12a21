/** Explains a failed read of a name whose version no online machine has. */
import { checkFiles } from '../../../../src/api/client/verdict.ts'
import { ApiError, hasStatus } from '../../../../src/api/errors.ts'
import { within } from '../../../../src/base/async/signals.ts'
import { systemClock } from '../../../../src/base/component.ts'
import { printable } from '../../../../src/base/encoding/printable.ts'
import { errorCodeOf } from '../../../../src/base/error-codes.ts'
import type { NameVersion } from '../../../../src/content/versions/names.ts'
import { versionId } from '../../../../src/content/versions/version-ids.ts'
import { storedPath, type Target, versionPin } from '../../../client/named-pins.ts'
import { findName } from '../../../client/send-version.ts'
import { quoted } from '../../invocation.ts'
import type { CtlContext } from '../command.ts'
import { explainMissing } from './resolve.ts'

/** How long the holders may take to report their versions, in ms. */
const checkTimeout = 15_000

/** Returns the cause and the remedy if no online machine has `wanted`, and otherwise undefined. */
async function unavailableText (
  context: CtlContext,
  verb: string,
  wanted: NameVersion,
  path: string
): Promise<string | undefined> {
  const { client, signal, program } = context
  const state = await findName(context, wanted.name)
  if (state === undefined) return undefined
  const { name, current, versions } = state
  const check = await checkFiles(client, { cids: versions.map(({ cid }) => cid) }, { signal })
  const files = new Map(check?.files.map((file) => [file.cid, file]))
  if (files.get(wanted.cid)?.state !== 'unavailable') return undefined
  const which = wanted.cid === current.cid ? 'the current version' : `version ${versionId(wanted, versions)}`
  const cause = `no online machine has ${which} of ${name}`
  // The entry of the current version has the copies of the worst version, but is `at_risk` if it has a copy itself.
  const other = versions.find(({ cid }) => (files.get(cid)?.copies ?? 0) > 0 || files.get(cid)?.state === 'at_risk')
  if (other === undefined) return `${cause}. To see which machines are offline, run: ${program} status`
  const id = versionId(other, versions)
  return `${cause}. The newest version that is available is ${id}. To read it, run: ${program} ${verb} ${
    quoted(`${name}@${id}${path}`)
  }`
}

/** Rethrows the error of a read, as `explainMissing` does. If the version is unavailable, names one that is not. */
export async function explainUnreadable (
  context: CtlContext,
  verb: 'get' | 'cat',
  cause: unknown,
  target: Target,
  argument?: string
): Promise<never> {
  const version = target.pin?.version
  const isRemote = cause instanceof ApiError && errorCodeOf(cause) !== 'path_not_found'
  const hasHistory = (target.pin?.published?.versions.length ?? 0) > 1 && context.backup === undefined
  if (cause instanceof ApiError && !isRemote && hasHistory && argument !== undefined) {
    const remedy = `To look for it in earlier versions, run: ${context.program} name log ${quoted(argument)}`
    throw new ApiError(cause.code, `${argument} was not found. ${remedy}`, { cause })
  }
  if (version === undefined || context.backup !== undefined || !isRemote) return explainMissing(cause, target, argument)
  const path = target.path.slice(storedPath(versionPin(version)).length)
  // A failed check must not hide the error of the read.
  const text = await within(
    systemClock,
    checkTimeout,
    context,
    async ({ signal }) => await unavailableText({ ...context, signal }, verb, version, path)
  ).catch(() => context.signal.throwIfAborted())
  if (text === undefined) throw cause
  // The message of a search that has timed out adds nothing, and shows the internal path.
  if (hasStatus(cause, 504)) throw new ApiError(504, text, { cause })
  context.err(`warning: ${printable(text)}\n`)
  throw cause
}
