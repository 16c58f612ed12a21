/** `get --update`: prints each change, and what remains different. */
import { basename } from 'node:path'
import { formatCount, plural } from '../../../../src/base/encoding/counts.ts'
import { printable } from '../../../../src/base/encoding/printable.ts'
import { shortList } from '../../../../src/base/format-list.ts'
import { note } from '../../../client/notes.ts'
import { updateFolder, type UpdateFolderOptions } from '../../../folders/library/update.ts'
import type { UpdateRequest, UpdateResult } from '../../../folders/receive/update.ts'
import type { Outcome } from '../../../folders/receive/updater.ts'
import type { CtlContext } from '../command.ts'
import { humanBytes } from '../format/humanize.ts'
import { isInteractive, statusLine } from '../progress/progress.ts'
import { requireExact } from './report.ts'

function summaryOf ({ added, replaced, adjusted, unchanged, kept }: Record<Outcome, number>): string {
  const counts = { added, replaced, ...adjusted > 0 && { adjusted }, unchanged, ...kept > 0 && { kept } }
  return Object.entries(counts).map(([outcome, count]) => `${formatCount(count)} ${outcome}`).join(', ')
}

/** Updates the local copy of a target. Throws if any entry still differs afterwards. */
export async function runUpdate (context: CtlContext, request: UpdateRequest): Promise<void> {
  const [{ dryRun }, seen] = [request, {} as { path?: string, result?: UpdateResult }]
  const counts = { added: 0, replaced: 0, adjusted: 0, unchanged: 0, kept: 0 }
  let received = 0
  const status = isInteractive() ? statusLine(context.err) : undefined
  const err = (text: string): void => {
    status?.clear()
    context.err(text)
  }
  let timer: NodeJS.Timeout | undefined
  const command: UpdateFolderOptions['command'] = {
    request,
    onPath: (path) => {
      seen.path = path
      timer = status && setInterval(() => status.update(`${summaryOf(counts)}, ${humanBytes(received)} received`), 200)
    },
    onBytes: (bytes) => void (received += bytes),
    onOutcome: async (change, relative, isFolder) => {
      counts[change]++
      if (change === 'unchanged') return
      const shown = (relative || basename(seen.path ?? '')).toWellFormed() + (isFolder ? '/' : '')
      status?.clear()
      // In text, the kept entries are listed at the end, with their reasons.
      await context.out.value(
        { change, path: shown },
        () => change === 'kept' ? '' : `${change.padEnd(9)}${printable(shown)}\n`
      )
    },
    onUpdated: (result) => seen.result = result
  }
  await updateFolder(context.client, request.output, { name: request.name, context: { ...context, err }, command })
    .finally(() => {
      clearInterval(timer)
      status?.clear()
    })
  const [{ path = '' }, { deviations = [], removed = [], own = [], trash } = {}] = [seen, seen.result]
  note(context, `${summaryOf(counts)}.${dryRun ? ' This was a dry run, so nothing was changed.' : ''}`)
  if (trash?.count) {
    note(
      context,
      `${plural(trash.count, 'replaced file stays', 'replaced files stay')} in ${trash.path} for 30 days.`
    )
  }
  if (removed.length > 0) {
    note(
      context,
      `Removed or moved by someone else, and left alone here: ${shortList(removed)}`,
      'A publish adds them again only if you change them.'
    )
  }
  if (own.length > 0) {
    note(context, `Only on this computer, and left alone: ${shortList(own)}`, 'A publish of the folder may add them.')
  }
  requireExact(
    deviations.map((each) => ({ ...each, entry: each.entry || basename(path) })),
    context.err,
    `the ${dryRun ? 'dry run' : 'update'} has finished, but`
  )
}
