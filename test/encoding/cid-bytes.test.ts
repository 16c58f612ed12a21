import { fromHex } from 'multiformats/bytes'
import { CID } from 'multiformats/cid'
import { expect, it } from 'vitest'
import { cidOfBytes } from '../../src/encoding/cid-bytes.ts'
import { testCid } from '../contract/values.ts'

const digest = '1220' + 'ab'.repeat(32)

it('reads CIDs of both versions', () => {
  expect(cidOfBytes(testCid(1).bytes).equals(testCid(1))).toBe(true)
  expect(cidOfBytes(fromHex(digest)).toString()).toBe(CID.decode(fromHex(digest)).toString())
})

it.each([
  ['a version 0 that is spelled out', `0070${digest}`],
  ['a version 0 of another hash', '0000' + '0005' + 'ab'.repeat(5)],
  ['a version 0 of a short hash', '1205' + 'ab'.repeat(5)],
  ['a version 2', `0270${digest}`],
  ['nothing', '']
])('refuses %s, as Go does', (_, hex) => {
  expect(() => cidOfBytes(fromHex(hex))).toThrow()
})
