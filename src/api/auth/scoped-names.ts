/** Wraps `Names` so that a scoped token can publish, remove and unshare names only as its permissions allow. */
import type { Cluster } from '../../cluster/cluster.ts'
import { HeadsChangedError, type Names, type PublishOptions } from '../../content/versions/names.ts'
import { parseName, sitePrefix } from '../../content/versions/syntax.ts'
import { writerKey } from '../../model/pin/versions.ts'
import { ApiError, forbidden } from '../errors.ts'
import { quotaOf } from './quota.ts'
import { hasScope, type Scope } from './scopes.ts'
import { requireSharing } from './sharing.ts'
import { type Grant, ownerKey } from './tokens.ts'

export function scopedNames (cluster: Cluster, names: Names, grant: Grant): Names {
  const { owner, namePrefix = '', maxPins } = grant
  const requireScope = (scope: Scope, action: string): void => {
    if (!hasScope(grant, scope)) throw forbidden(`${action} needs the scope ${scope}`)
  }
  const allowed = (given: string): string => {
    const name = parseName(given)
    if (!name.startsWith(namePrefix.normalize())) {
      throw forbidden(`this token only allows names that begin with ${JSON.stringify(namePrefix)}`)
    }
    // The name of a website must equal the token's prefix, and not just start with it. Otherwise a token for example.co
    // could change example.com.
    if (name.startsWith(sitePrefix) && name !== namePrefix && !hasScope(grant, 'admin')) {
      throw forbidden(
        `changing this site needs a token with the name prefix ${JSON.stringify(name)}, or the scope admin`
      )
    }
    return name
  }

  const asCaller = ({ share }: Pick<PublishOptions, 'share'>) => ({
    // A token with fewer rights must not obtain what another token of its owner has sent.
    caller: `${owner} ${grant.scopes.toSorted().join()}`,
    requireEditor: (): void => {
      requireScope('read', 'publishing a CID or an edit')
      if (share === true) requireSharing(grant, 'stored')
    }
  })

  return {
    ...names,
    leaves: async function* (name, query) {
      yield* names.leaves?.(allowed(name), { ...query, ...asCaller(query) }) ?? []
    },
    cancel: async (name, request, options) =>
      await names.cancel?.(allowed(name), request, { ...options, ...asCaller({}) }),
    remove: async (name, options) => await names.remove(allowed(name), options),
    unshare: async (name, options) => await names.unshare(allowed(name), options),
    publish: async (given, source, options = {}) => {
      const name = allowed(given)
      const caller = asCaller(options)
      if (source.kind === 'path' || source.kind === 'edit') caller.requireEditor()
      else if (options.share === true) requireSharing(grant, 'uploaded')
      const reservation = maxPins === undefined ? undefined : await quotaOf(cluster).reserve(owner, maxPins, undefined)
      try {
        return await names.publish(name, source, {
          ...options,
          ...caller,
          metadata: { [ownerKey]: owner, [writerKey]: owner },
          onLowerRetention: () => requireScope('unpin', 'lowering keep, keep-for, keep-daily or keep-monthly')
        })
      } catch (error) {
        throw error instanceof HeadsChangedError && !hasScope(grant, 'read')
          ? new ApiError(409, error.message, { cause: error })
          : error
      } finally {
        // Release the reserved quota. A published version is in the pinset by now, so it already counts against the
        // quota.
        reservation?.release()
      }
    }
  }
}
