/** Replaces the parts of a file that the server already has with their hashes. */
import { bytesToHex } from '@noble/hashes/utils.js'
import { fixedSize } from 'ipfs-unixfs-importer/chunker'
import { sha256 } from 'multiformats/hashes/sha2'
import { chunksOf } from '../../../base/async/stream-chunks.ts'
import { concat } from '../../../base/encoding/bytes.ts'
import { buzhash, minChunkSize } from '../../../content/adder/chunkers/buzhash.ts'
import type { NameChunker } from '../../../content/versions/names.ts'
import { hashBytes, maxPartBytes, partHeader, type SparsePart } from '../../../content/versions/sparse-file.ts'
import type { Content } from '../../multipart/writer.ts'
import { DerivedContent } from '../requests/upload.ts'

export async function* contentChunks (content: Content): AsyncGenerator<Uint8Array> {
  if (content instanceof Uint8Array) yield content
  else yield* content instanceof Blob ? chunksOf(content.stream()) : content
}

/** A part that names a block, followed by its hash. */
export const hashPart = (kind: SparsePart['kind'], hash: Uint8Array): Uint8Array =>
  concat([partHeader(kind, hash.length), hash])

/** Returns the source from which the server can take a leaf, if there is one. */
export type FindLeaf = (hash: string) => 'earlier' | 'kept' | undefined

export interface LeafSearch {
  readonly chunker: NameChunker
  readonly find: FindLeaf
  /** Receives the size of each leaf that is not sent. */
  readonly onNamed: (bytes: number) => void
  readonly signal?: AbortSignal | undefined
}

/** Yields each chunk of a file, with the part that names it if the server has it. */
async function* namedChunks (content: Content, { chunker, find, onNamed, signal }: LeafSearch) {
  const isOneChunk = content instanceof Uint8Array && content.length <= minChunkSize
  const cut = chunker === 'buzhash' ? buzhash() : fixedSize()
  for await (const chunk of isOneChunk ? [content] : cut(contentChunks(content))) {
    signal?.throwIfAborted()
    if (chunk.length === 0) continue
    const { digest } = await sha256.digest(chunk)
    const kind = find(bytesToHex(digest))
    if (kind !== undefined) onNamed(chunk.length)
    yield { chunk, named: kind && hashPart(kind, digest) }
  }
}

/** Returns a file in the sparse form, or undefined if that is known to save nothing. A Blob is not copied. */
export async function sparseContent (content: Content, search: LeafSearch): Promise<Content | undefined> {
  if (!(content instanceof Uint8Array || content instanceof Blob)) {
    return (async function* () {
      for await (const { chunk, named } of namedChunks(content, search)) {
        yield named ?? concat([partHeader('bytes', chunk.length), chunk])
      }
    })()
  }
  const parts: Array<Uint8Array | Blob> = []
  let [at, hasNamed] = [0, false]
  for await (const { chunk: { length }, named } of namedChunks(content, search)) {
    parts.push(...named ? [named] : [partHeader('bytes', length), sliceOf(content, at, at + length)])
    at += length
    hasNamed ||= named !== undefined
  }
  return hasNamed ? joined(parts) : undefined
}

const sliceOf = (content: Uint8Array | Blob, start: number, end: number): Uint8Array | Blob =>
  content instanceof Blob ? content.slice(start, end) : content.subarray(start, end)

const joined = (parts: ReadonlyArray<Uint8Array | Blob>): Uint8Array | Blob =>
  parts.every((part) => part instanceof Uint8Array) ? concat(parts) : new Blob(parts as BlobPart[])

/** Yields bytes as parts of a sparse file. */
function* bytesParts (content: Uint8Array | Blob): Generator<Uint8Array | Blob> {
  const size = content instanceof Blob ? content.size : content.length
  for (let at = 0; at < size; at += maxPartBytes) {
    yield partHeader('bytes', Math.min(maxPartBytes, size - at))
    yield sliceOf(content, at, at + maxPartBytes)
  }
}

const derivedPartBytes = 2 ** 16

/** Returns a whole ciphertext in the sparse form, followed by the tag that `tagOf` returns once it has been read. */
export async function taggedContent (content: Content, tagOf: () => Promise<Uint8Array | undefined>): Promise<Content> {
  const end = async (): Promise<readonly Uint8Array[]> => await tagOf().then((tag) => tag ? [hashPart('tag', tag)] : [])
  if (content instanceof Uint8Array || content instanceof Blob) return joined([...bytesParts(content), ...await end()])
  async function* parts (chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    for await (const chunk of chunks) yield* bytesParts(chunk) as Generator<Uint8Array>
    yield* await end()
  }
  if (!(content instanceof DerivedContent)) return parts(content)
  // Parts of equal length keep the size of the request known, which the progress needs. Such content always has a tag.
  const headers = Math.ceil(content.size / derivedPartBytes) * partHeader('bytes', 0).length
  const size = content.size + headers + hashPart('tag', new Uint8Array(hashBytes)).length
  return new DerivedContent(
    content.original,
    size,
    () => parts(fixedSize({ chunkSize: derivedPartBytes })(content))
  )
}

/** Returns a hash of a file. It hashes pieces, because browsers cannot hash a stream natively. */
export async function digestOfContent (content: Uint8Array | Blob): Promise<string> {
  let digest: Uint8Array = new Uint8Array()
  for await (const piece of fixedSize({ chunkSize: 2 ** 20 })(contentChunks(content))) {
    digest = (await sha256.digest(concat([digest, piece]))).digest
  }
  return bytesToHex(digest)
}
