/** A DHT in memory for one IPNS key. */
import type { PrivateKey } from '@libp2p/interface'
import { createIPNSRecordWithExpiration, marshalIPNSRecord, unmarshalIPNSRecord } from 'ipns'
import { vi } from 'vitest'
import type { RecordDht } from '../../../../node/ipfs/ipns/ipns.ts'

export const day = 24 * 3_600_000

export const signed = async (key: PrivateKey, path: string, sequence: bigint, expiresAt: number): Promise<Uint8Array> =>
  marshalIPNSRecord(await createIPNSRecordWithExpiration(key, path, sequence, new Date(expiresAt).toISOString()))

export class FakeDht implements RecordDht {
  records: Uint8Array[] = []
  readonly values = vi.fn<RecordDht['values']>(async () => this.records)
  readonly put = vi.fn<RecordDht['put']>(async (_, record) => {
    this.records = [record]
    return 1
  })

  /** Returns the records that were sent since the last call. */
  sent () {
    return this.put.mock.calls.splice(0).map(([, record]) => unmarshalIPNSRecord(record))
  }
}
