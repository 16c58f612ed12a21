/** A byte queue for one writer and one reader. Keeps the newest bytes in memory and older ones in a temporary file. */
import { randomUUID } from 'node:crypto'
import type { FileHandle } from 'node:fs/promises'
import { open, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'

/** Maximum number of bytes kept in memory before spilling to the file. */
const maxHeld = 4 * 2 ** 20
const pieceSize = 65_536

/** Opens and unlinks a temporary file, so that it is removed on close even if the process crashes. */
async function openTemporary (): Promise<FileHandle> {
  const path = join(tmpdir(), `pinswarm-${randomUUID()}`)
  const file = await open(path, 'wx+', 0o600)
  await rm(path)
  return file
}

export class Spool {
  readonly #maxHeld: number
  #chunks: Uint8Array[] = []
  #held = 0
  #file: FileHandle | undefined
  #written = 0
  #read = 0
  /** The last write to the file. */
  #writing: Promise<void> = Promise.resolve()
  #isClosed = false

  constructor ({ maxHeld: limit = maxHeld }: { readonly maxHeld?: number | undefined } = {}) {
    this.#maxHeld = limit
  }

  /** Appends a chunk. Rejects if writing to the file fails. */
  async push (chunk: Uint8Array): Promise<void> {
    if (this.#isClosed) return
    this.#chunks.push(chunk)
    this.#held += chunk.length
    if (this.#held <= this.#maxHeld) return
    this.#writing = this.#write(this.#takeHeld())
    await this.#writing
  }

  #takeHeld (): Uint8Array {
    const chunks = this.#chunks
    this.#chunks = []
    this.#held = 0
    return Buffer.concat(chunks)
  }

  async #write (bytes: Uint8Array): Promise<void> {
    this.#file ??= await openTemporary()
    for (let at = 0; at < bytes.length;) {
      at += (await this.#file.write(bytes, at, bytes.length - at, this.#written + at)).bytesWritten
    }
    this.#written += bytes.length
  }

  /** Removes and returns the oldest bytes. Returns an empty array if the queue is empty. */
  async take (): Promise<Uint8Array> {
    await this.#writing
    if (this.#file === undefined || this.#read === this.#written) return this.#takeHeld()
    const { buffer, bytesRead } = await this.#file.read(
      Buffer.allocUnsafe(Math.min(pieceSize, this.#written - this.#read)),
      { position: this.#read }
    )
    this.#read += bytesRead
    return buffer.subarray(0, bytesRead)
  }

  /** Discards the queued bytes and ignores later writes. */
  async close (): Promise<void> {
    this.#isClosed = true
    this.#chunks = []
    await this.#writing.catch(() => {})
    await this.#file?.close()
  }
}
