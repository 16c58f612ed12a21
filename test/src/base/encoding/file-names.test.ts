/** Tests the conversion of file names to and from bytes. */
import * as fc from 'fast-check'
import { expect, it } from 'vitest'
import { bytesOfName, nameOfBytes } from '../../../../src/base/encoding/file-names.ts'

it('round-trips arbitrary bytes, and decodes valid UTF-8 as text', async () => {
  await fc.assert(fc.property(fc.uint8Array({ maxLength: 30 }), (bytes) => {
    expect(bytesOfName(nameOfBytes(bytes))).toEqual(bytes)
  }))
  await fc.assert(fc.property(fc.string({ unit: 'grapheme' }).filter((text) => text.isWellFormed()), (text) => {
    expect(nameOfBytes(new TextEncoder().encode(text))).toBe(text)
    expect(bytesOfName(text)).toEqual(new TextEncoder().encode(text))
  }))
})

it('displays invalid UTF-8 as U+FFFD, as Go does', () => {
  const name = nameOfBytes(Uint8Array.of(0x5a, 0xfc, 0x72, 0xc3, 0xbc))
  expect(name.toWellFormed()).toBe('Z\ufffdrü')
})
