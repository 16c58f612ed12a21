import { fromHex } from 'multiformats/bytes'
import { CID } from 'multiformats/cid'
import { expect, it } from 'vitest'
import { cidOfBytes } from '../../../../src/base/encoding/cid-bytes.ts'
import { testCid } from '../../../contract/values.ts'

const digest = '1220' + 'ab'.repeat(32)

it('decodes CIDv0 and CIDv1', () => {
  expect(cidOfBytes(testCid(1).bytes).equals(testCid(1))).toBe(true)
  expect(cidOfBytes(fromHex(digest)).toString()).toBe(CID.decode(fromHex(digest)).toString())
})

it.each([
  ['a CIDv0 with an explicit version', `0070${digest}`],
  ['a CIDv0 with another hash function', '0000' + '0005' + 'ab'.repeat(5)],
  ['a CIDv0 with a short digest', '1205' + 'ab'.repeat(5)],
  ['a CID of version 2', `0270${digest}`],
  ['empty input', '']
])('rejects %s, as Go does', (_, hex) => {
  expect(() => cidOfBytes(fromHex(hex))).toThrow()
})
