/** Tests settlement, from signed records to payout files. */
import * as dagCbor from '@ipld/dag-cbor'
import { keccak_256 as keccak } from '@noble/hashes/sha3.js'
import * as fc from 'fast-check'
import { fromHex, toHex } from 'multiformats/bytes'
import { describe, expect, it } from 'vitest'
import { readAddress } from '../../../../src/features/rewards/address.ts'
import { readAmount } from '../../../../src/features/rewards/amounts.ts'
import { refusalOf } from '../../../../src/features/rewards/ledger.ts'
import { keyOf, type LedgerRecord, signRecord } from '../../../../src/features/rewards/ledger/records.ts'
import { readTerms } from '../../../../src/features/rewards/policy.ts'
import { linesOf } from '../../../../src/features/rewards/settle/lines.ts'
import { bundleOf, judgeEpoch } from '../../../../src/features/rewards/settle/outcome.ts'
import { adapters, type MerkleClaim } from '../../../../src/features/rewards/settle/payout.ts'
import { makeReport, reportHash } from '../../../../src/features/rewards/settle/report.ts'
import { settle } from '../../../../src/features/rewards/settle/settlement.ts'
import { verifyPayout } from '../../../../src/features/rewards/settle/verify-payout.ts'
import golden from '../../../vectors/rewards.json' with { type: 'json' }
import { clusterName, signedEpoch } from './values.ts'

const { keys, community, sign, policy, claims, day, days, report, close, checks, records } = await signedEpoch(3)
const bundle = bundleOf(community, 1, records)

it.each(golden.vectors)('matches the golden vector: $name', ({ input, expected }) => {
  expect(settle(input)).toEqual(expected)
})

describe('epoch settlement', () => {
  it('produces the same report for any record order, once all input records have arrived', async () => {
    await fc.assert(
      fc.property(fc.shuffledSubarray(records), (arrived) => {
        const isWhole = [policy, ...claims, ...days, close].every((record) => arrived.includes(record))
        expect(judgeEpoch(community, 1, arrived)?.report).toEqual(isWhole ? report : undefined)
        const later = judgeEpoch(community, 1, [...arrived, ...records.filter((record) => !arrived.includes(record))])
        expect(later?.report && reportHash(later.report)).toBe(close.body.reportSha256)
      }),
      { seed: 18, numRuns: 200 }
    )
  })

  it('changes the report hash if a record changes, even if all amounts stay the same', async () => {
    const changed = days.with(1, await sign('day', { ...day, slots: 31 }, keys[1]))
    const other = makeReport(clusterName, 1, { policy, claims, days: changed })
    expect(other.operators).toEqual(report.operators)
    expect(reportHash(other)).not.toBe(close.body.reportSha256)
    const lie = await sign('close', { ...close.body, days: changed.map(({ cid }) => cid) })
    expect(judgeEpoch(community, 1, [policy, ...claims, ...changed, lie])?.state).toBe('wrong')
  })

  it('marks an epoch as agreed only with enough signatures', () => {
    expect(judgeEpoch(community, 1, records.slice(0, -checks.length))?.state).toBe('unsigned')
    expect(judgeEpoch(community, 1, records.slice(0, -1))?.state).toBe('agreed')
  })

  it('reports an auditor that signed two summaries for one epoch, and counts at most one of them', async () => {
    const second = await sign('day', { ...day, rows: {} }, keys[1])
    expect(judgeEpoch(community, 1, [second, ...records])).toMatchObject({
      report,
      remarks: [`${second.signer} signed conflicting audit summaries for this epoch.`]
    })
    const both = await sign('close', { ...close.body, days: [...close.body.days, second.cid] })
    expect(judgeEpoch(community, 1, [policy, ...claims, ...days, second, both])?.remarks).toEqual([
      'The result uses two audit summaries of one auditor.'
    ])
  })

  it('pays no one if the reward pool is empty, and reports the reason', async () => {
    const { report: empty } = await signedEpoch(1, { poolMicro: 0 })
    expect(linesOf(empty)).toMatchObject([{ amountMicro: '0', why: 'the pool covers 0 % of the rate' }])
    expect(await verifyPayout(JSON.parse(adapters.merkle.plan(empty, bundle).text))).toBe(
      'There are no payments for epoch 1.'
    )
  })
})

it('the ledger rejects each kind of invalid record with a specific reason', async () => {
  const of = async (record: LedgerRecord, bytes = record.bytes): Promise<unknown> =>
    await refusalOf(community, keyOf(record), bytes)
  const { type, body, signer, sig } = policy
  expect(await of(policy)).toBeUndefined()
  expect(await refusalOf(community, keyOf(policy))).toMatch('cannot be deleted')
  expect(await of(policy, close.bytes)).toMatch('the key does not match the record')
  expect(await of(policy, policy.bytes.subarray(0, 50))).toMatch('CBOR')
  expect(await of(policy, new Uint8Array(2 ** 20 + 1))).toMatch('the limit is 1048576')
  expect(await of(policy, dagCbor.encode({ type, body: { ...body, slots: 0 }, signer, sig }))).toMatch('slots: must be')
  expect(await of(policy, dagCbor.encode({ type, body: { ...body, poolMicro: 1 }, signer, sig }))).toMatch(
    'invalid signature'
  )
  expect(await of(await signRecord(keys[0], 'another cluster', type, body))).toMatch('invalid signature')
  expect(await of(await sign(type, body, keys[1]))).toMatch('only the payer')
  expect(await of(await sign('claim', { peer: signer, operator: 'a:b', seq: 1 }, keys[1]))).toMatch(
    'must be signed by the peer that it names'
  )
})

describe('payout files', () => {
  it('writes a CSV file with a row per operator', () => {
    expect(adapters.csv.plan(report, bundle).text.split('\n').slice(0, 2)).toEqual([
      'epoch,operator,amount,unit,amount_micro',
      `1,eth:0x${'0'.repeat(40)},0.080000,EUR,80000`
    ])
  })

  it.each(['json-signed', 'merkle'] as const)(
    'verifies a %s file, and rejects it if an amount is altered',
    async (name) => {
      const { text } = adapters[name].plan(report, bundle)
      expect(await verifyPayout(JSON.parse(text))).toMatch('of epoch 1')
      await expect(verifyPayout(JSON.parse(text.replace('"80000"', '"80001"')))).rejects.toThrow(
        /does not match the Merkle root|do not match the signed records/
      )
    }
  )

  it('builds the Merkle leaves that the contract in docs/reference/reward-rules.md computes', () => {
    const file = JSON.parse(adapters.merkle.plan(report, bundle).text) as { root: string, claims: MerkleClaim[] }
    const hash = (hex: string): string => toHex(keccak(fromHex(hex)))
    const roots = file.claims.map(({ account, amountMicro, proof }) => {
      const leaf = hash(
        hash([1, account, amountMicro].map((word) => BigInt(word).toString(16).padStart(64, '0')).join(''))
      )
      return `0x${proof.reduce((node, other) => hash([node, other.slice(2)].sort().join('')), leaf)}`
    })
    expect(roots).toEqual([file.root, file.root, file.root])
  })
})

describe('parsing user input', () => {
  it.each([
    [' 0x5aAeb6053F3E94C9b9A09f33669435E7Ef1BeAed\n', 'eth:0x5aaeb6053f3e94c9b9a09f33669435e7ef1beaed'],
    ['IBAN: de89 3704 0044 0532 0130 00', 'iban:DE89370400440532013000']
  ])('normalizes the address %j', (text, address) => {
    expect(readAddress(text)).toBe(address)
  })

  it.each([
    ['0x5aAeb6053F3E94C9b9A09f33669435E7Ef1BeAe0', 'checksum'],
    ['iban:DE89370400440532013001', 'checksum'],
    ['eth:0x5aaeb6', '40 hexadecimal'],
    ['a:=SUM(A1),2', 'not a valid payout address']
  ])('rejects the address %j', (text, reason) => {
    expect(() => readAddress(text)).toThrow(reason)
  })

  it('parses amounts exactly, and rejects commas', () => {
    expect(['0.07', '10', '0.000001'].map(readAmount)).toEqual([70_000, 10_000_000, 1])
    expect(() => readAmount('1,000')).toThrow('not a valid amount')
  })

  it.each([
    [{ pool: 1 }, 'pool: is not a known key'],
    [{ poolMicro: 0.5 }, 'poolMicro: must be a whole'],
    [{ closes: 2 }, 'must not exceed the number of signers, 1']
  ])('rejects terms with %j', (more, reason) => {
    expect(() => readTerms({ unit: 'EUR', rateMicroPerTiB: 1, poolMicro: 1, start: 0, ...more }, community.payer))
      .toThrow(reason)
  })
})
