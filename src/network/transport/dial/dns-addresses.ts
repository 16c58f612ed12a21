/** Resolves `/dnsaddr/<name>` addresses to full multiaddrs. */
import type { MultiaddrResolveOptions } from '@libp2p/interface'
import { logger } from '@libp2p/logger'
import type { Multiaddr } from '@multiformats/multiaddr'
import { dnsaddrResolver } from 'libp2p'
import type { AbortOptions } from '../../../base/component.ts'

export type NameResolver = (address: Multiaddr, options: AbortOptions) => Promise<readonly Multiaddr[]>

export interface ResolveOptions extends AbortOptions {
  readonly onFailure?: ((address: Multiaddr, error: unknown) => void) | undefined
}

/** Maximum recursion depth, since a name may resolve to other names. */
const depthLimit = 4
const recordLimit = 32

const log = logger('pinswarm:dnsaddr')
/** Creates a resolver that queries `dns`, or libp2p's default DNS if it is omitted. */
export const resolverOf = (dns?: MultiaddrResolveOptions['dns']): NameResolver => async (address, { signal }) =>
  await dnsaddrResolver.resolve(address, {
    log,
    ...dns === undefined ? {} : { dns },
    ...signal === undefined ? {} : { signal }
  })

/** Returns true for a `/dnsaddr` address. */
export const isDnsaddr = (address: Multiaddr): boolean => address.getComponents()[0]?.name === 'dnsaddr'

/**
 * Replaces each `/dnsaddr` address with the addresses it resolves to. Names that fail are omitted and reported to
 * `onFailure`.
 */
export async function resolveNames (
  addresses: readonly Multiaddr[],
  resolve: NameResolver = resolverOf(),
  options: ResolveOptions = {},
  depth = 0
): Promise<readonly Multiaddr[]> {
  const lists = await Promise.all(addresses.map(async (address) => {
    if (!isDnsaddr(address)) return [address]
    if (depth === depthLimit) return []
    try {
      const found = await resolve(address, options)
      return await resolveNames(found.slice(0, recordLimit), resolve, options, depth + 1)
    } catch (error) {
      options.onFailure?.(address, error)
      return []
    }
  }))
  return lists.flat()
}
