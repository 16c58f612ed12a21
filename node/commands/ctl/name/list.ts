/** `pinswarm name ls` and `name log`. */
import { namesApi } from '../../../../src/api/definitions/names.ts'
import { formatBytes } from '../../../../src/api/overview/format.ts'
import { formatCount, plural } from '../../../../src/base/encoding/counts.ts'
import { formatDuration } from '../../../../src/base/encoding/go/duration.ts'
import { printable } from '../../../../src/base/encoding/printable.ts'
import { attributeSettingsOf } from '../../../../src/content/versions/attribute-settings.ts'
import { calendarText } from '../../../../src/content/versions/calendar.ts'
import { day, headsOf, maxVersions, settingsOf } from '../../../../src/content/versions/history.ts'
import type { AttributeSettings, NameState, NameSummary, NameVersion } from '../../../../src/content/versions/names.ts'
import { hasMixedKeys } from '../../../../src/content/versions/recipients.ts'
import { sameContentId } from '../../../../src/content/versions/version-ids.ts'
import { rootOf } from '../../../client/versions.ts'
import { quoted } from '../../invocation.ts'
import { backupFlags, readingBackup } from '../backup/backup-flags.ts'
import { command, isForPerson } from '../command.ts'
import { namesIdentityFlag, useIdentityFlag } from '../decrypt-flags.ts'
import { formatDate, table } from '../format/table.ts'
import { namesStartingWith, requireName } from '../lookup/requests.ts'
import { prettyJson } from '../output.ts'
import { findPath, logPath } from './path-log.ts'
import { hiddenMark, printLog, type VersionRow } from './version-table.ts'

const privateNote =
  'A private name is not public, but every member of the cluster can read it, unless it is encrypted.\n'

/** Only a terminal shows `encrypted`, because scripts match the other two words. */
const accessOf = (version: NameVersion, isTerminal: boolean): string =>
  version.shared
    ? 'shared'
    : isTerminal && version.recipientsHash !== undefined
    ? `encrypted${hiddenMark(version)}`
    : 'private'

const summaryRow = (
  { name, current, conflicts, versionCount }: NameSummary,
  isTerminal: boolean
): readonly string[] => [
  name,
  formatBytes(current.size),
  formatCount(versionCount),
  formatDate(current.time ?? current.number),
  `${accessOf(current, isTerminal)}${conflicts.length > 0 ? `, ${plural(conflicts.length, 'conflict')}` : ''}`
]

export const ls = command({
  usage: '[prefix]',
  description: `Lists the names, with the size and date of their current versions.

${privateNote}On a terminal, an encrypted name is marked, and so are hidden file names. In JSON, its version has a recipients_hash, and with hidden file names a name_key.`,
  examples: [['name ls', 'list all names'], ['name ls site:', 'list the websites']],
  run: async (context) => {
    const { args: [prefix], out, err, program } = context
    const names = await namesStartingWith(context, prefix?.normalize())
    if (out.encoding === 'json') {
      for (const name of names) await out.text(prettyJson(namesApi.names.lines.encode(name)))
    } else if (names.length > 0) {
      const isTerminal = isForPerson(context)
      const rows = names.map((name) => summaryRow(name, isTerminal))
      await out.text([...table(['NAME', 'SIZE', 'VERSIONS', 'PUBLISHED', 'STATE'], rows)].join(''))
      if (isTerminal && names.some(({ current }) => accessOf(current, true) === 'private')) err(privateNote)
    } else if (prefix === undefined) err(`No names yet. To create one, run: ${program} publish FOLDER --name NAME\n`)
    else err(`No name starts with ${JSON.stringify(prefix)}.\n`)
  }
})

/** Returns the status of a version. `removed` applies when reading a backup, if only earlier snapshots have it. */
function roleOf ({ current, conflicts, versions }: NameState, { cid }: NameVersion): string {
  const isAmong = (some: readonly NameVersion[]): boolean => some.some((each) => each.cid === cid)
  return cid === current.cid ? 'current' : isAmong(conflicts) ? 'conflict' : isAmong(versions) ? 'replaced' : 'removed'
}

function versionRow (state: NameState, version: NameVersion, all: readonly NameVersion[]): VersionRow {
  const role = roleOf(state, version)
  const same = sameContentId(version, all)
  const notes = [
    role,
    ...role === 'current' && version.shared ? ['shared'] : [],
    ...same === undefined ? [] : [`same as ${same}`]
  ]
  return { version, size: formatBytes(version.size), note: notes.join(', '), json: { state: role } }
}

function settingsText (state: NameState, { storesMode, storesMtime }: AttributeSettings): string {
  const settings = settingsOf(state)
  const { keep, keepFor, allowsThinning, hidden } = settings
  const calendar = calendarText(settings)
  const stored = [storesMode && 'permissions', storesMtime && 'modification times'].filter(Boolean).join(' and ')
  const period = keepFor % day === 0 ? plural(keepFor / day, 'day') : formatDuration(keepFor)
  return `Keeps ${plural(keep, 'version')}${keepFor === 0 ? '' : `, and each for ${period} after it is replaced`}.\n`
    + (calendar === undefined ? '' : `${calendar}\n`)
    + (allowsThinning === true
      ? `At ${formatCount(maxVersions)} versions, a publish thins out the ones that are kept for ${period}.\n`
      : '')
    + 'Versions beyond that, and duplicates, are removed after a delay, by default an hour.\n'
    + (state.versions.length > keep
      ? 'A version also stays while it has a private link, or is the last one that\nfits on a full machine.\n'
      : '')
    + (stored === '' ? '' : `Stores ${stored}.\n`)
    + (state.current.nameKey === undefined ? '' : 'Hides the file names.\n')
    + (state.current.shared ? `Allows these hidden files: ${printable(hidden.join(', '))}\n` : '')
}

const logFlags = { ...namesIdentityFlag, ...backupFlags } as const

export const log = command({
  usage: '<NAME>[/path]',
  minArguments: 1,
  description:
    `Lists the versions of a name, the newest first. \`ls\`, \`get\` and \`cat\` read one of them as NAME@VERSION, or by time, as in NAME@2027-01-06 and NAME@3d. On a terminal and in JSON, the list also names the server through which each version was published.

With a path, lists only the versions in which that file or folder was added, changed or removed.

A conflict is a version that was published at the same time as the current one, through another machine. It is kept until an edit or \`sync\` merges both, or a plain publish or a rollback replaces them.

With --backup, the list also has the removed versions that earlier snapshots hold.`,
  examples: [
    ['name log photos', 'list the versions'],
    ['name log photos/2024/cat.jpg', 'find the versions of a file, also if it has been removed'],
    ['name log --backup /mnt/usb/cluster photos', 'list the versions in a backup']
  ],
  flags: logFlags,
  ...readingBackup<typeof logFlags>(async (context) => {
    const { args: [name], out, err, program } = context
    await useIdentityFlag(context)
    const { state, path } = await findPath(context, name ?? '') ?? { state: await requireName(context, name), path: '' }
    const { versions } = await context.backup?.withEarlier(state) ?? state
    if (path !== '') return await logPath(context, { ...state, versions }, path, (version) => roleOf(state, version))
    await printLog(context, versions.map((version) => versionRow(state, version, versions)), versions, 'STATE')
    if (out.encoding === 'json' || context.backup !== undefined) return
    err(settingsText(state, await attributeSettingsOf(state, rootOf(context, state.current).blockGet, context)))
    if (state.conflicts.length === 0) return
    if (hasMixedKeys(state)) {
      return err(
        'The conflict has other keys, so it cannot be merged. Whoever changed the keys must repeat that publish, with --change-recipients.\n'
      )
    }
    const rollback = `${program} name rollback ${printable(quoted(state.name))} VERSION`
    err(
      headsOf(state).some(({ shared }) => shared)
        ? `To resolve the conflict, run: ${rollback}${state.current.shared ? ' --share' : ''}\n`
        : `The next edit or sync merges the conflict. To keep only one version instead, run: ${rollback}\n`
    )
  })
})
