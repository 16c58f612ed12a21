/** Finds the published name that an argument means. */
import { nameCalls } from '../../../../src/api/client/names.ts'
import { toArray } from '../../../../src/base/async/to-array.ts'
import type { NameState, NameSummary } from '../../../../src/content/versions/names.ts'
import { parseName, sitePrefix } from '../../../../src/content/versions/syntax.ts'
import { firstSegment } from '../../../client/named-pins.ts'
import { explainUnsupported, findName } from '../../../client/send-version.ts'
import { type CtlContext, UsageError } from '../command.ts'
import { asSite, suggestionOr, withoutPrefix } from './resolve.ts'

/** Lists the published names that start with a text that the user has typed. Only its first segment is sent. */
export async function namesStartingWith (
  { client, signal }: CtlContext,
  text = ''
): Promise<readonly NameSummary[]> {
  const names = nameCalls(client).list({ prefix: firstSegment(text) || undefined, signal })
  return (await toArray(names).catch(explainUnsupported)).filter(({ name }) => name.startsWith(text))
}

/** Returns a function like `findName`, which sends a text with a slash only if the server has listed it as a name. */
export function typedNameFinder (context: CtlContext): (text: string) => Promise<NameState | undefined> {
  const lists = new Map<string, Promise<readonly NameSummary[]>>()
  return async (text) => {
    if (context.backup !== undefined || !text.includes('/')) return await findName(context, text)
    const name = parseName(text)
    const listed = await lists.getOrInsertComputed(firstSegment(name), (start) => namesStartingWith(context, start))
    return listed.some((each) => each.name === name) ? await findName(context, name) : undefined
  }
}

/** Returns the state of a published name, given as `NAME` or `/name/NAME`. */
export async function findGivenName (context: CtlContext, text: string): Promise<NameState | undefined> {
  const bare = withoutPrefix(text)
  // The @ in the argument for a site starts a version, so an error about the host name would mislead.
  if (bare.startsWith(sitePrefix) && bare.includes('@')) return undefined
  const find = typedNameFinder(context)
  return await find(text) ?? (bare === text ? undefined : await find(bare))
}

/** Like `findGivenName`, but throws if the name does not exist. */
export async function requireName (context: CtlContext, text = ''): Promise<NameState> {
  const state = await findGivenName(context, text)
  if (state !== undefined) return state
  const site = asSite(text)?.replace(/[/@].*/s, '')
  // Ignore errors, because the suggestion only improves the message.
  const similar = site === undefined ? undefined : await findName(context, site).catch(() => undefined)
  const advice = `${text.includes('@') ? 'Give it without any @VERSION. ' : ''}${
    context.backup?.hint ?? `To list the names, run: ${context.program} name ls`
  }`
  throw new UsageError(`the name ${JSON.stringify(text)} does not exist${suggestionOr(similar?.name, advice)}`)
}
