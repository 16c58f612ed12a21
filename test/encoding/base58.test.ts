import fc from 'fast-check'
import { base58btc } from 'multiformats/bases/base58'
import { expect, it } from 'vitest'
import { base58 } from '../../src/encoding/base58.ts'

it('encodes arbitrary bytes exactly like the multiformats library', () => {
  fc.assert(
    fc.property(fc.uint8Array({ maxLength: 60 }), fc.nat({ max: 3 }), (bytes, zeros) => {
      const whole = Uint8Array.of(...new Uint8Array(zeros), ...bytes)
      expect(base58(whole)).toBe(base58btc.baseEncode(whole))
    }),
    { numRuns: 1000 }
  )
})
