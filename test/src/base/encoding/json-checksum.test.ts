import * as fc from 'fast-check'
import { expect, it } from 'vitest'
import { asObject, encodeJson, parseJson } from '../../../../src/base/encoding/go/json.ts'
import { withChecksum, withoutChecksum } from '../../../../src/base/encoding/json-checksum.ts'

const documents = fc.record(
  { owner: fc.string({ unit: 'grapheme' }), limits: fc.array(fc.nat()) },
  { noNullPrototype: true }
)

function decoded (bytes: Uint8Array): unknown {
  try {
    const { owner, limits } = withoutChecksum(asObject(parseJson(new TextDecoder().decode(bytes)), 'file'))
    return { owner, limits }
  } catch {
    return undefined
  }
}

it('returns the original content or throws, whichever bit is flipped', async () => {
  await fc.assert(
    fc.property(documents, fc.nat(), (document, bit) => {
      const bytes = new TextEncoder().encode(encodeJson(withChecksum(document), '  '))
      expect(decoded(bytes)).toEqual(document)
      const at = (bit >> 3) % bytes.length
      bytes[at] = (bytes[at] ?? 0) ^ (1 << bit % 8)
      expect(decoded(bytes) ?? document).toEqual(document)
    }),
    { seed: 1, numRuns: 2000 }
  )
})

it('accepts a file without a checksum', () => {
  expect(withoutChecksum({ tokens: [] })).toEqual({ tokens: [] })
})
