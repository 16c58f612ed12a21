import { sha256 } from '@noble/hashes/sha2.js'
import { base32 } from 'multiformats/bases/base32'

/** Derives a cluster identifier from a domain-separated hash, which does not reveal the secret. */
export const clusterKey = (
  { clusterName, secret }: { readonly clusterName: string, readonly secret: string }
): string =>
  base32.baseEncode(
    sha256(new TextEncoder().encode(`pinswarm databases/1\n${clusterName}\n${secret.toLowerCase()}`)).subarray(0, 10)
  )
