/** Reads streamed content for an application: either its first bytes, or a Blob. */
import { base64pad } from 'multiformats/bases/base64'

/** The maximum size in bytes of a file that is read completely into a Blob in order to display it. */
export const maxBlobSize = 256_000_000

/** Returns the first bytes of the content, and cancels the rest. */
export async function headOf (content: AsyncIterable<Uint8Array>): Promise<Uint8Array> {
  for await (const chunk of content) if (chunk.length > 0) return chunk.slice(0, 4096)
  return new Uint8Array(0)
}

export interface BlobOptions {
  /**
   * The MIME type of the Blob. It must never be a type that browsers run as a page, such as HTML, because a blob URL
   * has the origin of the page that created it.
   * @default 'application/octet-stream'
   */
  readonly type?: string | undefined
  /** The number of bytes after which reading stops. @default Infinity */
  readonly limit?: number | undefined
  readonly onBytes?: ((bytes: number) => void) | undefined
}

/** Maximum number of chunks, typically 64 to 256 KiB each, to buffer before moving them into a Blob. */
const partsInMemory = 256

/** Collects chunks into a Blob, which browsers keep on disk if it is large. */
export async function blobOf (
  chunks: AsyncIterable<Uint8Array>,
  { type = 'application/octet-stream', limit = Infinity, onBytes }: BlobOptions = {}
): Promise<Blob> {
  let parts: BlobPart[] = []
  let bytes = 0
  for await (const chunk of chunks) {
    // Copy the chunk, because its source may reuse the memory. The `slice` of a Node.js Buffer does not copy.
    parts.push(new Uint8Array(chunk))
    if (parts.length >= partsInMemory) parts = [new Blob(parts)]
    bytes += chunk.length
    onBytes?.(bytes)
    if (bytes >= limit) break
  }
  return new Blob(parts).slice(0, Math.min(bytes, limit), type)
}

/** Returns a `data:` URL. Unlike a blob URL, it has an origin of its own, so it is safe for SVG. */
export async function dataUrlOf (blob: Blob): Promise<string> {
  return `data:${blob.type};base64,${base64pad.baseEncode(new Uint8Array(await blob.arrayBuffer()))}`
}
