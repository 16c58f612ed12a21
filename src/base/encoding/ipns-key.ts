/** Parses and formats the keys that name IPNS records. */
import { base36 } from 'multiformats/bases/base36'
import { base58btc } from 'multiformats/bases/base58'
import { CID } from 'multiformats/cid'
import * as Digest from 'multiformats/hashes/digest'
import { plainCid } from './content-name.ts'

const keyCodec = 0x72
/** The multihash codes that an IPNS name can use: identity, which embeds the public key, and sha2-256. */
const keyHashes = [0x00, 0x12]

export const isBase58Key = (text: string): boolean => /^[1Q]\w+$/.test(text)

/** Returns the canonical name of the key with this hash. It is in base36, and therefore fits in a DNS label. */
export const keyName = (hash: CID['multihash']): string => base36.encode(CID.createV1(keyCodec, hash).bytes)

/** Returns the canonical form of a key such as `k51…` or `12D3…`, or undefined if the text is not a key. */
export function canonicalKey (text: string): string | undefined {
  if (!/^\w{1,128}$/.test(text)) return undefined
  try {
    const { code, multihash } = isBase58Key(text)
      ? CID.createV1(keyCodec, Digest.decode(base58btc.baseDecode(text)))
      : plainCid(text)
    return code === keyCodec && keyHashes.includes(multihash.code) ? keyName(multihash) : undefined
  } catch {
    return undefined
  }
}
