/**
 * Encrypts and decrypts age files with `node:crypto`, which is several times as fast as WebCrypto and the JavaScript
 * cipher. The age library draws the file key and the nonce, and writes and checks the header.
 */
import { Decrypter, Encrypter } from 'age-encryption'
import { chunksOf } from '../../src/base/async/stream-chunks.ts'
import { type AgeEngine, chunkBytes, tagBytes } from '../../src/content/encryption/age.ts'
import { deriveKey, nonceBytes, seal, unseal } from './primitives.ts'
import { x25519Identity, x25519Recipient } from './x25519.ts'

type Chunks = AsyncIterable<Uint8Array>

/** The length of the nonce that follows the header. */
const saltBytes = 16
/** The number of ciphertexts and tags that are yielded together, which saves system calls. */
const partsPerWrite = 8

/** Reads a file up to its payload. `rest` is the part of the payload that has been read too. */
async function readStart (chunks: AsyncIterator<Uint8Array>) {
  for (let read = Buffer.alloc(0);;) {
    const next = await chunks.next()
    if (next.done === true) throw new Error('the file ends inside its header')
    read = Buffer.concat([read, next.value])
    // Only the last line of a header starts with three hyphens.
    const lastLine = read.indexOf('\n---')
    const end = lastLine < 0 ? 0 : read.indexOf('\n', lastLine + 1) + 1
    if (end === 0 || read.length < end + saltBytes) continue
    return {
      header: read.subarray(0, end),
      salt: read.subarray(end, end + saltBytes),
      rest: read.subarray(end + saltBytes)
    }
  }
}

/** Returns a function that cuts a payload into chunks of `size` bytes, and calls `convert` with each and its nonce. */
function payloadCutter<T> (size: number, convert: (nonce: Uint8Array, chunk: Uint8Array, index: number) => T) {
  const nonce = Buffer.alloc(nonceBytes)
  let index = 0
  /** The start of the next chunk. Even a full chunk waits here, until it is known whether it is the last one. */
  let waiting: Uint8Array[] = []
  let length = 0
  function finish (tail: Uint8Array, isLast: boolean): T {
    const chunk = length === 0 ? tail : Buffer.concat([...waiting, tail])
    waiting = []
    length = 0
    nonce.writeUIntBE(index, 5, 6)
    nonce[nonceBytes - 1] = Number(isLast)
    return convert(nonce, chunk, index++)
  }
  return {
    *add (bytes: Uint8Array): Generator<T> {
      while (length + bytes.length > size) {
        const tail = bytes.subarray(0, size - length)
        bytes = bytes.subarray(tail.length)
        yield finish(tail, false)
      }
      // The bytes are copied, because the caller may reuse its buffer.
      waiting.push(Buffer.from(bytes))
      length += bytes.length
    },
    end: (): T => finish(new Uint8Array(), true)
  }
}

export const nativeEngine: AgeEngine = {
  encrypter: (keys) => {
    const recipients = keys.map((key) => x25519Recipient(key) ?? key)
    return async function* (content) {
      const encrypter = new Encrypter()
      const fileKey = Promise.withResolvers<Uint8Array>()
      for (const recipient of recipients) encrypter.addRecipient(recipient)
      // A recipient without a stanza learns the file key, and leaves no trace in the header.
      encrypter.addRecipient({
        wrapFileKey: (key) => {
          fileKey.resolve(key)
          return []
        }
      })
      // The stream never has any bytes, so the library does not use the key of the payload.
      const { header, salt } = await readStart(chunksOf(await encrypter.encrypt(new ReadableStream<Uint8Array>())))
      const key = deriveKey(await fileKey.promise, salt, 'payload')
      const cutter = payloadCutter(chunkBytes, (nonce, chunk) => seal(key, nonce, chunk))
      const ready: Uint8Array[] = [header, salt]
      for await (const bytes of content) {
        for (const parts of cutter.add(bytes)) {
          if (ready.push(...parts) >= partsPerWrite) yield Buffer.concat(ready.splice(0))
        }
      }
      yield Buffer.concat([...ready, ...cutter.end()])
    }
  },

  decrypter: (keys) => {
    const decrypter = new Decrypter()
    for (const key of keys) decrypter.addIdentity(x25519Identity(key) ?? key)
    return async (content): Promise<Chunks> => {
      const chunks = content[Symbol.asyncIterator]()
      const { header, salt, rest } = await readStart(chunks)
      const key = deriveKey(await decrypter.decryptHeader(header), salt, 'payload')
      const cutter = payloadCutter(chunkBytes + tagBytes, (nonce, chunk, index) => {
        if (index > 0 && chunk.length === tagBytes) throw new Error('the last chunk is empty')
        return unseal(key, nonce, chunk)
      })
      return (async function* () {
        yield* cutter.add(rest)
        for await (const bytes of { [Symbol.asyncIterator]: () => chunks }) yield* cutter.add(bytes)
        yield cutter.end()
      })()
    }
  }
}
