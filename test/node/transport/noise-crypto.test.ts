import { pureJsCrypto } from '@libp2p/noise'
import * as fc from 'fast-check'
import { Uint8ArrayList } from 'uint8arraylist'
import { expect, it } from 'vitest'
import { noiseCrypto } from '../../../node/transport/noise-crypto.ts'

const bytes = (length: number): fc.Arbitrary<Uint8Array> => fc.uint8Array({ minLength: length, maxLength: length })
/** Generates a message as a list of chunks. The tests use it both chunked and concatenated. */
const message = fc.array(fc.uint8Array({ maxLength: 300 }), { minLength: 1, maxLength: 4 })
const additional = fc.uint8Array({ maxLength: 40 })

it('encrypts and decrypts like the Noise library, for contiguous and chunked input', async () => {
  await fc.assert(fc.property(message, bytes(12), additional, bytes(32), (parts, nonce, ad, key) => {
    const list = new Uint8ArrayList(...parts)
    const whole = list.slice()
    const sealed = pureJsCrypto.chaCha20Poly1305Encrypt(whole, nonce, ad, key).subarray()
    expect([...noiseCrypto.chaCha20Poly1305Encrypt(whole, nonce, ad, key).subarray()]).toEqual([...sealed])
    expect([...noiseCrypto.chaCha20Poly1305Encrypt(list, nonce, ad, key).subarray()]).toEqual([...sealed])
    const inParts = new Uint8ArrayList(sealed.slice(0, 5), sealed.slice(5))
    expect([...noiseCrypto.chaCha20Poly1305Decrypt(inParts, nonce, ad, key, sealed.slice(0, -16)).subarray()]).toEqual([
      ...whole
    ])
    for (const input of [sealed, inParts]) {
      expect([...noiseCrypto.chaCha20Poly1305Decrypt(input, nonce, ad, key).subarray()]).toEqual([...whole])
    }
  }))
})

it('rejects a modified or truncated ciphertext', async () => {
  await fc.assert(fc.property(message, bytes(12), additional, bytes(32), fc.nat(), (parts, nonce, ad, key, where) => {
    const sealed = pureJsCrypto.chaCha20Poly1305Encrypt(new Uint8ArrayList(...parts).slice(), nonce, ad, key).slice()
    sealed[where % sealed.length] = (sealed[where % sealed.length] ?? 0) ^ 1
    expect(() => noiseCrypto.chaCha20Poly1305Decrypt(sealed, nonce, ad, key)).toThrow()
    expect(() => noiseCrypto.chaCha20Poly1305Decrypt(sealed.subarray(0, where % 16), nonce, ad, key)).toThrow()
  }))
})

it('derives the same keys and hashes as the Noise library', async () => {
  await fc.assert(
    fc.property(bytes(32), bytes(32), message, (one, other, parts) => {
      const [local, remote] = [
        noiseCrypto.generateX25519KeyPairFromSeed(one),
        pureJsCrypto.generateX25519KeyPairFromSeed(other)
      ]
      expect([...local.publicKey.subarray()]).toEqual([
        ...pureJsCrypto.generateX25519KeyPairFromSeed(one).publicKey.subarray()
      ])
      const shared = noiseCrypto.generateX25519SharedKey(local.privateKey, remote.publicKey)
      expect([...shared]).toEqual([...pureJsCrypto.generateX25519SharedKey(remote.privateKey, local.publicKey)])
      expect([...noiseCrypto.hashSHA256(new Uint8ArrayList(...parts))]).toEqual([
        ...pureJsCrypto.hashSHA256(new Uint8ArrayList(...parts))
      ])
    }),
    { numRuns: 20 }
  )
  const fresh = noiseCrypto.generateX25519KeyPair()
  expect([...pureJsCrypto.generateX25519KeyPairFromSeed(fresh.privateKey.subarray()).publicKey.subarray()]).toEqual([
    ...fresh.publicKey.subarray()
  ])
})
