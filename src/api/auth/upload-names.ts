/**
 * Wraps `Names` for an upload token. Such a token can use only its owner's names, and can publish only content that it
 * uploads or that the name already has, with the default settings.
 */
import { CodedError, errorCodeOf } from '../../base/error-codes.ts'
import type { AddEntry } from '../../content/adder/adder.ts'
import { editRefused } from '../../content/adder/folder-edit.ts'
import { looksHidden, paddedBytes, tagBytes } from '../../content/encryption/hidden-names.ts'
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

const [maxEntries, maxDepth, maxPathLength] = [1000, 16, 1024]

const shortestPlain = ({ length }: string): number => Math.floor(length * 5 / 8) - tagBytes - paddedBytes + 1

/** Returns a function that counts paths, and throws if there are too many, or if one is too long or too deep. */
function pathLimit (subject: string): (path: string) => void {
  let count = 0
  return (path) => {
    if (++count > maxEntries) throw forbidden(`${subject} can have at most ${maxEntries} files and folders. Split it`)
    // An encrypted segment is longer than the text that it stands for.
    const length = path.split('/').reduce(
      (sum, part) => sum + 1 + (looksHidden(part) ? shortestPlain(part) : part.length),
      -1
    )
    if (length > maxPathLength || path.split('/').length > maxDepth) {
      throw forbidden(`a path in ${subject} can have at most ${maxPathLength} characters and ${maxDepth} levels`)
    }
  }
}

/**
 * Limits the entries of an upload as they arrive. The quota does not bound them, because the folder structure stays in
 * memory and counts against the quota only when the upload ends.
 */
async function* boundedEntries (entries: AsyncIterable<AddEntry> | Iterable<AddEntry>): AsyncGenerator<AddEntry> {
  const check = pathLimit('an upload')
  for await (const entry of entries) {
    check(entry.path)
    yield entry
  }
}

/** Limits the size of a request. Refuses a CID or a path, with which a token could copy the content of others. */
function bounded (source: NameSource): NameSource {
  if (source.kind === 'path') throw forbidden('an upload token cannot publish a CID or a path. Upload the content')
  const entries = boundedEntries(source.entries)
  if (source.kind !== 'edit') return { kind: source.kind, entries }
  const { remove = [], move = [], restore = [] } = source
  for (
    const paths of [remove, move.map(({ from }) => from), move.map(({ to }) => to), restore.map(({ path }) => path)]
  ) {
    const check = pathLimit('an edit')
    for (const path of paths) check(path)
  }
  return { kind: 'edit', entries, remove, move, restore }
}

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
        bounded(source),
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
          storesMode: options.storesMode,
          storesMtime: options.storesMtime,
          recipientsHash: options.recipientsHash,
          changeRecipients: options.changeRecipients,
          nameKey: options.nameKey,
          replacesNameKey: options.replacesNameKey,
          requiresEncryption: grant.requiresEncryption,
          keep: 1,
          // Record `users/<owner>` as the pin's owner, so that the pin does not count against the pin limit of an
          // ordinary token with the same owner. The two cannot collide, because a token's owner never contains a slash.
          metadata: { [ownerKey]: prefix.slice(0, -1), [writerKey]: grant.owner },
          onPath: pathLimit('a folder'),
          quota: uploadQuota(grant)
        }
      ).catch((cause: unknown) => {
        if (cause instanceof HeadsChangedError) throw new HeadsChangedError(cause.heads.map(withoutWriter))
        if (share !== true || errorCodeOf(cause) !== 'edit_refused') throw cause
        // The cause can describe the server's contact with the others.
        throw editRefused('this edit of a shared name cannot be made now. Check its paths, or upload the whole folder')
      })
      return { ...result, version: withoutWriter(result.version) }
    }
  }
}
