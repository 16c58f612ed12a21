/** `ipfs-cluster-ctl pin restore`. */
import { plural } from '../../../../../src/base/encoding/counts.ts'
import type { JsonObject } from '../../../../../src/base/encoding/go/json.ts'
import { asObject, asText } from '../../../../../src/base/encoding/go/json.ts'
import { isForbidden } from '../../../../client/upload-token.ts'
import { isPinswarm } from '../../../cli/command.ts'
import { quoted } from '../../../invocation.ts'
import { command, type CtlContext, text, toggle, UsageError } from '../../command.ts'
import { printResults, supported } from '../../editing.ts'
import { duration } from '../../flags/duration.ts'
import { filterFlags, filterOf, listWithVersions } from '../../flags/selection.ts'
import { failOn } from '../../lists/lists.ts'
import { cidsToRestore, isRemovedName, nameOfPin } from '../../lookup/removed-pins.ts'
import { pathRestoreAdvice } from '../../lookup/restore-advice.ts'

const formatPin = (pin: JsonObject): string => `${asText(pin['cid'], 'cid')} | ${nameOfPin(pin)}`

const formatRemoved = (pin: JsonObject): string =>
  `${formatPin(pin)} | Removed: ${asText(pin['removed_at'], 'removed_at').slice(0, 19)}Z\n`

const missingNote = (dryRun: boolean): string =>
  `A file marked "content missing" ${
    dryRun ? 'would be' : 'is'
  } back in the pinset, but no former holder has all of its blocks, `
  + 'usually because of a garbage collection. It stays unreadable unless another IPFS node provides them. '
  + `Add the original files again${dryRun ? '' : ', or remove the file with "pin rm CID"'}.\n`

/** Validates `--since`. A duration is sent as such, so that only the clock of the peer matters. */
function sinceOf (given: string): string | undefined {
  if (given === '') return undefined
  return given.includes(':') ? given : `${duration('').read(given, 'since', 0)}ms`
}

/**
 * Rethrows an error, or points to `restore` if the argument that matched no removed file is a backup. An upload token
 * cannot list the removed files, but may use `name restore`.
 */
async function explainFailure (
  context: CtlContext,
  [folder = '']: readonly string[],
  cause: unknown
): Promise<never> {
  const advice = isForbidden(cause) ? await pathRestoreAdvice(context, folder) : undefined
  if (advice !== undefined) throw new UsageError(advice, { cause })
  const { listFolderOf } = await import('../../../../features/backup/backup-folder.ts')
  if (!(cause instanceof UsageError) || await listFolderOf(folder).then(() => false, () => true)) throw cause
  throw new UsageError(
    `${folder} is a backup. To bring back its files, run: ${context.sameMachine} restore ${quoted(folder)}`,
    { cause }
  )
}

export const pinRestore = command({
  usage: '[NAME|CID]…',
  description:
    `Adds removed files again, with their options and their former holders. Each server remembers removed files for 30 days.
Select them by CID, or with --since and the filters. Existing files are never changed, and restored files are not shared.

pinswarm also accepts the NAME of a removed file, or NAME@VERSION. A published name selects the versions of its last
removal or, with --since, of all removals since then. NAME@2027-01-06 or NAME@3d selects the newest version up to then.

The content survives until a garbage collection deletes it. Each file is reported with "content present" if a former
holder has all of it, "missing" if none has, and "unknown" if a holder is offline, runs Go or takes too long to check.
A file with missing content is restored too, in case another IPFS node provides it; the exit code is then 1.

To bring back a file or folder inside a published name, use "name restore". For the files of a backup, use "restore".`,
  examples: [
    ['pin restore --list', 'list the removed files, latest first'],
    ['pin restore QmT78z…', 'restore one file'],
    ['pin restore --since 1h --dry-run', 'show which files and content can be restored'],
    ['pin restore --since 2d --name-prefix photos/', 'restore the matching files']
  ],
  flags: {
    since: text('duration|time', 'only files removed within this duration, such as 1h, or since this RFC 3339 time'),
    ...filterFlags,
    includeExpired: toggle('also restore files whose expiry has passed, without an expiry; implied for a CID'),
    list: toggle('list the removed files instead of restoring them'),
    dryRun: toggle('show the result without changing anything; the exit code is the same as without this flag')
  },
  run: async (context) => {
    const { client, args, flags, out, err, signal } = context
    const { dryRun, includeExpired } = flags
    const selection = { ...filterOf(flags), since: sinceOf(flags.since) }
    const hasCid = args.some((each) => !isRemovedName(context, each))
    const hasFilter = flags.list || filterOf(flags) !== undefined
    if (hasCid && (hasFilter || selection.since !== undefined)) {
      throw new UsageError('--list, --since and the filters cannot be used with a CID')
    }
    if (args.length > 0 && hasFilter) throw new UsageError('--list and the filters cannot be used with a name')
    if (flags.list) {
      const removed = listWithVersions(selection, (each) => client.removedPins({ ...each, signal }))
      return await out.values(supported(removed), formatRemoved)
    }
    if (args.length === 0 && selection.since === undefined) {
      throw new UsageError('give a CID or --since. To see the removed files, use --list')
    }
    const counts = new Map<string, number>()
    const format = ({ outcome, pin, content, expiry_cleared: isCleared }: JsonObject): string => {
      const state = asText(content ?? outcome, 'content')
      counts.set(state, (counts.get(state) ?? 0) + 1)
      if (outcome !== 'restored') return ''
      return `${formatPin(asObject(pin, 'pin'))} | content ${state}${isCleared === true ? ' | expiry removed' : ''}`
    }
    const cids = await cidsToRestore(context, args, selection.since)
      .catch(async (cause: unknown) => await explainFailure(context, args, cause))
    const restore = (pins: typeof cids | typeof selection) =>
      client.pinRestore(pins, { dryRun, includeExpired, signal })
    const failed = await printResults(args.length > 0 ? restore(cids) : listWithVersions(selection, restore), {
      total: cids.length,
      labels: {
        restored: dryRun ? 'would be restored' : 'restored',
        exists: 'already pinned',
        expired: 'expired and skipped (see --include-expired)'
      },
      format
    }, context)
    const [missing = 0, unknown = 0] = [counts.get('missing'), counts.get('unknown')]
    if (!dryRun && isPinswarm(context.program) && (counts.has('present') || unknown > 0)) {
      err('Restored content is not shared. If it had links, share it again.\n')
    }
    if (unknown > 0) err(`The content of ${plural(unknown, 'file')} could not be checked. Follow it with "status".\n`)
    if (missing > 0) err(missingNote(dryRun))
    failOn([
      ...failed > 0 ? [`${plural(failed, 'file')} failed`] : [],
      ...missing > 0 ? [`the content of ${plural(missing, 'file')} is missing`] : []
    ], dryRun ? 'would be restored' : 'was restored')
  }
})
