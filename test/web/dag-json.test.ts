/** Tests the minimal dag-json decoder used in tabs. */
import { expect, it } from 'vitest'
import { decode } from '../../web/ipfs/dag-json.ts'
import { testCid } from '../contract/values.ts'

const read = (text: string): unknown => decode(new TextEncoder().encode(text))

it('decodes links as CIDs and everything else as plain JSON', () => {
  const cid = testCid(1)
  expect(read(JSON.stringify({ a: [{ '/': cid.toString() }, 1, null], '/': 'path', b: { '/': { bytes: 'AQ' } } })))
    .toEqual({ a: [cid, 1, null], '/': 'path', b: { '/': { bytes: 'AQ' } } })
})

it('rejects invalid dag-json', () => {
  for (const wrong of ['{', '{"a":{"/":"no CID"}}', '']) expect(() => read(wrong), wrong).toThrow()
})
