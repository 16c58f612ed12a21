/** Encodes entries as the body of an upload request. */
import { mapInOrder } from '../../../base/async/concurrently.ts'
import type { AbortOptions } from '../../../base/component.ts'
import { ApiError, hasStatus } from '../../errors.ts'
import {
  type Content,
  contentTypeOf,
  multipartBlob,
  multipartChunks,
  newBoundary,
  type UploadEntry
} from '../../multipart/writer.ts'
import { CountedBody, type OnUpload } from './counted-body.ts'
import type { ClientRequest } from './transport.ts'

export type UploadEntries = readonly UploadEntry[] | AsyncIterable<UploadEntry>

export interface UploadCall {
  readonly headers: Readonly<Record<string, string>>
  readonly body: ClientRequest['body']
}

export interface Upload {
  readonly call: UploadCall
  /** Call this after a failed request. Throws a clearer error if the cause is a file that can no longer be read. */
  readonly explainFailure: (error: unknown) => Promise<void>
}

/** A stream of known size that is computed from other content, such as the ciphertext of a file. */
export class DerivedContent implements AsyncIterable<Uint8Array> {
  readonly original: Content
  readonly size: number
  readonly #read: () => AsyncIterable<Uint8Array>

  constructor (original: Content, size: number, read: () => AsyncIterable<Uint8Array>) {
    this.original = original
    this.size = size
    this.#read = read
  }

  [Symbol.asyncIterator] (): AsyncIterator<Uint8Array> {
    return this.#read()[Symbol.asyncIterator]()
  }
}

/** Returns the size of the multipart body, or undefined if it contains a stream of unknown size. */
function bodySizeOf (entries: UploadEntries, boundary: string): number | undefined {
  if (Symbol.asyncIterator in entries) return undefined
  let derived = 0
  const rest = multipartBlob(
    entries.map((entry) => {
      if (entry.kind !== 'file' || !(entry.content instanceof DerivedContent)) return entry
      derived += entry.content.size
      return { ...entry, content: new Uint8Array() }
    }),
    boundary
  )
  return rest && rest.size + derived
}

export function uploadCall (entries: UploadEntries, onUpload?: OnUpload): UploadCall {
  const boundary = newBoundary()
  const headers = { 'Content-Type': contentTypeOf(boundary) }
  const blob = Symbol.asyncIterator in entries ? undefined : multipartBlob(entries, boundary)
  const chunks = multipartChunks(entries, boundary)
  if (onUpload === undefined) return { headers, body: blob ?? chunks }
  const size = blob?.size ?? bodySizeOf(entries, boundary)
  return { headers, body: new CountedBody(chunks, blob, (bytes, total = size) => onUpload(bytes, total)) }
}

/** Throws if the entry is a file that can no longer be read to its end. */
export async function checkReadable (entry: UploadEntry): Promise<void> {
  if (entry.kind !== 'file') return
  const file = entry.content instanceof DerivedContent ? entry.content.original : entry.content
  if (!(file instanceof Blob)) return
  try {
    const end = file.slice(-1)
    if ((await end.arrayBuffer()).byteLength < end.size) throw new Error('the file has become shorter')
  } catch (cause) {
    const path = entry.path === 'content' && file instanceof File ? file.name : entry.path
    throw new ApiError(400, `could not read ${path} because it was changed or removed. Select it again`, { cause })
  }
}

/**
 * Returns true if the browser fails an upload that contains a changed or removed file, as Chromium does. Firefox never
 * ends such a request.
 */
const failsOnChangedFile = (): boolean => typeof navigator === 'object' && /Chrome\//.test(navigator.userAgent)

/**
 * Checks that the files can be read, and encodes them. In Chromium, the check is slower than the upload of a small
 * file, so it runs only after a failure, which Chromium reports as a network error.
 */
export async function prepareUpload (
  entries: UploadEntries,
  { onUpload, signal }: AbortOptions & { readonly onUpload?: OnUpload | undefined }
): Promise<Upload> {
  const checkFiles = async (): Promise<void> => {
    if (Symbol.asyncIterator in entries) return
    for await (const _ of mapInOrder(entries, checkReadable)) signal?.throwIfAborted()
  }
  if (!failsOnChangedFile()) await checkFiles()
  return {
    call: uploadCall(entries, onUpload),
    explainFailure: async (error) => {
      const isRefused = hasStatus(error, 401, 403, 404, 413, 507)
      if (signal?.aborted !== true && !isRefused) await checkFiles()
    }
  }
}
