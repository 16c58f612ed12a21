/** Publishes without sending the blocks that the current version or an unfinished upload already has. */
import { bytesToHex } from '@noble/hashes/utils.js'
import { bufferUpTo } from '../../../base/async/buffer-up-to.ts'
import { withTimeout } from '../../../base/async/signals.ts'
import { toArray } from '../../../base/async/to-array.ts'
import { systemClock } from '../../../base/component.ts'
import { concat } from '../../../base/encoding/bytes.ts'
import { errorCodeOf } from '../../../base/error-codes.ts'
import { minChunkSize } from '../../../content/adder/chunkers/buzhash.ts'
import { HeadsChangedError, type NameSource, type PublishResult } from '../../../content/versions/names.ts'
import { pathBeforeMoves } from '../../../content/versions/sparse-file.ts'
import { sha256OfText } from '../../../model/blocks/denial.ts'
import { namesApi } from '../../definitions/names.ts'
import type { Content, UploadEntry } from '../../multipart/writer.ts'
import { sizeOf } from '../add-input.ts'
import { clientOf } from '../client-of.ts'
import type { JsonClient } from '../json-client.ts'
import type { PublishCallOptions } from '../publish-options.ts'
import type { OnUpload } from '../requests/counted-body.ts'
import { newRequestId } from '../requests/request-id.ts'
import { checkReadable, type UploadEntries } from '../requests/upload.ts'
import { isAsyncReadable } from '../streams/input-stream.ts'
import { contentChunks, hashPart, sparseContent, taggedContent } from './sparse-content.ts'

type Source = NameSource<UploadEntries>
type FileEntry = Extract<UploadEntry, { readonly kind: 'file' }>

/** Sends a request. `isSparse` is true if it may have sparse files. */
export type SendUpload = (source: Source, options: PublishCallOptions, isSparse: boolean) => Promise<PublishResult>

/** An upload with fewer bytes is not worth a further request. */
const minSize = 2 * minChunkSize
/** How long a cancelled publish waits for the server to drop its blocks, in ms. */
const cancelTimeout = 3000
/** The bytes at the start of a tag that depend only on the path, so that other files need not be hashed. */
const pathBytes = 8

let secretOfProcess: string | undefined

/** Returns undefined if the server cannot take sparse files, or the caller may not ask. */
async function leavesOf (client: JsonClient, name: string, options: PublishCallOptions, path?: string) {
  const { chunker, share, signal } = options
  const query = { path, chunker, share, 'recipients-hash': options.recipientsHash, 'allow-keys': options.allowKeys }
  const lines = await toArray(clientOf(namesApi, client, { signal }).nameLeaves({ name, ...query })).catch(() => [])
  signal?.throwIfAborted()
  return lines[0] && { chunker: lines[0].chunker, hashes: new Set(lines.flatMap(({ hashes }) => hashes)) }
}

/**
 * Returns a function that names an encrypted file if an unfinished upload has it, and otherwise adds its tag. A tag is a
 * keyed hash of everything that decides the stored file, so the server learns nothing from it.
 */
function encryptedFiles (name: string, kept: ReadonlySet<string>, options: PublishCallOptions) {
  const { resumeSecret, nameCipher, preserveMode, preserveMtime } = options
  const secret = resumeSecret ?? nameCipher?.secret ?? (secretOfProcess ??= newRequestId())
  const hash = (...values: unknown[]): Uint8Array => sha256OfText(JSON.stringify([secret, name, ...values]))
  const keptPaths = new Set(Array.from(kept, (tag) => tag.slice(0, 2 * pathBytes)))
  return async (entry: FileEntry): Promise<Content | undefined> => {
    const { path, mode, mtimeNs, plaintext } = entry
    if (plaintext === undefined) return undefined
    const start = hash(path).subarray(0, pathBytes)
    async function tagOf (isSent: boolean): Promise<Uint8Array | undefined> {
      const digest = await plaintext?.digest(isSent)
      const attributes = [preserveMode && mode, preserveMtime && String(mtimeNs)]
      return digest === undefined ? undefined : concat([start, hash(path, digest, attributes).subarray(pathBytes)])
    }
    const tag = keptPaths.has(bytesToHex(start)) ? await tagOf(false) : undefined
    if (tag === undefined || !kept.has(bytesToHex(tag))) {
      return await taggedContent(entry.content, async () => await tagOf(true))
    }
    await plaintext.skip?.()
    return hashPart('kept', tag)
  }
}

/** Sends one request. Calls `onSupport` once the server is known to keep unfinished uploads. */
async function attempt (
  client: JsonClient,
  name: string,
  { source, send, onSupport }: { readonly source: Source, readonly send: SendUpload, readonly onSupport: () => void },
  options: PublishCallOptions & { readonly mayNameEarlier: boolean }
): Promise<PublishResult> {
  const { mayNameEarlier, ...request } = options
  const { recipientsHash, onUpload, full, signal } = request
  if (source.kind === 'path' || source.kind === 'car') return await send(source, request, false)
  const isSmall = (request.size ?? sizeOf(source.entries) ?? Infinity) < minSize
  const offer = isSmall ? undefined : await leavesOf(client, name, request)
  if (offer === undefined) return await send(source, request, false)
  onSupport()
  const [kept, namesEarlier] = [full === true ? new Set<string>() : offer.hashes, mayNameEarlier && full !== true]
  if (recipientsHash === undefined && kept.size === 0 && !namesEarlier) return await send(source, request, false)
  let named = 0

  const plainFile = async (entry: FileEntry): Promise<FileEntry> => {
    const content = isAsyncReadable(entry.content)
      ? await bufferUpTo(minChunkSize, contentChunks(entry.content))
      : entry.content
    const isLarge = (sizeOf([{ ...entry, content }]) ?? Infinity) > minChunkSize
    const path = source.kind === 'edit' ? `/${pathBeforeMoves(entry.path, source.move)}` : '/'
    const earlier = isLarge && namesEarlier ? (await leavesOf(client, name, request, path))?.hashes : undefined
    const sparse = kept.size + (earlier?.size ?? 0) === 0 ? undefined : await sparseContent(content, {
      chunker: offer.chunker,
      find: (hash) => earlier?.has(hash) === true ? 'earlier' : kept.has(hash) ? 'kept' : undefined,
      onNamed: (bytes) => void (named += bytes),
      signal
    })
    return { ...entry, content: sparse ?? content, isSparse: sparse !== undefined }
  }
  const encrypted = recipientsHash === undefined ? undefined : encryptedFiles(name, kept, request)
  const convert = async (entry: UploadEntry): Promise<UploadEntry> => {
    // In a folder, a file without a name is a correction.
    if (entry.kind !== 'file' || (entry.path === '' && source.kind !== 'file')) return entry
    if (encrypted === undefined) return await plainFile(entry)
    const content = await encrypted(entry)
    return content === undefined ? entry : { ...entry, content, isSparse: true }
  }
  async function* converted (entries: UploadEntries): AsyncGenerator<UploadEntry> {
    for await (const entry of entries) yield await convert(entry)
  }

  // A list of files stays a list, which browsers can send without copying it. It must not read streams ahead, though.
  const isList = Array.isArray(source.entries) && sizeOf(source.entries) !== undefined
  const entries = isList
    ? await toArray(converted(source.entries)).catch(async (error: unknown) => {
      for await (const entry of signal?.aborted === true ? [] : source.entries) await checkReadable(entry)
      throw error
    })
    : converted(source.entries)
  const counting: OnUpload | undefined = onUpload && ((bytes, total) => onUpload(bytes + named, total && total + named))
  return await send({ ...source, entries }, { ...request, onUpload: counting }, true)
}

/**
 * Publishes a version. If blocks that it has named turn out to be missing, and the source can be read again, it sends
 * those too. An abort drops the blocks that the server has kept, unless it is a timeout.
 */
export async function publishSparse (
  client: JsonClient,
  name: string,
  first: Source,
  { reopen, keepsOnAbort, ...given }: PublishCallOptions,
  send: SendUpload
): Promise<PublishResult> {
  const options = { ...given, request: given.request ?? newRequestId() }
  const { request, replaces, signal } = options
  const isRepeatable = reopen !== undefined || (first.kind !== 'path' && sizeOf(first.entries) !== undefined)
  let isSupported = false
  for (let count = 1;; count++) {
    // A file that names earlier leaves fails if the name changes in the meantime, so it must be possible to send it again.
    const mayNameEarlier = first.kind === 'edit'
      || (first.kind === 'file' && count === 1 && (isRepeatable || replaces !== undefined))
    try {
      const source = count === 1 ? first : reopen?.() ?? first
      const full = options.full === true || count === 3
      return await attempt(
        client,
        name,
        { source, send, onSupport: () => isSupported = true },
        { ...options, full, mayNameEarlier }
      )
    } catch (error) {
      const isTimeout = signal?.reason instanceof Error && signal.reason.name === 'TimeoutError'
      if (isSupported && signal?.aborted === true && !isTimeout && keepsOnAbort?.() !== true) {
        await withTimeout(systemClock, cancelTimeout, {}, async (limit) => {
          await clientOf(namesApi, client, limit).nameCancel({ name, request })
        }).catch(() => {})
      }
      const isOutdated = error instanceof HeadsChangedError && first.kind === 'file' && replaces === undefined
      const needsMore = errorCodeOf(error) === 'leaves_missing' || (isOutdated && count === 1)
      if (!isSupported || !isRepeatable || !needsMore || count === 3) throw error
    }
  }
}
