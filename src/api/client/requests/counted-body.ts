/** The body of an upload that reports its progress. */

/**
 * Receives the number of bytes that have been sent, and the size of the whole request if it is known. Both include the
 * headers of the files, so they exceed the size of the content.
 */
export type OnUpload = (bytes: number, total?: number) => void

/** A stream that counts its bytes as they are read. A transport that measures the progress itself can use its parts. */
export class CountedBody implements AsyncIterable<Uint8Array> {
  readonly chunks: AsyncIterable<Uint8Array>
  /** The same bytes as `chunks`. Undefined if a file is a stream. */
  readonly blob: Blob | undefined
  readonly onUpload: OnUpload

  constructor (chunks: AsyncIterable<Uint8Array>, blob: Blob | undefined, onUpload: OnUpload) {
    this.chunks = chunks
    this.blob = blob
    this.onUpload = onUpload
  }

  async *[Symbol.asyncIterator] (): AsyncGenerator<Uint8Array> {
    let bytes = 0
    for await (const chunk of this.chunks) {
      yield chunk
      this.onUpload(bytes += chunk.length, this.blob?.size)
    }
  }
}
