/** Encodes entries as the body of an upload request. */
import { contentTypeOf, multipartBlob, multipartChunks, newBoundary, type UploadEntry } from '../multipart/writer.ts'
import type { ClientRequest } from './transport.ts'

export type UploadEntries = readonly UploadEntry[] | AsyncIterable<UploadEntry>

async function* counted (
  chunks: AsyncIterable<Uint8Array>,
  onUpload: (bytes: number) => void
): AsyncGenerator<Uint8Array> {
  let bytes = 0
  for await (const chunk of chunks) {
    yield chunk
    onUpload(bytes += chunk.length)
  }
}

/** Returns the headers and the body. `onUpload` receives the number of bytes that have been sent. */
export function uploadCall (
  entries: UploadEntries,
  onUpload: ((bytes: number) => void) | undefined
): { readonly headers: Readonly<Record<string, string>>, readonly body: ClientRequest['body'] } {
  const boundary = newBoundary()
  const headers = { 'Content-Type': contentTypeOf(boundary) }
  if (onUpload !== undefined) return { headers, body: counted(multipartChunks(entries, boundary), onUpload) }
  const blob = Array.isArray(entries) ? multipartBlob(entries as readonly UploadEntry[], boundary) : undefined
  return { headers, body: blob ?? multipartChunks(entries, boundary) }
}
