/** Resolves `/ipns/` paths for the embedded store: DNSLink names, and IPNS keys. Loaded on first use. */
import { ApiError } from '../../../src/api/errors.ts'
import type { AbortOptions } from '../../../src/component.ts'
import { printable } from '../../../src/encoding/printable.ts'
import { parsePath } from '../../../src/ipfs/dag/resolve.ts'
import type { DhtClient } from '../dht/dht-client.ts'
import { dnsName, resolveDnsLink } from './dnslink.ts'
import { ipnsKey, resolveIpns } from './ipns.ts'

export interface NameSources {
  /** Undefined unless the store is on the public IPFS network. */
  readonly dht?: Pick<DhtClient, 'values'> | undefined
  /** @default the DNS servers of the system */
  readonly dnsServers?: readonly string[] | undefined
}

/** The maximum length of a chain of names. kubo has the same limit. */
const maxDepth = 32

/** Returns the path that one name points to. */
async function lookUp (name: string, { dht, dnsServers }: NameSources, options: AbortOptions): Promise<string> {
  const domain = dnsName(name)
  if (domain !== undefined) return await resolveDnsLink(domain, dnsServers, options)
  const key = ipnsKey(name)
  if (key === undefined) throw new ApiError(400, `${printable(name)} is neither a domain name nor an IPNS key`)
  if (dht === undefined) {
    throw new ApiError(
      400,
      `${name} is an IPNS key, which only the public IPFS network can resolve. Set ipfs_connector.helia.network to "public", or pin the CID`
    )
  }
  return await resolveIpns(name, key, dht, options)
}

/** Returns the `/ipfs/` path that an `/ipns/` path points to. Throws an ApiError with the cause. */
export async function resolveName (path: string, sources: NameSources, options: AbortOptions = {}): Promise<string> {
  const chain: string[] = []
  let resolved = path
  while (resolved.startsWith('/ipns/')) {
    const [name = '', ...rest] = resolved.slice('/ipns/'.length).split('/')
    const isLoop = chain.includes(name)
    chain.push(name)
    if (isLoop) throw new ApiError(400, `the names form a loop: ${chain.join(' -> ')}. Correct one of their records`)
    if (chain.length > maxDepth) throw new ApiError(400, `${chain[0]} leads through more than ${maxDepth} names`)
    const target = await lookUp(name, sources, options)
    if (!target.startsWith('/ipns/') && !isContentPath(target)) {
      throw new ApiError(400, `${name} points to "${printable(target.slice(0, 200))}", which is not an IPFS path`)
    }
    resolved = [target.replace(/\/$/, ''), ...rest].join('/')
  }
  return resolved
}

function isContentPath (path: string): boolean {
  try {
    parsePath(path)
    return true
  } catch {
    return false
  }
}
