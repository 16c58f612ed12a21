/** Changes a name based on its current content, without losing concurrent changes. */
import { within } from '../../../base/async/signals.ts'
import type { AbortOptions, Clock } from '../../../base/component.ts'
import { errorText } from '../../../base/component.ts'
import { errorCodeOf } from '../../../base/error-codes.ts'
import { missingCopiesIn } from '../../../base/foreign-errors.ts'
import { commitChange } from '../../../content/versions/commit.ts'
import { headsOf } from '../../../content/versions/history.ts'
import { type NameHeads, type NameVersion, type PublishResult } from '../../../content/versions/names.ts'
import { ApiError } from '../../errors.ts'
import type { NameCalls } from '../names.ts'
import { newRequestId } from '../requests/request-id.ts'
import { isStreamFailure } from '../streams/upload-streams.ts'
import { type NameContent, withSource } from './content.ts'
import type { NamePublishOptions, SourcePublisher } from './encrypted-source.ts'

/**
 * Computes the new content of a name. `heads` lists the current version, followed by any versions that conflict with
 * it, and is empty for a new name.
 */
export type NameUpdater = (heads: readonly NameVersion[]) => NameContent | Promise<NameContent>

export type NameUpdateOptions = Omit<NamePublishOptions, 'replaces' | 'request' | 'attempt' | 'allowFewerCopies'>

interface UpdateComponents {
  readonly calls: Pick<NameCalls, 'get'> & { readonly publish: SourcePublisher }
  readonly clock: Clock
  readonly readHeads: (name: string, options: AbortOptions) => Promise<NameHeads | undefined>
  /** Resolves once a server reports a complete copy. */
  readonly untilStored: (cid: string, options: AbortOptions) => Promise<unknown>
}

/** How many times `findResult` polls for the published version after a lost response, and the interval in ms. */
const [lookups, lookupInterval] = [20, 500]
/** How long to wait for a server to report its copy of a version with too few copies, in ms. */
const confirmationTimeout = 30_000

/**
 * Returns true if an error means that the response was lost, so that the request may have succeeded. A proxy reports
 * this case with a status above 501 and no error code.
 */
const isOutcomeUnknown = (error: unknown): boolean =>
  errorCodeOf(error) === 'outcome_unknown'
  || (error instanceof ApiError && (error.code === 0 || (error.code > 501 && error.errorCode === undefined)))

export async function updateName (
  { calls, clock, readHeads, untilStored }: UpdateComponents,
  name: string,
  updater: NameUpdater,
  options: NameUpdateOptions = {}
): Promise<PublishResult> {
  const { signal } = options
  const request = newRequestId()

  /**
   * Polls for the version that the request may have published, after its response was lost. Sending the request again
   * would be unsafe, because it could reach a server that has not received that version yet.
   */
  async function findResult (cause: unknown): Promise<PublishResult> {
    for (let lookup = 0; lookup < lookups; lookup++) {
      await clock.sleep(lookupInterval, { signal })
      const state = await calls.get(name, { signal }).catch(() => undefined)
      const version = state?.versions.find((each) => each.request === request)
      if (version !== undefined) return { version, changed: true }
    }
    throw new ApiError(0, `the update may or may not have been applied: ${errorText(cause)}`, {
      cause,
      errorCode: 'outcome_unknown'
    })
  }

  /** Handles `fewer_copies` from a server that ignores `allowFewerCopies`. It has written the version nevertheless. */
  async function confirmResult (shortage: unknown): Promise<PublishResult> {
    try {
      const result = await findResult(shortage)
      await within(clock, confirmationTimeout, options, async (abort) => await untilStored(result.version.cid, abort))
      return { ...result, missingCopies: missingCopiesIn(errorText(shortage)) }
    } catch {
      signal?.throwIfAborted()
      throw shortage
    }
  }

  async function publish (heads: readonly NameVersion[], attempt: number): Promise<PublishResult> {
    const replaces = heads.map(({ cid }) => cid)
    const content = await updater(heads)
    try {
      const isPlainName = heads.every(({ recipientsHash }) => recipientsHash === undefined)
      const publishing = { ...options, replaces, request, attempt, allowFewerCopies: true, isPlainName }
      return await withSource(content, options, async (source) => await calls.publish(name, source, publishing))
    } catch (error) {
      if (isStreamFailure(error)) throw error
      if (isOutcomeUnknown(error)) return await findResult(error)
      if (errorCodeOf(error) === 'fewer_copies') return await confirmResult(error)
      throw error
    }
  }

  return await commitChange(headsOf(await readHeads(name, { signal })), publish, ({ heads }) => heads)
}
