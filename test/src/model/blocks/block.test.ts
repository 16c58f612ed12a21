import * as dagCbor from '@ipld/dag-cbor'
import { CID } from 'multiformats/cid'
import { expect, it } from 'vitest'
import { linksOf } from '../../../../src/model/blocks/block.ts'
import { testCid } from '../../../contract/values.ts'
import { blockOf, gitObject, jws, utf8 } from './codec-blocks.ts'

const links = [testCid(1), testCid(2)] as const
const numbers = Array.from({ length: 500_000 }, () => 1)

it.each([
  ['dag-cbor', dagCbor.code, dagCbor.encode([links[0], numbers, links[1]])],
  [
    'dag-json',
    0x0129,
    new TextEncoder().encode(JSON.stringify([{ '/': links[0].toString() }, numbers, { '/': links[1].toString() }]))
  ]
])('finds the links of a %s block in order, even if the block contains a very long list', (_, code, bytes) => {
  expect(linksOf(CID.createV1(code, testCid(3).multihash), bytes).map(String)).toEqual(links.map(String))
})

it.each([
  ['an unknown type', () => gitObject('note', 'text')],
  ['a truncated tree entry', () => gitObject('tree', '100644 a\0', new Uint8Array(19))],
  ['a tree entry without an ID', () => gitObject('tree', '100644 a')],
  ['a short commit ID', () => gitObject('commit', 'tree 1234\n\n')],
  ['neither a payload nor a ciphertext', () => blockOf(0x85, dagCbor.encode({ a: 1 }))],
  ['a truncated CID as its payload', () => jws(links[0].bytes.subarray(0, 20))]
])('rejects a git-raw or dag-jose block with %s', async (_, make) => {
  const { cid, bytes } = await make()
  expect(() => linksOf(cid, bytes)).toThrow(`failed to decode block ${cid}`)
})

it('finds no links in a JWS with a JSON payload', async () => {
  const { cid, bytes } = await jws(utf8('{"a":1}'))
  expect(linksOf(cid, bytes)).toEqual([])
})
