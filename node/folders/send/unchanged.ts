/** Skips a publish that would change nothing, because each request of an upload token counts against its limits. */
import type { NameState, PublishOptions, PublishResult } from '../../../src/content/versions/names.ts'
import { isUnchanged, settingsFor } from '../../../src/features/publishing/publish-rules.ts'
import type { ClientContext } from '../../client/context.ts'
import { isHeldInAccount } from '../../client/held.ts'
import type { SendOptions } from '../../client/send-version.ts'
import { usesUploadToken } from '../../client/upload-token.ts'

export function changesSettings (state: NameState, options: PublishOptions): boolean {
  const wanted = { ...settingsFor(state, options), content: state.current.content, shared: options.share === true }
  return !isUnchanged(state, wanted) || Boolean(options.replicationFactorMin) || Boolean(options.replicationFactorMax)
}

/**
 * Returns the result of publishing the current content again. Returns undefined if the request must be sent: with other
 * credentials, with new settings, or if the account cannot confirm that a holder has the content. A sync needs no such
 * confirmation.
 */
export async function skipUnchanged (
  context: ClientContext,
  state: NameState,
  options: SendOptions,
  isSync: boolean
): Promise<PublishResult | undefined> {
  const { name, current } = state
  if (changesSettings(state, options)) return undefined
  if (!isSync && !(await usesUploadToken(context, name) && await isHeldInAccount(context, current))) return undefined
  await options.onVersion?.(current)
  return { version: current, changed: false }
}
