/** Reports the result of a command that creates a version. */
import { clientOf } from '../../../../src/api/client/client-of.ts'
import { versionJson } from '../../../../src/api/definitions/names.ts'
import { sharingApi } from '../../../../src/api/definitions/sharing.ts'
import { formatBytes } from '../../../../src/api/overview/format.ts'
import { plural } from '../../../../src/base/encoding/counts.ts'
import { asInteger } from '../../../../src/base/encoding/go/json.ts'
import { printable } from '../../../../src/base/encoding/printable.ts'
import { type Change, countChanges, countsText } from '../../../../src/content/versions/changes.ts'
import type { NameState, NameVersion, PublishResult } from '../../../../src/content/versions/names.ts'
import { versionId } from '../../../../src/content/versions/version-ids.ts'
import { findName, isShortUpload } from '../../../client/send-version.ts'
import { usesUploadToken } from '../../../client/upload-token.ts'
import type { Totals } from '../../../folders/disk/files.ts'
import type { CtlContext } from '../command.ts'
import { staleAddressNotes } from '../commands/share/ipns.ts'
import { offerToEndLinks } from '../commands/share/removed-paths.ts'
import { printNotes } from '../commands/share/targets.ts'
import { addressOf } from '../lookup/address.ts'
import { repairCopies } from '../repair-copies.ts'
import { verdictError, verdictOf, warnIfShort, warnOfShortage } from '../verdict.ts'
import { waitUntilSafe } from '../wait.ts'
import { waitInAccount, warnInAccount } from './account-verdict.ts'
import type { VersionFlags } from './flags.ts'
import { type Effects, printEffects } from './print-changes.ts'

export interface Outcome extends PublishResult {
  readonly uploaded?: Totals
  /** The differences from the earlier version. Omitted if that cannot be read. */
  readonly changes?: readonly Change[] | undefined
  /** The files to name in the output. */
  readonly effects?: Effects
  /** Set if the version was created, but its upload reached too few machines. */
  readonly uploadError?: Error | undefined
}

type Context = CtlContext & { readonly flags: VersionFlags, readonly isQuiet?: boolean }

/**
 * Returns an error handler for an upload. A version that reached too few machines is published nevertheless. With
 * `--wait`, the handler accepts that version. Otherwise it names the version, and rethrows the error.
 */
export const orShortVersion = (context: Context, name: string) => async (error: unknown): Promise<Outcome> => {
  if (!isShortUpload(error)) throw error
  const state = await findName(context, name).catch(() => undefined)
  if (state !== undefined && context.flags.wait) return { version: state.current, changed: true, uploadError: error }
  const version = state === undefined ? 'a new version' : `version ${versionId(state.current, state.versions)}`
  printNotes(context, [`Published ${name} as ${version}, but it has too few copies.`])
  throw error
}

/** Prints the result and, with `--wait`, waits for the copies. `before` is the name's earlier state, if known. */
export async function reportVersion (
  context: Context,
  { version, changed, uploaded = { files: 0, bytes: 0 }, changes: all, effects = {}, uploadError }: Outcome,
  before: NameState | undefined
): Promise<void> {
  const { client, out, err, signal, isQuiet = false } = context
  const [{ name, size }, changes] = [version, all && await countChanges(all)]
  // The version exists by now, so a failure to find its address must not fail the command.
  const info = version.shared
    ? await clientOf(sharingApi, client, { signal }).sharing().catch(() => undefined)
    : undefined
  const address = version.shared ? addressOf(version, info) : undefined
  const id = versionId(version, before?.versions)
  const summary = changed ? `Published ${name} as version ${id}` : `${name} is unchanged at version ${id}`
  const lines = [
    `${summary} (${formatBytes(size)}).`,
    ...uploaded.files === 0 ? [] : [`Uploaded ${plural(uploaded.files, 'file')} (${formatBytes(uploaded.bytes)}).`],
    ...address?.url === undefined ? [] : [address.url]
  ]
  await out.value(
    {
      version: versionJson.encode(version),
      changed,
      uploaded: { ...uploaded },
      url: address?.url ?? null,
      changes: changes && { ...changes }
    },
    () => (isQuiet ? [version.content] : lines).map((line) => `${printable(line)}\n`).join('')
  )
  if (out.encoding === 'text' && !isQuiet) {
    printEffects(context, name, effects, false)
    if (changes !== undefined) err(`${countsText(changes)}\n`)
  }
  // A rollback to a conflict keeps that conflict's content.
  const conflicts = (before?.conflicts ?? []).filter(({ content }) => content !== version.content)
    .map((each) => versionId(each, before?.versions))
  const replaced = `This replaces ${plural(conflicts.length, 'conflicting version')}, to which retention now applies`
  if (conflicts.length > 0) printNotes(context, [`${replaced}: ${conflicts.join(', ')}`])
  printNotes(context, [...address?.notes ?? [], ...staleAddressNotes(info, name)])
  const removed = all?.flatMap(({ change, path }) => change === 'removed' ? path : []) ?? []
  if (before !== undefined) await offerToEndLinks(context, before.current, removed)
  await checkCopies(context, { version, changed, uploadError })
}

/** Warns if a new version lacks copies, or with `--wait` waits for them. */
export async function checkCopies (
  context: Context,
  { version, changed, uploadError }: Pick<Outcome, 'version' | 'changed' | 'uploadError'>
): Promise<void> {
  const [{ flags }, { name, cid }] = [context, version]
  if (await usesUploadToken(context, name)) {
    return await (flags.wait ? waitForVersion(context, version) : warnInAccount(context, version))
  }
  await repairCopies(context, [cid])
  if (changed && !flags.wait) return await warnIfShort(context, [cid])
  if (!flags.wait) return await requireUploaded(context, cid)
  await waitForVersion(context, version, uploadError)
}

/** Waits until a version that was just uploaded is safe. */
export async function waitForVersion (context: Context, version: NameVersion, uploadError?: Error): Promise<void> {
  const { name, cid } = version
  if (await usesUploadToken(context, name)) return await waitInAccount(context, version, context.flags.waitTimeout)
  const limit = Math.max(0, await minimumOf(context, cid))
  await waitUntilSafe(context, cid, { limit, timeout: context.flags.waitTimeout, isUploaded: true, uploadError })
}

const minimumOf = async ({ client, signal }: CtlContext, cid: string): Promise<number> =>
  asInteger((await client.allocation(cid, { signal }))['replication_factor_min'], 'replication_factor_min')

/**
 * Fails for an unchanged version if its upload would have failed, so that repeating a failed command does not report
 * success. An upload of content that is kept everywhere only skips the machines that are down.
 */
async function requireUploaded (context: CtlContext, cid: string): Promise<void> {
  const verdict = await verdictOf(context, [cid])
  const error = verdictError(verdict)
  if (verdict === undefined || error === undefined) return
  const [file] = verdict.short
  if (file === undefined) throw error
  const onlySkips = file.state === 'at_risk'
    && Object.values(file.missing).every((reason) => reason === 'offline' || reason === 'unresponsive')
  const isOldVersion = file.state === 'at_risk' && (file.named?.degraded ?? 0) > 0
  if (isOldVersion || (onlySkips && await minimumOf(context, cid) < 0)) return warnOfShortage(context, verdict)
  throw error
}
