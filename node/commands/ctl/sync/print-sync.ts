/** Prints the result of `pinswarm sync`. */
import { versionJson } from '../../../../src/api/definitions/names.ts'
import { formatBytes } from '../../../../src/api/overview/format.ts'
import { formatCount, plural } from '../../../../src/base/encoding/counts.ts'
import { printable } from '../../../../src/base/encoding/printable.ts'
import type { NameState } from '../../../../src/content/versions/names.ts'
import { versionId } from '../../../../src/content/versions/version-ids.ts'
import { copyText } from '../../../client/merge-heads.ts'
import { note } from '../../../client/notes.ts'
import type { SyncFolderResult } from '../../../folders/library/sync.ts'
import type { FolderChange } from '../../../folders/library/types.ts'
import type { CtlContext } from '../command.ts'
import { printEffects } from '../publish/print-changes.ts'

/** The number of changes that are listed for each direction. Those that take something away come first. */
const maxListed = 20
const order: ReadonlyArray<FolderChange['change']> = ['removed', 'changed', 'moved', 'added']

interface Run {
  /** The name before the sync. */
  readonly before: NameState | undefined
  readonly isDryRun: boolean
}

function linesOf (direction: string, changes: readonly FolderChange[], limit: number): readonly string[] {
  const sorted = changes.toSorted((one, other) => order.indexOf(one.change) - order.indexOf(other.change))
  const lines = sorted.slice(0, limit).map(({ change, path, from, isFolder }) =>
    `${change.padEnd(9)}${
      [...from === undefined ? [] : [from], path].map((each) => each + (isFolder ? '/' : '')).join(' -> ')
    }`
  )
  if (changes.length > limit) lines.push(`and ${formatCount(changes.length - limit)} more`)
  return lines.map((line) => direction.padEnd(10) + line)
}

function summaryOf (
  { name, version, outgoing, incoming, problems }: SyncFolderResult,
  { before, isDryRun }: Run
): string {
  const [sent, received] = [plural(outgoing.length, 'change'), formatCount(incoming.length)]
  if (isDryRun || version === undefined) {
    return `${
      before === undefined
        ? `This would create the name ${name}, and send ${sent}`
        : `This would send ${sent} and receive ${received}`
    }.`
  }
  const at = `version ${versionId(version, before?.versions)}${
    version.writer === undefined ? '' : `, by ${version.writer}`
  }`
  if (before === undefined) return `Created the name ${name} as ${at}.`
  if (outgoing.length + incoming.length + problems.length === 0) return `${name} is in sync at ${at}.`
  return `Sent ${sent} and received ${received}. ${name} is at ${at}.`
}

const changeJson = ({ change, path, from, isFolder }: FolderChange) => ({
  change,
  path: path.toWellFormed(),
  from: from?.toWellFormed(),
  isFolder
})

export async function printSync (context: CtlContext, result: SyncFolderResult, run: Run): Promise<void> {
  const { name, version, changed, outgoing, incoming, copies, problems, newlyPublic, trash } = result
  const [limit, isDryRun] = [run.isDryRun ? Infinity : maxListed, run.isDryRun]
  await context.out.value(
    {
      version: version === undefined ? null : versionJson.encode(version),
      changed,
      outgoing: outgoing.map(changeJson),
      incoming: incoming.map(changeJson),
      problems: problems.map(({ path, reason }) => ({ path: path.toWellFormed(), reason })),
      trash: { ...trash }
    },
    () =>
      [
        ...linesOf(isDryRun ? 'send' : 'sent', outgoing, limit),
        ...linesOf(isDryRun ? 'receive' : 'received', incoming, limit),
        summaryOf(result, run)
      ].map((line) => `${printable(line.toWellFormed())}\n`).join('')
  )
  note(context, ...copies.slice(0, limit).map((copy) => copyText(copy, isDryRun ? 'would be' : 'is now')))
  printEffects(context, name, { newlyPublic }, isDryRun)
  if (trash.files > 0) {
    note(
      context,
      `The trash contains ${plural(trash.files, 'file')} (${
        formatBytes(trash.bytes)
      }), which it keeps for 30 days: ${trash.path}`
    )
  }
}
