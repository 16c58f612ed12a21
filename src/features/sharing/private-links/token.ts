/** The secret in the URL of a private link, and the ID under which servers know the link. */
import { base32 } from 'multiformats/bases/base32'
import { toHex } from 'multiformats/bytes'
import { sha256 } from 'multiformats/hashes/sha2'

/** The first segment of a link's URL path. The second one is the token. */
export const linkSegment = 's'

/** Returns a token with 128 random bits. Its prefix lets logs and secret scanners recognize it. */
export const newToken = (): string => `pwl_${base32.baseEncode(crypto.getRandomValues(new Uint8Array(16)))}`

/** Returns the token in the URL of a private link. */
export const tokenIn = (url: string): string | undefined => /^https?:\/\/[^/]+\/s\/(pwl_\w+)/.exec(url)?.[1]

export const idOfToken = async (token: string): Promise<string> =>
  toHex((await sha256.digest(new TextEncoder().encode(token))).digest)

/** Returns the part of an ID that users see and type. */
export const shortId = (id: string): string => id.slice(0, 12)
