/**
 * Reads IPNS records from the DHT. The validator is that of `ipns`, because the one in `@helia/ipns` 10.1.0 does not
 * check that the public key in a record belongs to the name.
 */
import { peerIdFromCID, peerIdFromString } from '@libp2p/peer-id'
import { unmarshalIPNSRecord } from 'ipns'
import { ipnsSelector } from 'ipns/selector'
import { ipnsValidator } from 'ipns/validator'
import { ApiError } from '../../../src/api/errors.ts'
import type { AbortOptions } from '../../../src/component.ts'
import { errorText } from '../../../src/component.ts'
import { concat } from '../../../src/encoding/bytes.ts'
import { plainCid } from '../../../src/encoding/content-name.ts'
import { peerIdToBytes } from '../../../src/encoding/peer-ids.ts'
import type { DhtClient } from '../dht/dht-client.ts'

/** Returns the DHT key of a name such as `k51…` or `12D3…`, or undefined if the text is not a key. */
export function ipnsKey (name: string): Uint8Array | undefined {
  if (!/^\w{1,128}$/.test(name)) return undefined
  try {
    const id = /^[1Q]/.test(name) ? peerIdFromString(name) : peerIdFromCID(plainCid(name))
    return concat([new TextEncoder().encode('/ipns/'), peerIdToBytes(id)])
  } catch {
    return undefined
  }
}

/** Returns the path in the newest record that has a valid signature and has not expired. */
export async function resolveIpns (
  name: string,
  key: Uint8Array,
  dht: Pick<DhtClient, 'values'>,
  options: AbortOptions
): Promise<string> {
  const records = await dht.values(key, options).catch((cause: unknown) => {
    options.signal?.throwIfAborted()
    const remedy = 'Check the internet connection and ipfs_connector.helia.bootstrap'
    throw new ApiError(503, `cannot resolve ${name}: ${errorText(cause)}. ${remedy}`, { cause })
  })
  const valid: Uint8Array[] = []
  let hasExpired = false
  for (const record of records) {
    try {
      await ipnsValidator(key, record)
      valid.push(record)
    } catch (error) {
      hasExpired ||= error instanceof Error && error.name === 'RecordExpiredError'
    }
  }
  const newest = valid.length === 0 ? undefined : valid[ipnsSelector(key, valid)]
  if (newest !== undefined) return unmarshalIPNSRecord(newest).value
  throw new ApiError(
    404,
    hasExpired
      ? `the IPNS record of ${name} has expired. Its owner must publish it again, unless the peer's clock is wrong`
      : `the DHT has no valid IPNS record for ${name}. Check the name, or ask its owner to publish it again`
  )
}
