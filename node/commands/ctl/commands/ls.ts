/** `pinswarm ls`. */
import { clientOf } from '../../../../src/api/client/client-of.ts'
import { healthApi } from '../../../../src/api/definitions/health.ts'
import { absenceText, absentOf, awayNote } from '../../../../src/api/overview/absence.ts'
import { formatBytes } from '../../../../src/api/overview/format.ts'
import { stateTexts } from '../../../../src/api/overview/phrases.ts'
import { readingBackup } from '../backup/backup-flags.ts'
import { command, isForPerson } from '../command.ts'
import { useIdentityFlag } from '../decrypt-flags.ts'
import { formatDate, table, wrapped } from '../format/table.ts'
import type { Item } from '../listing/items.ts'
import { type Context, flags, Listing } from '../listing/listing.ts'
import { PartlyFailedError } from '../many.ts'
import { loadInventory, loadMembers, unlessUnsupported } from '../overview.ts'

/** The number of rows that are aligned and printed together. */
const pageSize = 10_000
/** The interval in ms at which the progress of a search through folders is shown. */
const progressInterval = 500

interface RowFormat {
  /** True on a terminal, where encrypted items and those that wait for a portable server are marked. */
  readonly marks: boolean
  readonly isBackup: boolean
}

function rowOf (
  { name, kind, size, stored, time, conflicts = 0, encrypted, own }: Item,
  { marks, isBackup }: RowFormat
): readonly string[] {
  const { state = own?.state ?? 'unknown', copies = 0, minimum = 0, single_host: isSingleHost = false } = stored ?? {}
  const mark = marks && encrypted === true ? ['encrypted'] : []
  return [
    kind === 'folder' ? `${name}/` : name,
    size === null ? '-' : formatBytes(size),
    stored === undefined ? '-' : copies < minimum ? `${copies} of ${minimum}` : String(copies),
    [
      state === 'safe' && copies === 1 ? 'one copy' : marks && stored?.waiting === true ? 'waiting' : stateTexts[state],
      ...isSingleHost ? ['one computer'] : [],
      ...conflicts > 0 ? ['conflict'] : [],
      ...mark
    ].join(', '),
    // The list of a backup has no column for the state.
    [formatDate(time), ...isBackup ? mark : []].join(', ')
  ]
}

async function noFilesText ({ client, signal, program }: Context): Promise<string> {
  const sync = await unlessUnsupported(clientOf(healthApi, client, { signal }).sync())
  return sync?.lostChanges === true
    ? `The list of files is empty, but it has lost changes. For the remedy, run: ${program} health replication\n`
    : `No files yet. To add one, run: ${program} add FILE\n`
}

/** Says which portable servers are away, or which servers a portable one misses. A failure is ignored, because the list is complete. */
async function noteAbsence (context: Context): Promise<void> {
  const members = await loadMembers(context).catch(() => undefined)
  if (members?.some(({ state, isTab }) => state !== 'present' && !isTab) !== true) return
  const inventory = await loadInventory(context).catch(() => undefined)
  const unreached = absentOf(inventory, 'unreached')
  const note = unreached.length > 0
    ? `${absenceText(unreached, 'out of reach', formatDate)}.`
    : inventory && awayNote(inventory, 'item', formatDate)
  if (note !== undefined) context.err(`\n${wrapped(note)}`)
}

/** Prints the items, and returns their number. If the listing fails or is cancelled, prints the items found so far. */
async function print (context: Context, listing: Listing, argument: string | undefined): Promise<number> {
  const { out, backup } = context
  const format = { marks: isForPerson(context), isBackup: backup !== undefined }
  const rows: Array<readonly string[]> = []
  // The columns COPIES and STATE do not apply to a backup.
  const columnsOf = (row: readonly string[]): readonly string[] => backup === undefined ? row : row.toSpliced(2, 2)
  let count = 0
  const flush = async (): Promise<void> => {
    const lines = [...table(columnsOf(['NAME', 'SIZE', 'COPIES', 'STATE', 'ADDED']), rows.splice(0).map(columnsOf))]
    listing.clear()
    await out.text(lines.slice(count > pageSize ? 1 : 0).join(''))
  }
  try {
    for await (const item of listing.of(argument)) {
      count++
      if (out.encoding === 'json') {
        const { stored, time, own, pin: _, ...rest } = item
        const { copies = null, minimum = null, state = own?.state ?? 'unknown', single_host: singleHost, waiting } =
          stored ?? {}
        listing.clear()
        await out.value(
          {
            ...rest,
            copies,
            minimum,
            state,
            single_host: singleHost,
            waiting,
            added: time > 0 ? new Date(time).toISOString() : null
          },
          () => ''
        )
      } else if (rows.push(rowOf(item, format)) === pageSize) await flush()
    }
  } finally {
    listing.clear()
    if (rows.length > 0) await flush()
  }
  return count
}

export const ls = command({
  usage: '[NAME[/path]]',
  description:
    `Lists the files of the cluster, or the contents of a folder, with size, copies, state and date. Other pinswarm commands accept the names as they are listed.

If several files have the same name, each is listed as NAME@TAG, the newest first. The tag of a file never changes.

A published name has one row, which reads /name/NAME if a file has that name too. NAME@VERSION selects a version by its ID from \`name log\`, or the newest kept one up to a date or duration, such as 2027-01-06 or 3d. An upload token lists only its own names, without their copies.

On a terminal, the state "waiting" means that a file lacks copies only because a portable machine is away. Other output calls it at risk.

An encrypted name can have hidden file names. To list them on another computer than the one that created it, give --identity once.

--search compares the names of whole files and folders. With -r, it also reads every folder, and shows its progress. Ctrl-C then prints the results so far.`,
  examples: [
    ['ls', 'list all files'],
    ['ls photos/2024', 'list a folder'],
    ['ls photos --search cat', 'search a folder and its subfolders'],
    ['ls -r --search cat', 'search inside all folders'],
    ['ls --backup /mnt/usb/cluster photos', 'list a folder in a backup, without a cluster']
  ],
  flags,
  ...readingBackup<typeof flags>(async (context) => {
    const { args: [argument], flags: { search, recursive }, err, backup } = context
    await useIdentityFlag(context)
    const listing = new Listing(context)
    const readsFolders = recursive || (argument !== undefined && search !== '')
    const timer = readsFolders ? setInterval(() => listing.showProgress(), progressInterval) : undefined
    const count = await print(context, listing, argument).finally(() => clearInterval(timer))
    if (listing.failures > 0) {
      throw new PartlyFailedError('the list may be incomplete, because some content could not be read')
    }
    if (backup !== undefined && isForPerson(context)) err(`${backup.hint}\n`)
    if (backup === undefined && count > 0 && isForPerson(context)) await noteAbsence(context)
    const hint = search !== '' && argument === undefined && !recursive ? ' To search inside folders too, add -r.' : ''
    if (count > 0) return hint !== '' && isForPerson(context) ? err(`${hint.trim()}\n`) : undefined
    if (search !== '') err(`No name contains ${JSON.stringify(search)}.${hint}\n`)
    else if (argument === undefined && backup === undefined) err(await noFilesText(context))
  })
})
