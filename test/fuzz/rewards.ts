/**
 * Fuzz targets for the rewards feature: ledger records, and the messages between auditors and the peers that they
 * audit.
 */
import * as dagCbor from '@ipld/dag-cbor'
import { readRecord } from '../../src/rewards/ledger/records.ts'
import { decodeRequest, decodeResponse } from '../../src/rewards/protocol.ts'
import { signedEpoch } from '../rewards/values.ts'
import type { Decoder } from './decoder.ts'

export const rewardsDecoders: readonly Decoder[] = [
  {
    name: 'rewards-record',
    errors: ['DecodeError'],
    seeds: async () => (await signedEpoch(1)).records.map(({ bytes }) => bytes),
    decode: readRecord
  },
  {
    name: 'rewards-request',
    errors: ['DecodeError'],
    seeds: () =>
      [{ method: 'NotHeld', argument: null }, { method: 'Piece', argument: { cid: 'bafkqaaa', index: 7 } }].map(
        dagCbor.encode
      ),
    decode: decodeRequest,
    encode: dagCbor.encode
  },
  {
    name: 'rewards-response',
    errors: ['DecodeError', 'RewardsError'],
    seeds: () => [dagCbor.encode({ value: { piece: new Uint8Array(9), path: [new Uint8Array(32)] } })],
    decode: (bytes) => decodeResponse('Piece', bytes)
  }
]
