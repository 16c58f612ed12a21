/** Encodes entries as the body of an upload request. */
import { ApiError } from '../errors.ts'
import { contentTypeOf, multipartBlob, multipartChunks, newBoundary, type UploadEntry } from '../multipart/writer.ts'
import { CountedBody, type OnUpload } from './counted-body.ts'
import type { ClientRequest } from './transport.ts'

export type UploadEntries = readonly UploadEntry[] | AsyncIterable<UploadEntry>

/** Returns the headers and the body. */
export function uploadCall (
  entries: UploadEntries,
  onUpload: OnUpload | undefined
): { readonly headers: Readonly<Record<string, string>>, readonly body: ClientRequest['body'] } {
  const boundary = newBoundary()
  const headers = { 'Content-Type': contentTypeOf(boundary) }
  const blob = Symbol.asyncIterator in entries ? undefined : multipartBlob(entries, boundary)
  const chunks = multipartChunks(entries, boundary)
  return { headers, body: onUpload === undefined ? blob ?? chunks : new CountedBody(chunks, blob, onUpload) }
}

/**
 * Throws if one of the files can no longer be read to its end. Call it before an upload, because Firefox never ends a
 * request that contains such a file. Call it again after a failure, because Chrome reports it as a network error.
 */
export async function checkReadable (entries: UploadEntries): Promise<void> {
  if (Symbol.asyncIterator in entries) return
  for (const entry of entries) {
    if (entry.kind !== 'file' || !(entry.content instanceof Blob)) continue
    const path = entry.path === 'content' && entry.content instanceof File ? entry.content.name : entry.path
    try {
      const end = entry.content.slice(-1)
      if ((await end.arrayBuffer()).byteLength < end.size) throw new Error('the file has become shorter')
    } catch (cause) {
      throw new ApiError(400, `could not read ${path} because it was changed or removed. Select it again`, { cause })
    }
  }
}
