import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { decodeIntroduction, encodeIntroduction, encodeName, maxRequest } from '../../../../src/network/join/welcome.ts'
import { testCid } from '../../../contract/values.ts'

test('tells a newcomer without heads from one that does not send them', () => {
  for (const heads of [undefined, [], [testCid(1), testCid(2)]]) {
    const decoded = decodeIntroduction(encodeIntroduction({ name: 'attic\nheads', heads }))
    expect([decoded.name, decoded.heads?.map(String)]).toEqual(['atticheads', heads?.map(String)])
  }
  expect(decodeIntroduction(encodeName('attic'))).toEqual({ name: 'attic' })
})

test('a request fits its limit, and omits the heads if there are too many', () => {
  const request = (length: number): Uint8Array =>
    encodeIntroduction({ name: '€'.repeat(1000), heads: Array.from({ length }, () => testCid(1)) })
  expect(request(1000).length).toBeLessThanOrEqual(maxRequest)
  expect(decodeIntroduction(request(1001)).heads).toBeUndefined()
})

test('decodes any bytes to a bounded name without control characters', async () => {
  const requests = fc.oneof(
    fc.uint8Array(),
    fc.string({ size: 'large' }).map((text) => new TextEncoder().encode(`${text}\nheads ${text}`))
  )
  await fc.assert(fc.property(requests, (bytes) => /^\P{Cc}{0,256}$/u.test(decodeIntroduction(bytes).name)), {
    seed: 1
  })
})
