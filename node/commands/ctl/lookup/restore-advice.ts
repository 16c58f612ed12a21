/** Points to `name restore`, for the commands that restore only whole files, folders and versions. */
import { printable } from '../../../../src/base/encoding/printable.ts'
import { isForbidden, ownNames } from '../../../client/upload-token.ts'
import { quoted } from '../../invocation.ts'
import type { CtlContext } from '../command.ts'
import { isName, type Match, matchNames } from './resolve.ts'

/** Returns the published name inside which a match is a path, or undefined if it is no such path. */
export const nameAround = (match: Match | undefined): string | undefined =>
  match === undefined || match.segments.length === 0
    ? undefined
    : (match.timed?.state ?? match.pins.find((pin) => pin.version !== undefined))?.name

export const nameRestoreCommand = ({ sameMachine }: Pick<CtlContext, 'sameMachine'>, path: string): string =>
  `${sameMachine} name restore ${printable(quoted(path))}`

/** Returns the advice for an argument that is a path inside a published name of the cluster, and otherwise undefined. */
export async function pathRestoreAdvice (context: CtlContext, text: string): Promise<string | undefined> {
  if (!text.includes('/') || !isName(text)) return undefined
  // Ignore errors, because the advice only improves a message.
  const matches = await matchNames(context, [text])
    .catch(async (error: unknown) => isForbidden(error) ? await matchNames(context, [text], ownNames) : undefined)
    .catch(() => undefined)
  context.signal.throwIfAborted()
  const name = nameAround(matches?.get(text))
  return name
    && `${JSON.stringify(text)} is a path inside the name ${JSON.stringify(name)}. To put it back, run: ${
      nameRestoreCommand(context, text)
    }`
}
