/** Resolves `/ipns/` paths: DNSLink names, and IPNS keys. Loaded on first use. */
import { ApiError } from '../../../src/api/errors.ts'
import type { ResolvedName } from '../../../src/api/gateway/ipns.ts'
import type { AbortOptions } from '../../../src/base/component.ts'
import { canonicalKey } from '../../../src/base/encoding/ipns-key.ts'
import { printable } from '../../../src/base/encoding/printable.ts'
import { parsePath } from '../../../src/content/ipfs/dag/resolve.ts'
import type { DhtClient } from '../dht/dht-client.ts'
import { dnsName, resolveDnsLink } from './dnslink.ts'
import { dhtRecords, type RecordSource, selectRecord } from './ipns.ts'

export interface NameSources {
  /** The DHT of an embedded store that is on the public IPFS network. */
  readonly dht?: Pick<DhtClient, 'values'> | undefined
  /** Supplies IPNS records in place of `dht`. */
  readonly records?: RecordSource | undefined
  /** @default the DNS servers of the system */
  readonly dnsServers?: readonly string[] | undefined
}

/** The maximum length of a chain of names. kubo has the same limit. */
const maxDepth = 32
/**
 * The TTL in ms that is assumed for DNSLink records, because Node's resolver does not report the TTL of TXT records.
 */
const dnsTtl = 60_000

/** Returns the path that one name points to. */
async function lookUp (name: string, sources: NameSources, options: AbortOptions): Promise<ResolvedName> {
  const { dht, records = dht && dhtRecords(dht), dnsServers } = sources
  const domain = dnsName(name)
  if (domain !== undefined) {
    return { path: await resolveDnsLink(domain, dnsServers, options), ttl: dnsTtl, expiresAt: Infinity }
  }
  const key = canonicalKey(name)
  if (key === undefined) throw new ApiError(400, `${printable(name)} is neither a domain name nor an IPNS key`)
  if (records === undefined) {
    throw new ApiError(
      400,
      `${name} is an IPNS key, which only the public IPFS network can resolve. Set ipfs_connector.helia.network to "public", or pin the CID`
    )
  }
  return await selectRecord(key, await records(key, options))
}

/** Follows an `/ipns/` path until it reaches an `/ipfs/` path. Throws an ApiError if a name cannot be resolved. */
export async function followName (
  path: string,
  sources: NameSources,
  options: AbortOptions = {}
): Promise<ResolvedName> {
  const chain: string[] = []
  const steps: ResolvedName[] = []
  let resolved = path
  while (resolved.startsWith('/ipns/')) {
    const [name = '', ...rest] = resolved.slice('/ipns/'.length).split('/')
    const isLoop = chain.includes(name)
    chain.push(name)
    if (isLoop) throw new ApiError(400, `the names form a loop: ${chain.join(' -> ')}. Correct one of their records`)
    if (chain.length > maxDepth) throw new ApiError(400, `${chain[0]} leads through more than ${maxDepth} names`)
    const step = await lookUp(name, sources, options)
    steps.push(step)
    const target = step.path
    if (!target.startsWith('/ipns/') && !isContentPath(target)) {
      throw new ApiError(400, `${name} points to "${printable(target.slice(0, 200))}", which is not an IPFS path`)
    }
    resolved = [target.replace(/\/$/, ''), ...rest].join('/')
  }
  return {
    path: resolved,
    ttl: Math.min(...steps.map(({ ttl }) => ttl)),
    expiresAt: Math.min(...steps.map(({ expiresAt }) => expiresAt)),
    record: steps[0]?.record
  }
}

/** Like `followName`, but returns only the path. */
export const resolveName = async (path: string, sources: NameSources, options?: AbortOptions): Promise<string> =>
  (await followName(path, sources, options)).path

function isContentPath (path: string): boolean {
  try {
    parsePath(path)
    return true
  } catch {
    return false
  }
}
