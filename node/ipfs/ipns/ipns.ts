/**
 * Reads, validates and sends IPNS records. It uses the validator of the `ipns` package, because the one in `@helia/ipns`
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

export type RecordDht = Pick<DhtClient, 'values' | 'put'>

export interface SignedRecord extends Omit<ResolvedName, 'record'> {
  readonly bytes: Uint8Array
  readonly sequence: bigint
}

const routingKey = (name: string): Uint8Array =>
  concat([new TextEncoder().encode('/ipns/'), plainCid(name).multihash.bytes])

const checkConnection = 'Check the internet connection and ipfs_connector.helia.bootstrap'

export const lookUpRecords = async (
  dht: Pick<DhtClient, 'values'>,
  name: string,
  options: AbortOptions
): Promise<readonly Uint8Array[]> =>
  await dht.values(routingKey(name), options).catch((cause: unknown) => {
    options.signal?.throwIfAborted()
    throw new ApiError(503, `cannot resolve ${name}: ${errorText(cause)}. ${checkConnection}`, { cause })
  })

export const dhtRecords = (dht: Pick<DhtClient, 'values'>): RecordSource => async (name, options) =>
  await lookUpRecords(dht, name, options)

/** Sends a record to the DHT. Throws unless a server has stored it. */
export async function putRecord (
  dht: RecordDht,
  name: string,
  record: Uint8Array,
  options: AbortOptions
): Promise<void> {
  const stored = await dht.put(routingKey(name), record, options).catch((cause: unknown) => {
    throw new Error(`${errorText(cause)}. ${checkConnection}`, { cause })
  })
  if (stored === 0) throw new Error("no DHT server accepted the record. Check this machine's clock")
}

/** Returns the records that have a valid signature, divided by whether they have expired. */
async function verified (name: string, records: readonly Uint8Array[]) {
  const [valid, expired]: [Uint8Array[], Uint8Array[]] = [[], []]
  for (const record of records) {
    try {
      await ipnsValidator(routingKey(name), record)
      valid.push(record)
    } catch (error) {
      // The validator checks the signature before the date.
      if (error instanceof Error && error.name === 'RecordExpiredError') expired.push(record)
    }
  }
  return { valid, expired }
}

function newestOf (name: string, records: Uint8Array[]): SignedRecord | undefined {
  const bytes = records.length === 0 ? undefined : records[ipnsSelector(routingKey(name), records)]
  if (bytes === undefined) return undefined
  const { value, ttl = 0n, validity, sequence } = unmarshalIPNSRecord(bytes)
  return { bytes, path: value, sequence, ttl: Number(ttl) / 1e6, expiresAt: Date.parse(validity) || Infinity }
}

/** Returns the newest record that has a valid signature, even if it has expired. */
export async function newestSigned (name: string, records: readonly Uint8Array[]): Promise<SignedRecord | undefined> {
  const { valid, expired } = await verified(name, records)
  return newestOf(name, [...valid, ...expired])
}

/** Returns the newest record that has a valid signature and has not expired. */
export async function selectRecord (name: string, records: readonly Uint8Array[]): Promise<ResolvedName> {
  const { valid, expired } = await verified(name, records)
  const newest = newestOf(name, valid)
  if (newest !== undefined) {
    return { path: newest.path, ttl: newest.ttl, expiresAt: newest.expiresAt, record: newest.bytes }
  }
  throw new ApiError(
    404,
    expired.length > 0
      ? `the IPNS record of ${name} has expired. Its owner must publish it again, unless the server's clock is wrong`
      : `the DHT has no valid IPNS record for ${name}. Check the name, or ask its owner to publish it again`
  )
}
