import * as fc from 'fast-check'
import { base32 } from 'multiformats/bases/base32'
import { expect, it } from 'vitest'
import { base32Of } from '../../../../src/base/encoding/base32.ts'

it('encodes like multiformats, because the result names block files', async () => {
  await fc.assert(fc.property(fc.uint8Array({ size: 'medium' }), (bytes) => base32Of(bytes) === base32.encode(bytes)), {
    seed: 1
  })
  const long = Uint8Array.from({ length: 200_001 }, (_, index) => index * 7)
  expect(base32Of(long)).toBe(base32.encode(long))
})
