/** Tests the cipher for file names. */
import { shake256 } from '@noble/hashes/sha3.js'
import { expect, it } from 'vitest'
import { nameOfBytes } from '../../../../src/base/encoding/file-names.ts'
import { decryptionWith, encryptionTo, generateKey } from '../../../../src/content/encryption/age.ts'
import { looksHidden, withPlainNames } from '../../../../src/content/encryption/hidden-names.ts'
import { createNameCipher, openNameCipher } from '../../../../src/content/encryption/name-cipher.ts'

async function ciphers () {
  const { identity, recipient } = await generateKey()
  const [encryption, decryption] = [await encryptionTo([recipient]), await decryptionWith([identity])]
  const writer = await createNameCipher(encryption)
  return { writer, reader: await openNameCipher(writer.key, decryption), encryption, decryption }
}

const seededBytes = (seed: number, dkLen: number): Uint8Array =>
  shake256(new TextEncoder().encode(`${seed}`), { dkLen })

it('restores any name, hides its length within 32 bytes, and notices every change', async () => {
  const { writer, reader } = await ciphers()
  for (let length = 1; length <= 255; length++) {
    const name = nameOfBytes(seededBytes(length, length).map((byte) => byte || 1))
    const hidden = writer.encrypt(name)
    expect([looksHidden(hidden), hidden.length]).toEqual([true, Math.ceil((Math.ceil(length / 32) * 32 + 16) * 8 / 5)])
    const at = (seededBytes(-length, 1)[0] ?? 0) % hidden.length
    const changed = hidden.slice(0, at) + (hidden[at] === 'a' ? 'b' : 'a') + hidden.slice(at + 1)
    for (const text of [changed, hidden.slice(0, at), name]) expect(() => reader.decrypt(text)).toThrow('is damaged')
    expect([reader.decrypt(hidden.toUpperCase()), reader.encrypt(name)]).toEqual([name, hidden])
  }
})

it('opens a key only with an identity of its recipients, and only under its own ID', async () => {
  const [{ writer, decryption, encryption }, other] = [await ciphers(), await ciphers()]
  await expect(openNameCipher(writer.key, other.decryption)).rejects.toThrow('another key')
  const { key: { sealed }, encrypt } = await createNameCipher(encryption)
  await expect(openNameCipher({ ...writer.key, sealed }, decryption)).rejects.toThrow('does not match its ID')
  await expect(openNameCipher({ ...writer.key, sealed: 'a' }, decryption)).rejects.toThrow('is damaged')
  expect(encrypt('a')).not.toBe(writer.encrypt('a'))
})

it('decrypts the names in an error', async () => {
  const { writer: { encrypt }, reader } = await ciphers()
  expect(withPlainNames(reader, new Error(`"${encrypt('a')}/${encrypt('b')}" is missing`)).message)
    .toBe('"a/b" is missing')
})
