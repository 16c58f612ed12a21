/** Prints the parts of a plan that the list of changes does not show. */
import { plural } from '../../../../src/base/encoding/counts.ts'
import { shortList } from '../../../../src/base/format-list.ts'
import type { NameState, NameVersion } from '../../../../src/content/versions/names.ts'
import { versionId } from '../../../../src/content/versions/version-ids.ts'
import type { DetailedPlan } from '../../../../src/features/folders/types.ts'
import { copyText } from '../../../client/merge-heads.ts'
import { note } from '../../../client/notes.ts'
import { optionOf } from '../../../folders/record/exclusions.ts'
import type { OpenFolder } from '../../../folders/send/open-folder.ts'
import type { Rescue } from '../../../folders/send/rescue.ts'
import type { FolderOptions } from '../../../folders/send/settings.ts'
import { quoted } from '../../invocation.ts'
import type { CtlContext } from '../command.ts'
import { printPaths } from './print-changes.ts'

/** Says what the folder remembers, and what this command changes about that. */
export function printSettings (
  context: CtlContext,
  { store, record, origin, content }: OpenFolder,
  { merge, exclude, ignoreFile, allowPlaintext, dryRun }: Pick<
    FolderOptions,
    'merge' | 'exclude' | 'ignoreFile' | 'allowPlaintext' | 'dryRun'
  >,
  isQuiet: boolean
): void {
  if (origin === 'foreign') {
    const keys = record.recipients?.length ? `, encrypted to ${record.recipients.join(', ')}` : ''
    note(
      context,
      `${content.path} has a record from elsewhere, for the name ${record.name}${keys}. It removes no file unless you confirm that.`
    )
  }
  if (record.plaintext.length > 0 && allowPlaintext === undefined && !isQuiet) {
    note(context, 'This folder publishes with --allow-plaintext.')
  }
  if (store.record.merges === true && merge === undefined && !isQuiet) {
    note(context, 'This folder publishes with --merge.')
  }
  if (store.record.merges === true && merge === false && !dryRun) {
    note(
      context,
      "This folder stops merging, so later publishes remove other people's files too, until you pass --merge."
    )
  }
  if (record.exclusions.length > exclude.length + ignoreFile.length && !isQuiet) {
    note(
      context,
      `This folder publishes with ${shortList(record.exclusions.map(optionOf))}. To drop one, use --unexclude.`
    )
  }
}

/** Lists the files of a rescue, and the pins that have or will have them. */
export function printRescue (
  context: CtlContext,
  { files, earlier, pinName }: Rescue,
  { options }: OpenFolder,
  isDryRun: boolean
): void {
  const [{ program }, verb] = [context, isDryRun ? 'would remove or revert' : 'removes or reverts']
  const print = (paths: readonly string[], place: string, pin: string): void => {
    note(context, `This publish ${verb} ${plural(paths.length, 'file')} that this folder never had. ${place} ${pin}:`)
    printPaths(context, paths, `${program} ls ${quoted(pin)}`)
  }
  for (const [{ name }, paths] of earlier) print(paths, 'Already kept in', name)
  if (files.size > 0) print([...files.keys()], isDryRun ? 'To be kept in' : 'Kept in', pinName)
  note(
    context,
    options.changeRecipients === true
      ? `These files are not encrypted to the new keys. Copy the ones that you need into the folder. To erase them afterwards, run "${program} rm" and "${program} pin erase" with the name of their pin.`
      : "To leave other people's files in the name, publish with --merge."
  )
}

/** Names the copies, the files that are not sent, and the excluded ones that stay public. */
export function printMerge (
  context: CtlContext,
  { copies, withheld, stillPublic, next }: DetailedPlan,
  isDryRun: boolean
): void {
  note(context, ...copies.map((copy) => copyText(copy, isDryRun ? 'would be' : 'is now')))
  if (withheld.length > 0) {
    note(
      context,
      `Not sent, because someone may have removed or replaced them in the name: ${shortList(withheld)}`,
      'To send them, use --confirm withdrawn.'
    )
  }
  if (stillPublic.length > 0) {
    const paths = stillPublic.slice(0, 20).map((path) => `--path ${quoted(path)}`).join(' ')
    note(
      context,
      `warning: these excluded entries are still public: ${shortList(stillPublic)}`,
      `To remove them, run: ${context.program} name rm ${quoted(next.name)} --share ${paths}`
    )
  }
}

/** Says what a change of recipients leaves readable, and how to erase it. `before` is undefined if unreadable. */
export function warnOfOldVersions (
  context: CtlContext,
  name: string,
  before: NameState | undefined,
  encryption: OpenFolder['encryption']
): void {
  const { program } = context
  const { keptHash, recipientsHash: newHash, nameCipher } = encryption ?? {}
  const keepsKeys = keptHash !== undefined
    && before?.versions.every((each) => each.recipientsHash === keptHash) === true
  const hadVisible = nameCipher !== undefined && before?.versions.some(({ nameKey }) => nameKey === undefined) === true
  if (keepsKeys && !hadVisible) {
    return note(context, ...newHash === keptHash ? [] : [`The added keys cannot read the earlier versions of ${name}.`])
  }
  const hasPlaintext = before?.versions.some(({ recipientsHash }) => recipientsHash === undefined)
  const exposure = hasPlaintext === undefined
    ? 'keep their plaintext or their old keys'
    : hasPlaintext
    ? 'keep their plaintext, which every member can read'
    : keepsKeys
    ? 'keep their visible file names'
    : 'can still be read with their old keys'
  note(
    context,
    `Warning: the earlier versions of ${name} ${exposure}. That also applies to rescued files and to backups.`,
    `To erase them, list them with "${program} name log ${quoted(name)}", and run this for each:`,
    `  ${program} name rm ${quoted(name)} VERSION`,
    `  ${program} pin erase ${quoted(`${name}@VERSION`)}`
  )
}

export function printNewCidsWarning (
  context: CtlContext,
  { name, current, versions }: NameState,
  version: NameVersion,
  isCertain: boolean
): void {
  const rollback = `${context.program} name rollback ${quoted(name)} ${
    versionId(current, [version, ...versions])
  } --share`
  note(
    context,
    `Warning: this upload ${
      isCertain ? 'gave' : 'may have given'
    } unchanged files or folders new CIDs, and links to their old CIDs no longer work. To restore them, run: ${rollback}`
  )
}
