/**
 * Sends the API requests for published names. Explains the error of a peer that does not support names, and retries a
 * publish request that got no response.
 */
import { nameCalls } from '../../src/api/client/names.ts'
import type { PublishCallOptions } from '../../src/api/client/publish-options.ts'
import type { UploadEntries } from '../../src/api/client/requests/upload.ts'
import { ApiError } from '../../src/api/errors.ts'
import { backoffTime } from '../../src/base/async/backoff.ts'
import { systemClock } from '../../src/base/component.ts'
import { errorCodeOf } from '../../src/base/error-codes.ts'
import type { NameSource, NameState, NameVersion, PublishResult } from '../../src/content/versions/names.ts'
import { UsageError } from '../system/usage-error.ts'
import type { ClientContext } from './context.ts'
import { followingRequest } from './job-progress.ts'
import { namedPins } from './named-pins.ts'
import { warnOfPlaintext } from './plaintext-warning.ts'

const maxAttempts = 4

/** Rethrows an error, with an explanation if it shows that the peer has no routes for names. */
export function explainUnsupported (cause: unknown): never {
  if (!(cause instanceof ApiError) || cause.code !== 404 || cause.errorCode !== undefined) throw cause
  throw new UsageError(
    'this machine runs Go IPFS Cluster or an older pinswarm, which have no names. Upgrade it, or use --host to contact another one',
    { cause }
  )
}

export async function findName (context: ClientContext, name: string): Promise<NameState | undefined> {
  const { client, signal, backup } = context
  if (backup === undefined) return await nameCalls(client).get(name, { signal }).catch(explainUnsupported)
  for await (const { published } of namedPins(context, { name })) if (published !== undefined) return published
  return undefined
}

/**
 * Returns true if a failed request may still have created the version. Code 0 means no valid response, and a reverse
 * proxy reports a lost response with 502 or 504.
 */
const isOutcomeUnknown = ({ code, errorCode }: ApiError): boolean =>
  [0, 502, 504].includes(code) || errorCode === 'outcome_unknown'

/** Returns true if an upload has pinned its content, but reached too few machines. */
export const isShortUpload = (error: unknown): error is Error => errorCodeOf(error) === 'fewer_copies'

export interface SendOptions extends PublishCallOptions {
  /** Receives the version of this request, even if the request then fails because the version has too few copies. */
  readonly onVersion?: ((version: NameVersion) => Promise<void>) | undefined
}

/**
 * Publishes a version, and retries if the outcome is unknown. Each attempt calls `openSource` again. All attempts use
 * the same request ID, so at most one of them creates a version.
 */
export async function sendVersion (
  context: ClientContext,
  name: string,
  openSource: () => NameSource<UploadEntries>,
  { onVersion, ...options }: SendOptions
): Promise<PublishResult> {
  // Only an upload has a size.
  const { size = 0, share, recipientsHash } = options
  if (size > 0 && share !== true && recipientsHash === undefined) await warnOfPlaintext(context)
  const { request = crypto.randomUUID() } = options
  const sending = sendRequest(context, name, openSource, { ...options, request })
  const result = await followingRequest(context, { name, request }, sending).catch(async (error: unknown) => {
    if (onVersion === undefined || !isShortUpload(error)) throw error
    const state = await findName(context, name).catch(() => undefined)
    const version = state?.versions.find((each) => each.request === request)
    if (version !== undefined) await onVersion(version)
    throw error
  })
  await onVersion?.(result.version)
  return result
}

async function sendRequest (
  { client, signal, err, program, progress, job }: ClientContext,
  name: string,
  openSource: () => NameSource<UploadEntries>,
  options: PublishCallOptions
): Promise<PublishResult> {
  // Only Ctrl-C cancels a publish. A shutdown, a lost terminal or the end of a job interrupts it.
  const keepsOnAbort = (): boolean =>
    job !== undefined
    || ['SIGTERM', 'SIGHUP'].includes((signal.reason as { readonly signal?: string } | null)?.signal ?? '')
  for (let attempt = 1;; attempt++) {
    const bar = progress?.(options.size, 'sending')
    try {
      return await nameCalls(client).publish(name, openSource(), {
        ...options,
        signal,
        onUpload: bar?.update,
        reopen: openSource,
        keepsOnAbort
      })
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
