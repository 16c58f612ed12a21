/** Reads the files and the file names of encrypted content as plaintext. */
import { headOf } from '../../../src/api/client/media/blobs.ts'
import { plainNode } from '../../../src/api/client/name-client/plain-names.ts'
import { type Decryption, DecryptionError } from '../../../src/content/encryption/cipher.ts'
import type { NameCipher } from '../../../src/content/encryption/hidden-names.ts'
import { type Reader, UnreadableFileError } from '../content/read.ts'

/** Returns a reader that lists folders as `client` does. Without `decryption`, reading a file throws. */
export function decryptingReader (client: Reader, decryption: Decryption | undefined): Reader {
  async function* plaintextOf (content: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    if (decryption === undefined) {
      // Cancel the response.
      await headOf(content)
      throw new UnreadableFileError('enter the key to open or download this file')
    }
    try {
      yield* decryption.decrypt(content, 'the file')
    } catch (error) {
      throw error instanceof DecryptionError ? new UnreadableFileError(error.message) : error
    }
  }
  return {
    encryption: decryption === undefined ? 'locked' : 'unlocked',
    cat: (cid, options) => plaintextOf(client.cat(cid, options)),
    get: async (cid, options) => {
      const node = await client.get(cid, options)
      return node.kind === 'file' ? { ...node, content: plaintextOf(node.content) } : node
    }
  }
}

/** Returns a reader that decrypts the names and link targets that `reader` yields. Without the key, `open` rejects. */
export const withPlainListings = (reader: Reader, open: () => Promise<NameCipher>): Reader => ({
  ...reader,
  get: async (cid, options) => await plainNode(await reader.get(cid, options), open)
})
