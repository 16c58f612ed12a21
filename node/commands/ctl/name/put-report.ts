/** Prints what `name put` has replaced or renamed, or what it would do. */
import { plural } from '../../../../src/base/encoding/counts.ts'
import { splitPath } from '../../../../src/content/ipfs/dag/path-below.ts'
import type { Change } from '../../../../src/content/versions/changes.ts'
import type { NameState, NameVersion, PublishOptions } from '../../../../src/content/versions/names.ts'
import { versionId } from '../../../../src/content/versions/version-ids.ts'
import { checkLimits, settingsFor, validateOptions } from '../../../../src/features/publishing/publish-rules.ts'
import { SharedContentCheck } from '../../../../src/features/publishing/shared-content.ts'
import { note } from '../../../client/notes.ts'
import { type StoredPaths } from '../../../client/stored-paths.ts'
import type { Placement } from '../../../folders/put/placements.ts'
import { quoted } from '../../invocation.ts'
import { type CtlContext, UsageError } from '../command.ts'
import { printChanges } from '../publish/print-changes.ts'

export const replacedPaths = (placements: readonly Placement[]): readonly string[] =>
  placements.flatMap(({ effect, path }) => effect === 'replaced' ? path : [])

/** Says that some of the files in the way may be equal to the local ones, if that is unknown. */
export function printUncompared (context: CtlContext, placements: readonly Placement[]): void {
  const { length } = placements.filter(({ isUncompared }) => isUncompared)
  if (length === 0) return
  note(
    context,
    `${
      plural(length, 'stored file is encrypted, and counts', 'stored files are encrypted, and count')
    } as different. To skip the files that are already stored, add --identity KEYFILE.`
  )
}

/** Names each copy and each replaced file, and the command that gets a replaced file back. */
export function printPlacements (
  context: CtlContext,
  placements: readonly Placement[],
  before: NameState | undefined,
  version: NameVersion
): void {
  for (const { path, effect, insteadOf, isUncompared } of placements) {
    if (insteadOf === undefined) continue
    const verb = effect === 'present' ? 'is already stored' : 'was stored'
    note(context, `${insteadOf} ${isUncompared ? 'exists' : 'has other content'}, so your file ${verb} as ${path}`)
  }
  printUncompared(context, placements)
  const replaced = replacedPaths(placements)
  const [first] = replaced
  if (first === undefined || before === undefined) return
  for (const path of replaced) note(context, `Replaced ${path}`)
  const earlier = `${before.name}@${versionId(before.current, [version, ...before.versions])}/${first}`
  note(
    context,
    `To get ${replaced.length === 1 ? 'the' : 'an'} earlier file back while its version is kept, run${
      replaced.length === 1 ? '' : ' for example'
    }: ${context.program} get ${version.recipientsHash === undefined ? '' : '--identity KEYFILE '}${quoted(earlier)}`
  )
  note(context, 'To store a file beside a different one of the same name, use --keep-both.')
}

/** Throws if a file would take the place of a folder, or the other way round, as a server would. */
async function requireFit (placements: readonly Placement[], stored: StoredPaths | undefined): Promise<void> {
  const notFolder = (path: string): Error =>
    new UsageError(`${path === '' ? 'the content' : JSON.stringify(path)} is not a folder`)
  for (const { found, path, effect } of placements) {
    if (effect === 'blocked' && found.kind === 'directory') throw notFolder(path)
    if (effect === 'blocked') throw new UsageError(`${JSON.stringify(path)} is a folder. Remove it first`)
    for (let parent = found.relative === '' ? path : ''; parent !== '';) {
      parent = splitPath(parent)[0]
      if (await stored?.cidAt(parent) && !await stored?.folderAt(parent)) throw notFolder(parent)
    }
  }
}

/** Lists the changes as `publish --dry-run` does. Throws if a server would refuse the paths or the options. */
export async function previewPlacements (
  context: CtlContext,
  name: string,
  { placements, stored, state, options }: {
    readonly placements: readonly Placement[],
    readonly stored: StoredPaths | undefined,
    readonly state: NameState | undefined,
    readonly options: PublishOptions
  }
): Promise<void> {
  validateOptions(options)
  const { hidden } = settingsFor(state, options)
  await requireFit(placements, stored)
  const changed = placements.filter(({ effect }) => effect !== 'present')
  const check = options.share === true ? new SharedContentCheck(name, hidden) : undefined
  for (const { path } of changed) check?.path(path)
  if (state !== undefined && changed.length > 0) checkLimits(state, state.current.size, options)
  const parents = new Set(changed.flatMap(({ path }) => path === '' ? [] : splitPath(path)[0]))
  async function* changes (): AsyncGenerator<Change> {
    for (const { found, path, effect } of changed) {
      const change = effect === 'replaced' ? 'changed' : 'added'
      yield { change, path, isFolder: found.kind === 'directory', isLeaf: !parents.has(path) }
    }
  }
  await printChanges(context, name, changes())
  printUncompared(context, placements)
  context.err('This was a dry run, so nothing was published.\n')
}
