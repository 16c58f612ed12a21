/** Asks the user for the decisions that a plan needs, or names the options that make them. */
import { type Confirmable, confirmable, type Decision } from '../../../../src/features/folders/types.ts'
import { isUnattended } from '../../../client/job-run.ts'
import { FolderDecisionError, type FolderPlan, type SendFolderOptions } from '../../../folders/library/types.ts'
import { quoted } from '../../invocation.ts'
import { type CtlContext, type Flag, repeated, UsageError } from '../command.ts'
import { wrapped } from '../format/table.ts'
import { askToConfirm, hasTerminal } from '../lists/lists.ts'

const confirmValues = confirmable.filter((kind) => kind !== 'replace' && kind !== 'shrink')

/** The option that overrules each doubt. */
const options = new Map<Decision['kind'], string>([
  ...confirmValues.map((kind) => [kind, `--confirm ${kind}`] as const),
  ['replace', '--merge=false'],
  ['shrink', '--allow-shrink']
])

export const confirmFlag: Flag<readonly Confirmable[]> = {
  ...repeated('decision', 'go on although the command has stopped to ask; its error names the value. Can be repeated'),
  initial: [],
  read: (given, _name, before) => {
    const kind = confirmValues.find((each) => each === given)
    if (kind === undefined) throw new UsageError(`--confirm must be one of ${confirmValues.join(', ')}`)
    return [...before, kind]
  }
}

/** The command that has made a plan, and the path that it was given. */
export interface Source {
  readonly verb: 'publish' | 'sync'
  readonly path: string
}

/** Returns the safe way to resolve a doubt, if there is one besides overruling it. */
function remedyOf (
  { program }: CtlContext,
  kind: Decision['kind'],
  { verb, path }: Source,
  { name, isEncrypted }: FolderPlan
) {
  const update = `${program} get --update ${quoted(name)} -o ${quoted(path)}${isEncrypted ? ' --identity KEYFILE' : ''}`
  const remedies: Record<Decision['kind'], string> = {
    behind: `Publish without new keys, and then run: ${update}`,
    duplicates: `If they are different files, move them into a subfolder. Otherwise, first run: ${update}`,
    excluded: `To leave them out, ${verb} with --exclude and their new paths`,
    'ignore-file': 'Correct the file',
    join: 'Check the name',
    leftovers: '',
    mount: 'Mount them',
    older: `To get the newer files back, run "${update}"`,
    record: isEncrypted
      ? 'Check that the folder is complete, and that these keys are yours'
      : 'Check that the folder is complete',
    replace: "To keep other people's changes, add --merge",
    rollback: `To see who did that, run "${program} name log ${quoted(name)}"`,
    shrink: '',
    unseen: `To share all of the name, first run: ${program} name set ${quoted(name)} --share`,
    withdrawn: verb === 'sync'
      ? 'To leave the name as it is, move the files out of this folder'
      : `To leave the name as it is, move them out of this folder, and run "${update}"`
  }
  return remedies[kind]
}

const capitalized = (text: string): string => text.replace(/^[a-z]/, (letter) => letter.toUpperCase())
const sentences = (...parts: readonly string[]): string =>
  parts.filter((part) => part !== '').map((part, at) => at === 0 ? part : capitalized(part)).join('. ')

/** Returns the error for the decisions of a plan, which nobody has made. */
export function undecided (context: CtlContext, source: Source, plan: FolderPlan): Error {
  const described = plan.decisions.map(({ kind, problem }) => sentences(problem, remedyOf(context, kind, source, plan)))
  const needed = new Set(plan.decisions.map(({ kind }) => options.get(kind)))
  const how = isUnattended(context.job) ? `${source.verb} by hand with` : 'use'
  return new UsageError(
    sentences(...described, needed.has(undefined) ? '' : `If this is intended, ${how} ${[...needed].join(' ')}`)
  )
}

/** Returns an error handler that names the options for the open decisions. */
export const explainDecisions = (context: CtlContext, source: Source) => (error: unknown): never => {
  throw error instanceof FolderDecisionError ? undecided(context, source, error.plan) : error
}

/** Returns the options with which the flags and the user at a terminal make decisions. */
export function decisionOptions (
  context: CtlContext & { readonly flags: { readonly confirm: readonly Confirmable[], readonly allowShrink: boolean } },
  source: Source
): Pick<SendFolderOptions, 'confirm' | 'decide'> {
  const { confirm, allowShrink } = context.flags
  const decide: SendFolderOptions['decide'] = async ({ kind, problem }, plan) => {
    const text = sentences(capitalized(problem), remedyOf(context, kind, source, plan))
    context.err(wrapped(`${text.toWellFormed()}.`))
    if (await askToConfirm(`${capitalized(source.verb)} anyway?`, context)) return true
    throw new UsageError(`not confirmed, so nothing was ${source.verb}ed`)
  }
  return {
    confirm: allowShrink ? [...confirm, 'shrink'] : confirm,
    decide: hasTerminal() && context.job === undefined ? decide : undefined
  }
}
