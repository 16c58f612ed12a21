/**
 * Reserves storage for downloads in progress. Otherwise concurrent downloads could fill the store, and none would
 * complete.
 */
import type { CID } from 'multiformats/cid'
import { dagSize } from '../../ipfs/dag/dag-size.ts'

/** The size stated in the root block exceeds the free space. */
export class TooLargeError extends Error {
  override name = 'TooLargeError'
  constructor (cid: CID, size: number, room: number) {
    super(`${cid} has ${size} bytes, and there is room for ${Math.max(0, room)}`)
  }
}

export class Reservations {
  readonly #freeSpace: () => Promise<number>
  /** The total and remaining bytes of each download, by CID string. */
  readonly #coming = new Map<string, { readonly size: number, left: number }>()

  /** `freeSpace` returns the bytes available for more copies. */
  constructor (freeSpace: () => Promise<number>) {
    this.#freeSpace = freeSpace
  }

  has (key: string): boolean {
    return this.#coming.has(key)
  }

  /** Reserves space for a DAG. Throws TooLargeError if it does not fit beside the downloads in progress. */
  async begin (cid: CID, root: Uint8Array): Promise<void> {
    const size = dagSize(cid, root) ?? root.length
    let room = await this.#freeSpace()
    for (const { left } of this.#coming.values()) room -= left
    const left = size - root.length
    if (left > room) throw new TooLargeError(cid, size, room)
    this.#coming.set(cid.toString(), { size, left })
  }

  /** Records how many bytes of a download have arrived. */
  progress (key: string, bytes: number): void {
    const coming = this.#coming.get(key)
    if (coming !== undefined) coming.left = Math.max(0, coming.size - bytes)
  }

  end (key: string): void {
    this.#coming.delete(key)
  }
}
