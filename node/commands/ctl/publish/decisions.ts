/** Asks the user for the decisions that a plan needs, or names the options that make them. */
import type { FolderRecord } from '../../../../src/features/folders/record.ts'
import { type Confirmable, type Decision } from '../../../../src/features/folders/types.ts'
import { isUnattended } from '../../../client/job-run.ts'
import { note } from '../../../client/notes.ts'
import type { Decide } from '../../../folders/send/open-folder.ts'
import { quoted } from '../../invocation.ts'
import { type CtlContext, type Flag, repeated, UsageError } from '../command.ts'
import { askToConfirm, hasTerminal } from '../lists/lists.ts'

const confirmValues = ['excluded', 'ignore-file', 'mount', 'older', 'record', 'withdrawn'] as const

/** The option that overrules each doubt. */
const options = new Map<Decision['kind'], string>([
  ...confirmValues.map((kind) => [kind, `--confirm ${kind}`] as const),
  ['replace', '--merge=false'],
  ['shrink', '--allow-shrink']
])

export const confirmFlag: Flag<readonly Confirmable[]> = {
  ...repeated('decision', 'go on although a publish has stopped to ask; its error names the value. Can be repeated'),
  initial: [],
  read: (given, _name, before) => {
    const kind = confirmValues.find((each) => each === given)
    if (kind === undefined) throw new UsageError(`--confirm must be one of ${confirmValues.join(', ')}`)
    return [...before, kind]
  }
}

/** Returns the safe way to resolve a doubt, if there is one besides overruling it. */
function remedyOf ({ program }: CtlContext, kind: Decision['kind'], path: string, { name, recipients }: FolderRecord) {
  const update = `${program} get --update ${quoted(name)} -o ${quoted(path)}${recipients ? ' --identity KEYFILE' : ''}`
  const remedies: Record<Decision['kind'], string> = {
    behind: `Publish without new keys, and then run: ${update}`,
    duplicates: `If they are different files, move them into a subfolder. Otherwise, first run: ${update}`,
    excluded: 'To leave them out, publish with --exclude and their new paths',
    'ignore-file': 'Correct the file',
    leftovers: '',
    mount: 'Mount them',
    older: `To get the newer files back, run "${update}"`,
    record: recipients
      ? 'Check that the folder is complete, and that these keys are yours'
      : 'Check that the folder is complete',
    replace: "To keep other people's changes, add --merge",
    shrink: '',
    unseen: `To share all of the name, first run: ${program} name set ${quoted(name)} --share`,
    withdrawn: `To leave the name as it is, move them out of this folder, and run "${update}"`
  }
  return remedies[kind]
}

const capitalized = (text: string): string => text.replace(/^[a-z]/, (letter) => letter.toUpperCase())
const sentences = (...parts: readonly string[]): string =>
  parts.filter((part) => part !== '').map((part, at) => at === 0 ? part : capitalized(part)).join('. ')

/** Returns the error for decisions that nobody has made. `path` is the source of the publish. */
export function undecided (
  context: CtlContext,
  path: string,
  decisions: readonly Decision[],
  record: FolderRecord
): Error {
  const described = decisions.map(({ kind, problem }) => sentences(problem, remedyOf(context, kind, path, record)))
  const needed = new Set(decisions.map(({ kind }) => options.get(kind)))
  const how = isUnattended(context.job) ? 'publish by hand with' : 'use'
  return new UsageError(
    sentences(...described, needed.has(undefined) ? '' : `If this is intended, ${how} ${[...needed].join(' ')}`)
  )
}

/** Returns the function that has decisions made. It asks only once about each, even if the name changes meanwhile. */
export function decider (context: CtlContext, path: string): Decide {
  const accepted = new Set<string>()
  return async (all, record) => {
    const decisions = all.filter(({ problem }) => !accepted.has(problem))
    const canAsk = hasTerminal() && context.job === undefined && decisions.every(({ kind }) => options.has(kind))
    if (decisions.length > 0 && !canAsk) throw undecided(context, path, decisions, record)
    for (const { kind, problem } of decisions) {
      note(context, `${sentences(capitalized(problem), remedyOf(context, kind, path, record))}.`)
      if (!await askToConfirm('Publish anyway?', context)) {
        throw new UsageError('not confirmed, so nothing was published')
      }
      accepted.add(problem)
    }
  }
}
