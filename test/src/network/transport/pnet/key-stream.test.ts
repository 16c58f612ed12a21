import * as fc from 'fast-check'
import { base16 } from 'multiformats/bases/base16'
import { describe, expect, it } from 'vitest'
import { initialState, KeyStream, xorFar } from '../../../../../src/network/transport/pnet/key-stream.ts'
import { wasmSalsa } from '../../../../../src/network/transport/pnet/salsa-wasm.ts'
import { parseSecret } from '../../../../../src/network/transport/pnet/secret.ts'
import vectors from '../../../../vectors/wire/keys.json' with { type: 'json' }

const key = base16.baseDecode(vectors.pnet.secret_hex)
const nonce = base16.baseDecode(vectors.pnet.nonce_hex)

/**
 * Creates a keystream that uses either WebAssembly or the cipher library. With the library, the keystream switches to a
 * fallback implementation before the library's 32-bit block counter overflows.
 */
const streamBy = (kind: 'library' | 'wasm', position = 0): KeyStream => {
  const salsa = kind === 'wasm' ? wasmSalsa() : undefined
  if (kind === 'wasm' && salsa === undefined) throw new Error('no WebAssembly with SIMD')
  return new KeyStream(key, nonce, position, salsa ?? null)
}

describe.each(['library', 'wasm'] as const)('keystream using %s', (kind) => {
  it('matches the golden vector', () => {
    expect(base16.baseEncode(streamBy(kind).xor(new Uint8Array(64)))).toBe(vectors.pnet.xsalsa20_keystream_first_64_hex)
  })

  it('produces the same keystream regardless of chunk sizes', async () => {
    const whole = new KeyStream(key, nonce, 0, null).xor(new Uint8Array(2000))
    await fc.assert(fc.property(fc.array(fc.integer({ min: 0, max: 200 }), { maxLength: 10 }), (sizes) => {
      const stream = streamBy(kind)
      let position = 0
      for (const size of sizes) {
        expect(stream.xor(new Uint8Array(size))).toEqual(whole.subarray(position, position + size))
        position += size
      }
    }))
  })

  it('XORs a list of chunks as one buffer, and can write the result in place', async () => {
    await fc.assert(
      fc.property(fc.nat(1000), fc.array(fc.uint8Array({ maxLength: 700 }), { maxLength: 6 }), (position, parts) => {
        const joined = Uint8Array.from(parts.flatMap((part) => [...part]))
        const expected = new KeyStream(key, nonce, position, null).xor(joined)
        expect(streamBy(kind, position).xorParts(parts, new Uint8Array(joined.length))).toEqual(expected)
        streamBy(kind, position).xorParts([joined], joined)
        expect(joined).toEqual(expected)
      })
    )
  })

  it('handles input larger than the WebAssembly memory', () => {
    const bytes = Uint8Array.from({ length: 300_001 }, (_, index) => index * 7)
    const expected = new KeyStream(key, nonce, 33, null).xor(bytes)
    expect(
      streamBy(kind, 33).xorParts(
        [bytes.subarray(0, 70_000), bytes.subarray(70_000, 70_001), bytes.subarray(70_001)],
        new Uint8Array(bytes.length)
      ).every((byte, index) => byte === expected[index])
    ).toBe(true)
  })

  it("stays correct beyond the position where the library's 32-bit block counter overflows", () => {
    const zeros = new Uint8Array(200)
    const words = initialState(key, nonce)
    expect(xorFar(words, zeros, 5)).toEqual(streamBy(kind, 5 * 64).xor(zeros))
    const border = 2 ** 32 * 64
    const across = streamBy(kind, border - 150).xor(new Uint8Array(1300))
    expect(across).toEqual(xorFar(words, new Uint8Array(192 + 1150), 2 ** 32 - 3).subarray(42))
    const stream = streamBy(kind, border - 150)
    expect([...stream.xor(new Uint8Array(10)), ...stream.xor(new Uint8Array(140)), ...stream.xor(new Uint8Array(1150))])
      .toEqual([...across])
    expect(xorFar(words, zeros, 2 ** 32)).not.toEqual(xorFar(words, zeros, 0))
  })
})

it('parses a secret, and reports a malformed secret by its configuration key without revealing the value', () => {
  expect(parseSecret(vectors.pnet.secret_hex.toUpperCase())).toEqual(key)
  expect(parseSecret('')).toBeUndefined()
  for (const text of ['abc', `${vectors.pnet.secret_hex}00`, 'g'.repeat(64), ` ${vectors.pnet.secret_hex}`]) {
    expect(() => parseSecret(text)).toThrow(/^cluster\.secret: must be 64 hexadecimal/)
    try {
      parseSecret(text)
    } catch (error) {
      expect(String(error)).not.toContain(text)
    }
  }
})
