/** Fuzzes the decryption of age files. */
import { nativeEngine } from '../../node/encryption/native-engine.ts'
import { toArray } from '../../src/base/async/to-array.ts'
import { concat } from '../../src/base/encoding/bytes.ts'
import { decryptionOf, encryptionTo, generateKey, libraryEngine } from '../../src/content/encryption/age.ts'
import { type Decoder, pieces, readAll } from './decoder.ts'

const { identity, recipient } = await generateKey()
const { encrypt } = await encryptionTo([recipient])

export const ageDecoders = await Promise.all(
  Object.entries({ 'age-file': libraryEngine, 'age-file-native': nativeEngine }).map(async ([name, engine]) => {
    const { decrypt } = await decryptionOf(engine, [identity])
    return {
      name,
      errors: ['DecodeError'],
      seeds: async () => [concat(await toArray(encrypt(pieces(new TextEncoder().encode('a private line')))))],
      decode: async (bytes) => await readAll(decrypt(pieces(bytes), 'the file'))
    } satisfies Decoder
  })
)
