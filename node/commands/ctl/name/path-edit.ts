/** Publishes a change to some paths of a name, for `name put`, `name mv` and `name rm --path`. */
import type { UploadEntries } from '../../../../src/api/client/requests/upload.ts'
import { errorText } from '../../../../src/base/component.ts'
import { segmentsOf } from '../../../../src/content/adder/tree.ts'
import { commitChange } from '../../../../src/content/versions/commit.ts'
import { headsOf } from '../../../../src/content/versions/history.ts'
import type { NameSource, NameState, NameVersion } from '../../../../src/content/versions/names.ts'
import { withoutConflicts } from '../../../client/merge-heads.ts'
import { writingCipher } from '../../../client/name-keys.ts'
import { note } from '../../../client/notes.ts'
import { type SendOptions, sendVersion } from '../../../client/send-version.ts'
import { StoredPaths } from '../../../client/stored-paths.ts'
import { publishOptionsOf } from '../../../client/version-options.ts'
import { rootOf } from '../../../client/versions.ts'
import type { Totals } from '../../../folders/disk/files.ts'
import { brokenLinkNotes, isSite, storedSiteNotes } from '../../../folders/send/site-checks.ts'
import { type CommandContext, UsageError } from '../command.ts'
import { printNotes } from '../commands/share/targets.ts'
import { requireName } from '../lookup/requests.ts'
import { effectsOf } from '../publish/before.ts'
import { type versionFlags } from '../publish/flags.ts'
import { orShortVersion, type Outcome, reportVersion } from '../publish/outcome.ts'

type Context = CommandContext<typeof versionFlags>

export interface PathEdit {
  /** Opens the edit. It is called again if the request is repeated. */
  readonly source: () => NameSource<UploadEntries>
  readonly options?: SendOptions
  readonly uploaded?: Totals
  /** The new paths that may be symbolic links. A warning names those that a site cannot serve. */
  readonly links?: readonly string[]
  /** A sentence to print instead of the counts of changed files. */
  readonly summary?: string
  /** Prints further notes and warnings about the new version. */
  readonly check?: (version: NameVersion) => Promise<void>
}

/** Normalizes the path of a file or folder inside a name. Throws if it is the top folder. */
export function innerPath (text: string): string {
  const path = segmentsOf(text).join('/')
  if (path !== '') return path
  throw new UsageError(`the path ${JSON.stringify(text)} names nothing inside the name. Give one such as notes/a.txt`)
}

/** Returns true if a destination is written as a folder, as `a/` and `.` are. */
export const isWrittenAsFolder = (target: string): boolean => /(?:^|\/)\.?$/.test(target)

/**
 * Returns the path of an entry called `name` that goes to `target`, spelled as in `stored`. The entry goes into `target`
 * if that is written as a folder, or, with `entersFolder`, if it is a stored one. Otherwise, `target` is the path itself.
 */
export async function destinationOf (
  target: string,
  name: string,
  stored: StoredPaths | undefined,
  entersFolder = true
): Promise<string> {
  if (target === '') throw new UsageError('the destination is empty. For the top folder, use "/"')
  const spelled = async (text: string): Promise<string> => {
    const path = segmentsOf(text).join('/')
    return await stored?.spelled(path) ?? path
  }
  const path = await spelled(target)
  const isFolder = isWrittenAsFolder(target) || (entersFolder && await stored?.folderAt(path) !== undefined)
  return isFolder ? await spelled(`${path}/${name}`) : path
}

/** Prints the result. The version is already published, so a failure to read it is printed instead of thrown. */
async function report (
  context: Context,
  { uploaded, links = [], summary, check }: PathEdit,
  outcome: Outcome,
  before: NameState | undefined
): Promise<void> {
  const { version } = outcome
  try {
    await check?.(version)
    if (isSite(version.name)) {
      const [stored, broken] = [new StoredPaths(context, version), [] as string[]]
      for (const path of links) if (!await stored.isServed(path)) broken.push(path)
      printNotes(context, [...await storedSiteNotes(rootOf(context, version)), ...brokenLinkNotes(broken)])
    }
  } catch (error) {
    note(context, `The new version could not be read: ${errorText(error)}`)
  }
  if (summary !== undefined && context.out.encoding === 'text') note(context, summary)
  const effects = await effectsOf(context, before, version, summary === undefined)
  await reportVersion(context, { ...outcome, ...uploaded && { uploaded }, changes: effects.changes, effects }, before)
}

/**
 * Publishes the edit that `prepare` derives from the state of a name, after merging its conflicts. Without a state, it
 * creates the name. If another client changes or creates the name first, the edit is prepared again for the new state,
 * so that both changes are kept. Returns the edit that was applied, and its version.
 */
export async function editName<State extends NameState | undefined, Edit extends PathEdit> (
  context: Context,
  name: string,
  found: State,
  prepare: (state: State | NameState) => Promise<Edit>
): Promise<{ readonly edit: Edit, readonly version: NameVersion }> {
  return await commitChange<State | NameState, { edit: Edit, version: NameVersion }>(found, async (given) => {
    const nameCipher = given && await writingCipher(context, given.current)
    const state = given && await withoutConflicts(context, given)
    const edit = await prepare(state ?? given)
    const replaces = headsOf(state).map(({ cid }) => cid)
    const options = { ...publishOptionsOf(context.flags, state), nameCipher, ...edit.options, replaces }
    const outcome = await sendVersion(context, name, edit.source, options).catch(orShortVersion(context, name))
    await report(context, edit, outcome, state)
    return { edit, version: outcome.version }
  }, async (_, state) => {
    const latest = await requireName(context, name)
    if (state?.current.shared === true && !latest.current.shared) {
      throw new UsageError('the name was unshared in the meantime, so nothing was published. Try again without --share')
    }
    // The user chose --share for a new name, and not for the files of whoever created it first.
    if (state === undefined && context.flags.share && !latest.current.shared) {
      throw new UsageError('someone else created the name in the meantime without sharing it, so nothing was published')
    }
    context.err('The name was changed in the meantime. Applying the change to the new version.\n')
    return latest
  })
}
