/** Compares the age engine for Node.js with that of the age library. */
import { Decrypter } from 'age-encryption'
import * as fc from 'fast-check'
import { expect, it } from 'vitest'
import * as native from '../../../node/age.ts'
import * as library from '../../../src/age.ts'
import { toArray } from '../../../src/base/async/to-array.ts'

const chunk = 65_536
const [classic, other, postQuantum] = await Promise.all(
  [false, false, true].map(async (each) => await library.generateKey({ postQuantum: each }))
) as [Key, Key, Key]
type Key = Awaited<ReturnType<typeof library.generateKey>>

/** Yields the bytes in pieces. */
async function* piecesOf (bytes: Uint8Array, size = Infinity): AsyncGenerator<Uint8Array> {
  for (let at = 0; at < bytes.length; at += size) yield bytes.subarray(at, at + size)
}

const joined = async (chunks: AsyncIterable<Uint8Array>): Promise<Buffer> => Buffer.concat(await toArray(chunks))
const plaintextOf = (length: number): Buffer => Buffer.alloc(length, 'a line that is not aligned\n')

/** Returns the plaintext that a key releases, and the reason for a refusal. */
async function opened (age: typeof library, { identity }: Key, file: Uint8Array, pieceSize?: number) {
  const { decrypt } = await age.decryptionWith([identity])
  const parts: Uint8Array[] = []
  const reason = await (async () => {
    for await (const part of decrypt(piecesOf(file, pieceSize), 'the file')) parts.push(part)
  })().catch((error: library.DecryptionError) => error.reason)
  return { plaintext: Buffer.concat(parts), reason }
}

const lengths = fc.tuple(fc.nat(3), fc.oneof(fc.constantFrom(-1, 0, 1), fc.nat(chunk)))
  .map(([chunks, rest]) => Math.max(0, chunks * chunk + rest))
const pieceSizes = fc.oneof(fc.constantFrom(chunk, chunk + 16, Infinity), fc.integer({ min: 50, max: 2 * chunk }))

it('reads the files of the library, and writes files that the library reads', async () => {
  const lists = fc.constantFrom([classic], [other, classic], [postQuantum], [postQuantum, classic])
  await fc.assert(
    fc.asyncProperty(lengths, pieceSizes, lists, async (length, pieceSize, keys) => {
      const plaintext = plaintextOf(length)
      for (const [writer, reader] of [[native, library], [library, native]] as const) {
        const { encrypt, sizeOf } = await writer.encryptionTo(keys.map(({ recipient }) => recipient))
        const file = await joined(encrypt(piecesOf(plaintext, pieceSize)))
        expect(file.length).toBe(sizeOf({ files: 1, bytes: length }))
        for (const key of keys) {
          const result = await opened(reader, key, file, pieceSize)
          expect([result.reason, result.plaintext.equals(plaintext)]).toEqual([undefined, true])
        }
      }
    }),
    { seed: 131, numRuns: 40 }
  )
})

it('refuses a damaged file for the same reason as the library, and releases no wrong byte', async () => {
  const { encrypt } = await native.encryptionTo([classic.recipient])
  const damages = fc.constantFrom<(file: Buffer, at: number) => Buffer>(
    (file, at) => file.subarray(0, at),
    (file, at) => file.fill((file[at] ?? 0) ^ 1, at, at + 1),
    (file, at) => Buffer.concat([file.subarray(0, at + 1), file.subarray(at)]),
    (file) => Buffer.concat([file, Buffer.alloc(16)]),
    (file) => file.subarray(0, file.length - ((file.length - 184) % (chunk + 16) || chunk + 16))
  )
  const positions = fc.oneof(fc.nat(220), fc.nat(4 * chunk))
  await fc.assert(
    fc.asyncProperty(lengths, pieceSizes, damages, positions, async (length, pieceSize, damage, position) => {
      const plaintext = plaintextOf(length)
      const intact = await joined(encrypt(piecesOf(plaintext)))
      const file = damage(intact, position % intact.length)
      const result = await opened(native, classic, file, pieceSize)
      expect(result.reason).toBeDefined()
      expect(result.reason).toBe((await opened(library, classic, file, pieceSize)).reason)
      expect(plaintext.subarray(0, result.plaintext.length).equals(result.plaintext)).toBe(true)
    }),
    { seed: 131, numRuns: 200 }
  )
})

it('refuses the file of another key', async () => {
  const file = await joined((await native.encryptionTo([other.recipient])).encrypt(piecesOf(plaintextOf(1))))
  expect(await opened(native, classic, file)).toEqual({ plaintext: Buffer.alloc(0), reason: 'other_key' })
})

it('gives each file a file key, an ephemeral key and a nonce of its own', async () => {
  const { encrypt } = await native.encryptionTo([classic.recipient])
  const decrypter = new Decrypter()
  decrypter.addIdentity(classic.identity)
  const files = await Promise.all(Array.from({ length: 20 }, async () => await joined(encrypt(piecesOf(Buffer.of())))))
  const values = await Promise.all(files.map(async (file) => [
    (await decrypter.decryptHeader(file.subarray(0, -32))).toHex(),
    file.toString('latin1').split('\n')[1],
    file.subarray(-32, -16).toString('hex')
  ]))
  expect(new Set(values.flat()).size).toBe(3 * files.length)
})
