/** Removes published names, for `name rm` and `pin rm`. */
import { clientOf } from '../../../../src/api/client/client-of.ts'
import { nameCalls } from '../../../../src/api/client/names.ts'
import { recordStays } from '../../../../src/api/client/sharing/share-links.ts'
import { versionJson } from '../../../../src/api/definitions/names.ts'
import { sharingApi } from '../../../../src/api/definitions/sharing.ts'
import { toArray } from '../../../../src/base/async/to-array.ts'
import { plural } from '../../../../src/base/encoding/counts.ts'
import { asText } from '../../../../src/base/encoding/go/json.ts'
import { printable } from '../../../../src/base/encoding/printable.ts'
import type { NameState, NameVersion } from '../../../../src/content/versions/names.ts'
import { versionPrefix } from '../../../../src/content/versions/syntax.ts'
import { explainUnsupported } from '../../../client/send-version.ts'
import { usesUploadToken } from '../../../client/upload-token.ts'
import { quoted } from '../../invocation.ts'
import { type CtlContext, UsageError } from '../command.ts'
import { askToConfirm } from '../lists/lists.ts'
import { mentionJob } from './name-job.ts'
import { warnOfLinks } from './removed-pins.ts'
import { publishedPrefix } from './resolve.ts'
import { mentionUnreached } from './unreached.ts'

/** Prints the versions as JSON, or the summary as text. */
export async function printVersions (
  { out }: CtlContext,
  versions: readonly NameVersion[],
  summary: string
): Promise<void> {
  await out.value(versions.map(versionJson.encode), () => `${printable(summary)}\n`)
}

/**
 * Returns the arguments for a `pin restore` command that restores exactly these versions, and no versions that were
 * removed earlier.
 */
async function undoArguments (
  { client, signal }: CtlContext,
  name: string,
  versions: readonly NameVersion[]
): Promise<string> {
  const cids = new Set(versions.map(({ cid }) => cid))
  // If the records of the removed pins cannot be read, the undo command lists each CID instead.
  const records = await toArray(client.removedPins({ name: versionPrefix + name, signal })).catch(() => [])
  const own = records.filter(({ cid }) => cids.has(asText(cid, 'cid')))
  const since = asText(own.at(-1)?.['removed_at'], 'removed_at')
  const selected = records.filter((record) =>
    Date.parse(asText(record['removed_at'], 'removed_at')) >= Date.parse(since)
  )
  return own.length === cids.size && selected.length === cids.size
    ? `--since ${since} ${printable(quoted(publishedPrefix + name))}`
    : [...cids].join(' ')
}

/** Removes names with all of their versions, after one confirmation. */
export async function removeNames (
  context: CtlContext,
  names: readonly NameState[],
  isConfirmed: boolean
): Promise<void> {
  const { client, err, signal } = context
  const counts = new Map(names.map(({ name, versions }) => [name, versions.length]))
  const titles = Array.from(counts, ([name, count]) => `${printable(name)} with ${plural(count, 'version')}`)
  await warnOfLinks(context, names.flatMap(({ versions }) => versions.map(({ cid }) => cid)))
  // A token that may remove a name need not be allowed to read the sharing settings.
  const info = await clientOf(sharingApi, client, { signal }).sharing().catch(() => undefined)
  for (const { name, address, state, signer_left } of info?.ipns ?? []) {
    if (!counts.has(name) || state === 'detached' || signer_left === true) continue
    err(`${printable(`Removing ${name} detaches /ipns/${address}. ${recordStays}`)}\n`)
  }
  if (!isConfirmed && !await askToConfirm(`Remove ${titles.join(', ')}?`, context)) {
    throw new UsageError('not confirmed, so nothing was removed')
  }
  for (const name of counts.keys()) {
    const removed = await nameCalls(client).remove(name, { signal }).catch(explainUnsupported)
    await printVersions(context, removed, `Removed ${name} with ${plural(removed.length, 'version')}.`)
    await mentionJob(context, name)
    await printUndo(context, name, async () => await undoArguments(context, name, removed))
  }
  await mentionUnreached(context, { wasPublic: names.some(({ current }) => current.shared), isName: true })
}

/** Prints the command that restores removed versions, except for an upload token, which cannot restore. */
export async function printUndo (
  context: CtlContext,
  name: string,
  args: () => Promise<string> | string
): Promise<void> {
  if (await usesUploadToken(context, name)) return
  context.err(`To undo, run: ${context.sameMachine} pin restore ${await args()}\n`)
}
