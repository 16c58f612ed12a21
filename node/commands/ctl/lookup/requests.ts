/** Finds the published name that an argument means. */
import type { NameState } from '../../../../src/content/versions/names.ts'
import { sitePrefix } from '../../../../src/content/versions/syntax.ts'
import { findName } from '../../../client/send-version.ts'
import { type CtlContext, UsageError } from '../command.ts'
import { asSite, suggestionOr, withoutPrefix } from './resolve.ts'

/** Returns the state of a published name, given as `NAME` or `/name/NAME`. */
export async function findGivenName (context: CtlContext, text: string): Promise<NameState | undefined> {
  const bare = withoutPrefix(text)
  // The @ in the argument for a site starts a version, so an error about the host name would mislead.
  if (bare.startsWith(sitePrefix) && bare.includes('@')) return undefined
  return await findName(context, text) ?? (bare === text ? undefined : await findName(context, bare))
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
