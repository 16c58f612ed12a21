/**
 * Reads DNSLink records (https://dnslink.dev). `@helia/dnslink` is not used, because it drops the paths in a chain of
 * names, and reports a loop as a missing record.
 */
import { Resolver } from 'node:dns/promises'
import { domainToASCII } from 'node:url'
import { ApiError } from '../../../src/api/errors.ts'
import { onAbort } from '../../../src/base/async/signals.ts'
import type { AbortOptions } from '../../../src/base/component.ts'
import { plainCid } from '../../../src/base/encoding/content-name.ts'

const prefix = '_dnslink.'

/** Returns the ASCII form of a domain name, or undefined if the text is not one. */
export function dnsName (text: string): string | undefined {
  const name = domainToASCII(text).replace(/\.$/, '')
  return /^(?:[\w-]{1,63}\.)+[a-z][a-z\d-]{0,62}$/.test(name) && prefix.length + name.length <= 253 ? name : undefined
}

/** Returns the path in a TXT record. Like kubo, it accepts the older forms without `dnslink=` or without `/ipfs/`. */
function pathIn (record: string): string | undefined {
  const value = record.replace(/^dnslink=/, '')
  if (/^\/ip[fn]s\//.test(value)) return value
  try {
    return `/ipfs/${plainCid(value)}`
  } catch {
    return undefined
  }
}

/** Returns the path in the DNSLink record of a domain. Of several, returns the first in alphabetical order. */
export async function resolveDnsLink (
  domain: string,
  servers: readonly string[] | undefined,
  { signal }: AbortOptions
): Promise<string> {
  signal?.throwIfAborted()
  const name = prefix + domain
  const resolver = new Resolver({ timeout: 3000, tries: 2 })
  if (servers !== undefined) resolver.setServers(servers)
  const unlisten = onAbort(signal, () => resolver.cancel())
  const records = await resolver.resolveTxt(name).catch((cause: NodeJS.ErrnoException) => {
    signal?.throwIfAborted()
    if (cause.code === 'ENOTFOUND' || cause.code === 'ENODATA') return []
    throw new ApiError(503, `the DNS query for ${name} failed (${cause.code}). Check the DNS settings of the server`, {
      cause
    })
  }).finally(unlisten)
  const [path] = records.flatMap((parts) => pathIn(parts.join('').trim()) ?? []).sort()
  if (path !== undefined) return path
  throw new ApiError(
    404,
    `${domain} has no DNSLink record. Check the name, or give ${name} the TXT record dnslink=/ipfs/<CID>`
  )
}
