/**
 * Reads and validates IPNS records. It uses the validator of the `ipns` package, because the one in `@helia/ipns`
 * 10.1.0 does not check that the public key in a record belongs to the name.
 */
import { unmarshalIPNSRecord } from 'ipns'
import { ipnsSelector } from 'ipns/selector'
import { ipnsValidator } from 'ipns/validator'
import { ApiError } from '../../../src/api/errors.ts'
import type { ResolvedName } from '../../../src/api/gateway/ipns.ts'
import type { AbortOptions } from '../../../src/base/component.ts'
import { errorText } from '../../../src/base/component.ts'
import { concat } from '../../../src/base/encoding/bytes.ts'
import { plainCid } from '../../../src/base/encoding/content-name.ts'
import type { DhtClient } from '../dht/dht-client.ts'

/** Looks up the IPNS records for `name`, which is a key in canonical form. The records are not validated. */
export type RecordSource = (name: string, options: AbortOptions) => Promise<readonly Uint8Array[]>

const routingKey = (name: string): Uint8Array =>
  concat([new TextEncoder().encode('/ipns/'), plainCid(name).multihash.bytes])

export const dhtRecords = (dht: Pick<DhtClient, 'values'>): RecordSource => async (name, options) =>
  await dht.values(routingKey(name), options).catch((cause: unknown) => {
    options.signal?.throwIfAborted()
    const remedy = 'Check the internet connection and ipfs_connector.helia.bootstrap'
    throw new ApiError(503, `cannot resolve ${name}: ${errorText(cause)}. ${remedy}`, { cause })
  })

/** Returns the newest record that has a valid signature and has not expired. */
export async function selectRecord (name: string, records: readonly Uint8Array[]): Promise<ResolvedName> {
  const key = routingKey(name)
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
  if (newest !== undefined) {
    const { value, ttl = 0n, validity } = unmarshalIPNSRecord(newest)
    return { path: value, ttl: Number(ttl) / 1e6, expiresAt: Date.parse(validity) || Infinity, record: newest }
  }
  throw new ApiError(
    404,
    hasExpired
      ? `the IPNS record of ${name} has expired. Its owner must publish it again, unless the server's clock is wrong`
      : `the DHT has no valid IPNS record for ${name}. Check the name, or ask its owner to publish it again`
  )
}
