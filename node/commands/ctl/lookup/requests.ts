/**
 * Sends the API requests for published names. Explains the error of a peer that does not support names, and retries a
 * publish request that got no response.
 */
import { nameCalls, type PublishCallOptions } from '../../../../src/api/client/names.ts'
import type { UploadEntries } from '../../../../src/api/client/requests/upload.ts'
import { ApiError } from '../../../../src/api/errors.ts'
import { backoffTime } from '../../../../src/base/async/backoff.ts'
import { systemClock } from '../../../../src/base/component.ts'
import { errorCodeOf } from '../../../../src/base/error-codes.ts'
import type { NameSource, NameState, NameVersion, PublishResult } from '../../../../src/content/versions/names.ts'
import { sitePrefix } from '../../../../src/content/versions/syntax.ts'
import { type CtlContext, UsageError } from '../command.ts'
import { followingRequest } from '../job-progress.ts'
import { uploadBar } from '../progress/progress.ts'
import { warnOfPlaintext } from '../upload/plaintext-warning.ts'
import { namedPins } from './named-pins.ts'
import { asSite, suggestionOr, withoutPrefix } from './resolve.ts'

export interface PublishContext extends CtlContext {
  /** Print only the CID, and no progress. @default false */
  readonly isQuiet?: boolean
}

const maxAttempts = 4

/** Rethrows an error, with an explanation if it shows that the peer has no routes for names. */
export function explainUnsupported (cause: unknown): never {
  if (!(cause instanceof ApiError) || cause.code !== 404 || cause.errorCode !== undefined) throw cause
  throw new UsageError(
    'this machine runs Go IPFS Cluster or an older pinswarm, which have no names. Upgrade it, or use --host to contact another one',
    { cause }
  )
}

export async function findName (context: CtlContext, name: string): Promise<NameState | undefined> {
  const { client, signal, backup } = context
  if (backup === undefined) return await nameCalls(client).get(name, { signal }).catch(explainUnsupported)
  for await (const { published } of namedPins(context, { name })) if (published !== undefined) return published
  return undefined
}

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

/**
 * Returns true if a failed request may still have created the version. Code 0 means no valid response, and a reverse
 * proxy reports a lost response with 502 or 504.
 */
const isOutcomeUnknown = ({ code, errorCode }: ApiError): boolean =>
  [0, 502, 504].includes(code) || errorCode === 'outcome_unknown'

export interface SendOptions extends PublishCallOptions {
  /** Receives the version of this request, even if the request then fails because the version has too few copies. */
  readonly onVersion?: ((version: NameVersion) => Promise<void>) | undefined
}

/**
 * Publishes a version, and retries if the outcome is unknown. Each attempt calls `openSource` again. All attempts use
 * the same request ID, so at most one of them creates a version.
 */
export async function sendVersion (
  context: PublishContext,
  name: string,
  openSource: () => NameSource<UploadEntries>,
  { onVersion, ...options }: SendOptions
): Promise<PublishResult> {
  // Only an upload has a size.
  const { size = 0, share, recipientsHash } = options
  if (size > 0 && share !== true && recipientsHash === undefined) await warnOfPlaintext(context)
  const request = crypto.randomUUID()
  const sending = sendRequest(context, name, openSource, { ...options, request })
  const result = await followingRequest(context, { name, request }, sending).catch(async (error: unknown) => {
    if (onVersion === undefined || errorCodeOf(error) !== 'fewer_copies') throw error
    const state = await findName(context, name).catch(() => undefined)
    const version = state?.versions.find((each) => each.request === request)
    if (version !== undefined) await onVersion(version)
    throw error
  })
  await onVersion?.(result.version)
  return result
}

async function sendRequest (
  { client, signal, err, program, isQuiet }: PublishContext,
  name: string,
  openSource: () => NameSource<UploadEntries>,
  options: PublishCallOptions
): Promise<PublishResult> {
  for (let attempt = 1;; attempt++) {
    const bar = uploadBar(options.size, err, isQuiet)
    try {
      return await nameCalls(client).publish(name, openSource(), { ...options, signal, onUpload: bar?.update })
        .finally(bar?.clear)
    } catch (error) {
      if (!(error instanceof ApiError) || !isOutcomeUnknown(error)) throw error
      // Do not retry if the upload ended early because a local file could not be read.
      if (error.cause instanceof UsageError) throw error.cause
      if (attempt === maxAttempts) {
        err(`The version may have been published. Check it with "${program} name log".\n`)
        throw error
      }
      err('The request got no response. Trying again.\n')
      await systemClock.sleep(backoffTime(attempt, 500, 5000), { signal })
    }
  }
}
