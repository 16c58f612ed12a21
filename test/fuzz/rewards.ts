/**
 * Fuzz targets for the rewards feature: ledger records, and the messages between auditors and the peers that they
 * audit.
 */
import * as dagCbor from '@ipld/dag-cbor'
import { readRecord } from '../../src/features/rewards/ledger/records.ts'
import { decodeRequest, decodeResponse } from '../../src/features/rewards/protocol.ts'
import { signedEpoch } from '../src/features/rewards/values.ts'
import type { Decoder } from './decoder.ts'

export const rewardsDecoders: readonly Decoder[] = [
  {
    name: 'rewards-record',
    errors: ['DecodeError'],
    seeds: async () => {
      const { records, sign, day, policy: { cid: policy }, close: { cid: close, signer: peer } } = await signedEpoch(1)
      const statement = await sign('statement', {
        number: 1,
        previous: null,
        month: '2027-01',
        through: 1,
        issuedAt: 0,
        policy,
        epochs: [[1, close]],
        withheld: [{ operator: 'a:b', reason: 'bounced' }],
        lines: [['a:b', 2n ** 60n, 0, 2n ** 60n]],
        root: null
      })
      return [
        ...records,
        statement,
        await sign('day', { ...day, held: [[1, true, false]] }),
        await sign('payment', { number: 1, statement: statement.cid, at: 0, reference: '7' }),
        await sign('withholding', { operator: 'a:b', seq: 1, reason: '' }),
        await sign('rejection', { peer, seq: 1, reason: 'full' }),
        await sign('leave', { peer, seq: 1 }),
        await sign('removal', { peer, seq: 2, fromEpoch: 3, reason: '', drained: true }),
        await sign('grant', { epoch: 2, policy, claims: [], like: 1, close, reason: 'outage' })
      ].map(({ bytes }) => bytes)
    },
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
