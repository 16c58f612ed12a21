/** Encodes entries as the body of an upload request. */
import { mapInOrder } from '../../base/async/concurrently.ts'
import type { AbortOptions } from '../../base/component.ts'
import { ApiError, hasStatus } from '../errors.ts'
import { contentTypeOf, multipartBlob, multipartChunks, newBoundary, type UploadEntry } from '../multipart/writer.ts'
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

export function uploadCall (entries: UploadEntries, onUpload?: OnUpload): UploadCall {
  const boundary = newBoundary()
  const headers = { 'Content-Type': contentTypeOf(boundary) }
  const blob = Symbol.asyncIterator in entries ? undefined : multipartBlob(entries, boundary)
  const chunks = multipartChunks(entries, boundary)
  return { headers, body: onUpload === undefined ? blob ?? chunks : new CountedBody(chunks, blob, onUpload) }
}

/** Throws if the entry is a file that can no longer be read to its end. */
async function checkReadable (entry: UploadEntry): Promise<void> {
  if (entry.kind !== 'file' || !(entry.content instanceof Blob)) return
  try {
    const end = entry.content.slice(-1)
    if ((await end.arrayBuffer()).byteLength < end.size) throw new Error('the file has become shorter')
  } catch (cause) {
    const path = entry.path === 'content' && entry.content instanceof File ? entry.content.name : entry.path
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
