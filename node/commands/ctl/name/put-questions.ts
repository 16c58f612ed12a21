/** Checks with the user before `name put` creates a name or replaces files. */
import { nameCalls } from '../../../../src/api/client/names.ts'
import { raceSignal } from '../../../../src/base/async/signals.ts'
import { toArray } from '../../../../src/base/async/to-array.ts'
import { plural } from '../../../../src/base/encoding/counts.ts'
import { printable } from '../../../../src/base/encoding/printable.ts'
import { shortList } from '../../../../src/base/format-list.ts'
import { parseName } from '../../../../src/content/versions/syntax.ts'
import { isForbidden } from '../../../client/upload-token.ts'
import { didYouMean, similarNames } from '../../cli/suggest.ts'
import { quoted } from '../../invocation.ts'
import { isYes, nextLine } from '../../prompt.ts'
import { type CtlContext, UsageError } from '../command.ts'
import { askToConfirm, hasTerminal } from '../lists/lists.ts'
import { matchNames, suggestionOr, withoutPrefix } from '../lookup/resolve.ts'

/** A token may be allowed to create a name, but not to list what exists. */
function unlessForbidden (error: unknown): undefined {
  if (!isForbidden(error)) throw error
  return undefined
}

/** Returns a sentence about what other commands take `text` for, if they take it for something that exists. */
async function otherMeaning (context: CtlContext, text: string): Promise<string | undefined> {
  const match = (await matchNames(context, [text]).catch(unlessForbidden))?.get(text)
  const pin = match?.pins[0]
  if (match?.suggestion !== undefined) return suggestionOr(match.suggestion, '').slice(2)
  if (match === undefined || pin === undefined) return undefined
  if (pin.version === undefined) {
    return `${
      JSON.stringify(pin.name)
    } is a fixed file or folder. To make it editable, run: ${context.program} publish ${pin.cid} --name NAME.`
  }
  // Someone else has just created the name, so the command will add to it.
  if (pin.published !== undefined && match.segments.length === 0) return undefined
  return match.segments.length === 0
    ? 'Give it without any @VERSION.'
    : `To add to a folder of ${JSON.stringify(pin.name)}, give that name, and end the command with the folder.`
}

/**
 * Returns the name to create for an argument that is not a published name, and a question about any similar name.
 * Unless `isConfirmed`, it asks on a terminal, and refuses an argument that already means something else.
 */
export async function nameToCreate (
  context: CtlContext,
  text: string,
  { isConfirmed, isDryRun }: { readonly isConfirmed: boolean, readonly isDryRun: boolean }
): Promise<{ readonly name: string, readonly suggestion: string }> {
  const missing = `name ${JSON.stringify(text)} does not exist`
  const meaning = isConfirmed ? undefined : await otherMeaning(context, text)
  if (meaning !== undefined) throw new UsageError(`the ${missing}. ${meaning} To create the name anyway, use --yes`)
  const name = parseName(withoutPrefix(text))
  const all = await toArray(nameCalls(context.client).list({ signal: context.signal })).catch(unlessForbidden) ?? []
  const byLowerCase = Map.groupBy(all, (each) => each.name.toLowerCase())
  const similar = similarNames(name, [...byLowerCase.keys()]).flatMap((key) => byLowerCase.get(key) ?? [])
  const suggestion = didYouMean(similar.map((each) => quoted(each.name))) || '.'
  if (isConfirmed || isDryRun || !hasTerminal()) return { name, suggestion }
  if (await askToConfirm(printable(`The ${missing}${suggestion} Create it?`), context)) return { name, suggestion }
  throw new UsageError('not confirmed, so nothing was published')
}

/** Asks whether to replace these files. Throws unless the user chooses to replace them, or to keep both. */
export async function askToReplace (
  { err, signal }: CtlContext,
  paths: readonly string[],
  isCompared: boolean
): Promise<'replace' | 'keep'> {
  const cause = isCompared ? 'with other content' : 'whose encrypted content may differ'
  err(`This would replace ${plural(paths.length, 'file')} ${cause}: ${printable(shortList(paths))}\n`)
  err('Replace (y), keep both (k), or cancel (n)? [y/k/N] ')
  const answer = await raceSignal(nextLine(process), signal) ?? ''
  if (isYes(answer)) return 'replace'
  if (/^\s*k(?:eep(?: both)?)?\s*$/i.test(answer)) return 'keep'
  throw new UsageError('not confirmed, so nothing was published')
}
