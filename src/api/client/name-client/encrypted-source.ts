/** Encrypts the files of a new version in the caller's process or tab, before they reach any transport. */
import type { AbortOptions } from '../../../base/component.ts'
import type { Encryption } from '../../../content/encryption/cipher.ts'
import type { NameSource } from '../../../content/versions/names.ts'
import type { UploadEntry } from '../../multipart/writer.ts'
import { sizeOf } from '../add-input.ts'
import { blobOf } from '../media/blobs.ts'
import type { NameCalls } from '../names.ts'
import type { PublishCallOptions } from '../publish-options.ts'
import { checkReadable, DerivedContent, type UploadEntries } from '../requests/upload.ts'
import { contentChunks, digestOfContent } from '../sparse/sparse-content.ts'
import { checkNameCipher } from './version-paths.ts'

/** The options of `NameClient.publish`. */
export interface NamePublishOptions extends PublishCallOptions {
  /**
   * Encrypts the content of each file before it is sent. Create it with `encryptionTo` from `pinswarm/age`. Sizes and
   * attributes stay readable, and so do paths and link targets without `nameCipher`. An encrypted name requires it for
   * every new file, with the same recipients.
   * @default no encryption
   */
  readonly encryption?: Encryption | undefined
}

export type SourcePublisher = (
  name: string,
  source: NameSource<UploadEntries>,
  options?: NamePublishOptions
) => ReturnType<NameCalls['publish']>

function encryptedEntry (entry: UploadEntry, encryption: Encryption): UploadEntry {
  if (entry.kind !== 'file') return entry
  const bytes = sizeOf([entry])
  const read = (): AsyncIterable<Uint8Array> => encryption.encrypt(contentChunks(entry.content))
  const content = bytes === undefined
    ? read()
    : new DerivedContent(entry.content, encryption.sizeOf({ files: 1, bytes }), read)
  const { content: original } = entry
  const plaintext = original instanceof Blob || original instanceof Uint8Array
    ? { digest: async () => await digestOfContent(original) }
    : undefined
  // The source URL is dropped, because the server could download the plaintext from it.
  return { ...entry, source: undefined, content, plaintext }
}

async function* encryptedStream (entries: UploadEntries, encryption: Encryption): AsyncGenerator<UploadEntry> {
  for await (const entry of entries) yield encryptedEntry(entry, encryption)
}

/** Replaces the ciphertext of each file, except that of a stream, with a Blob. */
async function buffered (entries: readonly UploadEntry[], { signal }: AbortOptions): Promise<readonly UploadEntry[]> {
  const result: UploadEntry[] = []
  for (const entry of entries) {
    if (entry.kind === 'file' && entry.content instanceof DerivedContent) {
      const content = await blobOf(entry.content, { onBytes: () => signal?.throwIfAborted() }).catch(
        async (error: unknown) => {
          if (signal?.aborted !== true) await checkReadable(entry)
          throw error
        }
      )
      result.push({ ...entry, content })
    } else result.push(entry)
  }
  return result
}

/** With the size, a server refuses an upload that exceeds a quota before it uses any of the day's allowance. */
const declaredSize = (source: NameSource<UploadEntries>): number | undefined =>
  source.kind === 'path' || Symbol.asyncIterator in source.entries ? undefined : sizeOf(source.entries)

/**
 * Adds the option `encryption` to `publish`. With `needsBlobs`, the files are encrypted before the request starts, and
 * otherwise while it is sent.
 */
export const encrypting =
  (publish: NameCalls['publish'], needsBlobs: boolean): SourcePublisher =>
  async (name, source, { encryption, ...options } = {}) => {
    checkNameCipher(options.nameCipher)
    if (encryption === undefined) {
      const isWhole = source.kind === 'file' || source.kind === 'folder'
      if (isWhole && options.nameCipher !== undefined && options.recipientsHash === undefined) {
        throw new TypeError('`nameCipher` hides only the file names. Pass `encryption` too')
      }
      return await publish(name, source, { ...options, size: options.size ?? declaredSize(source) })
    }
    if (typeof encryption?.encrypt !== 'function') {
      throw new TypeError('`encryption` must be the result of `await encryptionTo(recipients)` from pinswarm/age')
    }
    if (source.kind === 'car') throw new TypeError('a CAR file cannot be encrypted. Pass the files instead')
    if (source.kind === 'path') {
      throw new TypeError('a CID or a path cannot be encrypted, because it is not uploaded. Pass the files instead')
    }
    const declared = { ...options, recipientsHash: encryption.recipientsHash }
    if (Symbol.asyncIterator in source.entries) {
      return await publish(name, { ...source, entries: encryptedStream(source.entries, encryption) }, declared)
    }
    const entries = source.entries.map((entry) => encryptedEntry(entry, encryption))
    const size = sizeOf(entries) ?? options.size
    return await publish(
      name,
      { ...source, entries: needsBlobs ? await buffered(entries, options) : entries },
      { ...declared, size }
    )
  }
