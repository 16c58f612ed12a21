import { chacha20poly1305 } from '@noble/ciphers/chacha.js'
import * as fc from 'fast-check'
import assert from 'node:assert/strict'
import { crc32 } from 'node:zlib'
import { expect, it } from 'vitest'
import { checksumOf, matchesChecksum } from '../../../../node/ipfs/packs/checksum.ts'
import { decodeEntry, putEntry } from '../../../../node/ipfs/packs/index-values.ts'

it('computes the documented Poly1305 tag', () => {
  const bytes = new Uint8Array(5000).map((_, at) => at)
  const tag = chacha20poly1305(new Uint8Array(32), new Uint8Array(12), bytes).encrypt(new Uint8Array())
  expect(checksumOf(bytes, 5000)).toEqual(Buffer.from(tag))
  expect(checksumOf(bytes, 5001)).toBeUndefined()
})

it('distinguishes blocks that end with their own CRC-32', () => {
  const [one, other] = [1, 2].map((byte) => {
    const page = Buffer.alloc(4096, byte)
    page.writeUInt32LE(crc32(page.subarray(0, -4)), page.length - 4)
    return page
  })
  assert(one !== undefined && other !== undefined && crc32(one) === crc32(other))
  expect([one, other].map((page) => matchesChecksum(page, checksumOf(one, 0)))).toEqual([true, false])
})

it('reads an entry that 0.5.0 has written', () => {
  expect(decodeEntry('at/key', Buffer.from('0123456789abcdef00000000001a00008900006401ebcc7ab3', 'hex')))
    .toEqual({ pack: '0123456789abcdef', offset: 26, length: 137, size: 100, isLeaf: true })
})

it('decodes an entry with or without a checksum, and ignores it if a bit is flipped or its end is missing', async () => {
  const entries = fc.record({
    pack: fc.stringMatching(/^[0-9a-f]{16}$/),
    offset: fc.nat(),
    length: fc.nat(2 ** 24 - 1),
    size: fc.nat(2 ** 24 - 1),
    isLeaf: fc.boolean(),
    checksum: fc.option(fc.uint8Array({ minLength: 16, maxLength: 16 }).map((tag) => Buffer.from(tag)), {
      nil: undefined
    })
  })
  await fc.assert(
    fc.property(entries, fc.nat(), fc.nat(7), (entry, position, bit) => {
      const operation = putEntry('at/key', entry)
      assert(operation.type === 'put')
      const { key, value } = operation
      const at = position % value.length
      expect(decodeEntry(key, value)).toEqual(entry)
      expect(decodeEntry(key, value.with(at, (value[at] ?? 0) ^ (1 << bit)))).toBeUndefined()
      expect(decodeEntry(key, value.subarray(0, at))).toBeUndefined()
    }),
    { seed: 1 }
  )
})
