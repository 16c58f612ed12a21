/**
 * Wraps `Names` for an upload token. Such a token can use only its owner's names, and can publish only content that it
 * uploads or that the name already has, with the default settings.
 */
import type { AbortOptions } from '../../base/component.ts'
import { CodedError, errorCodeOf } from '../../base/error-codes.ts'
import { editRefused } from '../../content/adder/folder-edit.ts'
import { UnshareableError } from '../../content/sites/unshareable.ts'
import {
  HeadsChangedError,
  type NameHeads,
  type Names,
  type NameSource,
  type NameVersion,
  type PublishOptions
} from '../../content/versions/names.ts'
import { parseName } from '../../content/versions/syntax.ts'
import { writerKey } from '../../model/pin/versions.ts'
import { badRequest, forbidden } from '../errors.ts'
import { requireSharing } from './sharing.ts'
import { type Grant, ownerKey, uploadPrefix, uploadQuota } from './tokens.ts'

/** Refuses a CID or a path, with which a token could copy the content of others, unless the name has that content now. */
async function ownSource (
  names: Names,
  name: string,
  source: NameSource,
  { signal }: AbortOptions
): Promise<NameSource> {
  if (source.kind !== 'path') return source
  const { cid, content } = (await names.get(name, { signal }))?.current ?? {}
  if (source.path.replace(/^\/ipfs\//, '') === content) return { kind: 'path', path: `/ipfs/${cid}/content` }
  throw forbidden('an upload token cannot publish a CID or a path. Upload the content')
}

/** Returns the options with which every version of an upload token is published. */
export const uploadRestrictions = (grant: Grant) => ({
  requiresEncryption: grant.requiresEncryption,
  keep: 1,
  // An application issues a new token for each session, so the owner is the caller.
  caller: uploadPrefix(grant),
  // Record `users/<owner>` as the pin's owner, so that the pin does not count against the pin limit of an ordinary token
  // with the same owner. The two cannot collide, because a token's owner never contains a slash.
  metadata: { [ownerKey]: uploadPrefix(grant).slice(0, -1), [writerKey]: grant.owner },
  quota: uploadQuota(grant)
})

function requireDefaults (options: PublishOptions): void {
  const { keep = 1, keepFor, keepDaily, keepMonthly, hidden = [], replicationFactorMin, replicationFactorMax } = options
  const amounts = [keep - 1, keepFor, keepDaily, keepMonthly, hidden.length, replicationFactorMin, replicationFactorMax]
  if (amounts.some((amount = 0) => amount !== 0)) {
    throw forbidden(
      'an upload token cannot set keep, keep-for, keep-daily, keep-monthly, hidden or the number of copies. Omit these options'
    )
  }
}

/** The label of a version would reveal the names of the operator's machines and tokens. */
const withoutWriter = <Version extends NameVersion>(version: Version): Version => ({ ...version, writer: undefined })

const withoutWriters = <Heads extends NameHeads>(heads: Heads): Heads => ({
  ...heads,
  current: withoutWriter(heads.current),
  conflicts: heads.conflicts.map(withoutWriter)
})

/**
 * Wraps `names` for an upload token. Each method and option is listed explicitly instead of being spread, so that a new
 * one is not allowed by accident.
 */
export function uploadNames (names: Names, grant: Grant): Names {
  const prefix = uploadPrefix(grant)
  const own = (given: string): string => {
    const name = parseName(given)
    if (name.startsWith(prefix)) return name
    throw new CodedError(`this token can use only names that begin with "${prefix}"`, { errorCode: 'name_not_found' })
  }
  return {
    async *list ({ prefix: wanted = '', signal } = {}) {
      const longer = prefix.startsWith(wanted) ? prefix : wanted
      if (!longer.startsWith(prefix)) return
      for await (const summary of names.list({ prefix: longer, signal })) yield withoutWriters(summary)
    },
    get: async (name, options) => {
      const state = await names.get(own(name), options)
      return state && { ...withoutWriters(state), versions: state.versions.map(withoutWriter) }
    },
    async *leaves (name, query) {
      yield* names.leaves?.(own(name), { ...query, caller: prefix }) ?? []
    },
    cancel: async (name, request, { signal }) => await names.cancel?.(own(name), request, { signal, caller: prefix }),
    remove: async (name, options) =>
      (await names.remove(own(name), { ...options, isLimited: true })).map(withoutWriter),
    unshare: async (name, options) =>
      (await names.unshare(own(name), { ...options, isLimited: true })).map(withoutWriter),
    publish: async (given, source, options = {}) => {
      const name = own(given)
      const { signal, share, replaces, request, attempt, refuseShrink, size, preserveMode, preserveMtime } = options
      // A name is not a path, but an application may use it as one. A segment such as ".." would then escape the
      // prefix.
      if (name.split(/[/\\]/).some((part) => /^\.{0,2}$/.test(part))) {
        throw badRequest('no part of the name between slashes may be empty, "." or ".."')
      }
      if (share === true) requireSharing(grant, 'uploaded')
      requireDefaults(options)
      const result = await names.publish(
        name,
        await ownSource(names, name, source, options),
        {
          signal,
          share,
          replaces,
          request,
          attempt,
          allowKeys: options.allowKeys,
          refuseShrink,
          size,
          preserveMode,
          preserveMtime,
          merges: options.merges,
          chunker: options.chunker,
          storesMode: options.storesMode,
          storesMtime: options.storesMtime,
          recipientsHash: options.recipientsHash,
          changeRecipients: options.changeRecipients,
          nameKey: options.nameKey,
          replacesNameKey: options.replacesNameKey,
          ...uploadRestrictions(grant)
        }
      ).catch((cause: unknown) => {
        if (cause instanceof HeadsChangedError) throw new HeadsChangedError(cause.heads.map(withoutWriter))
        // The message of its own error code is hidden from upload tokens.
        if (cause instanceof UnshareableError) throw forbidden(cause.message)
        if (share !== true || errorCodeOf(cause) !== 'edit_refused') throw cause
        // The cause can describe the server's contact with the others.
        throw editRefused('this edit of a shared name cannot be made now. Check its paths, or upload the whole folder')
      })
      return { ...result, version: withoutWriter(result.version) }
    }
  }
}
