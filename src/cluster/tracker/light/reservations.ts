/**
 * Reserves storage for downloads in progress, so that concurrent downloads cannot fill the store before any of them
 * completes.
 */
import type { CID } from 'multiformats/cid'
import { dagSize } from '../../../content/ipfs/dag/dag-size.ts'

/** The size stated in the root block exceeds the free space. */
export class TooLargeError extends Error {
  override name = 'TooLargeError'
  constructor (cid: CID, size: number, free: number) {
    super(`${cid} needs ${size} bytes, but only ${Math.max(0, free)} are free`)
  }
}

export class Reservations {
  readonly #freeSpace: () => Promise<number>
  /** The total and remaining bytes of each download, by CID string. */
  readonly #downloads = new Map<string, { readonly size: number, left: number }>()

  /** `freeSpace` returns the number of bytes available for more content. */
  constructor (freeSpace: () => Promise<number>) {
    this.#freeSpace = freeSpace
  }

  has (key: string): boolean {
    return this.#downloads.has(key)
  }

  /**
   * Reserves space for a DAG. Throws TooLargeError if the DAG does not fit in the space that the downloads in progress
   * leave free.
   */
  async begin (cid: CID, root: Uint8Array): Promise<void> {
    const size = dagSize(cid, root) ?? root.length
    let free = await this.#freeSpace()
    for (const { left } of this.#downloads.values()) free -= left
    const left = size - root.length
    if (left > free) throw new TooLargeError(cid, size, free)
    this.#downloads.set(cid.toString(), { size, left })
  }

  /** Records how many bytes of a download have arrived. */
  progress (key: string, bytes: number): void {
    const download = this.#downloads.get(key)
    if (download !== undefined) download.left = Math.max(0, download.size - bytes)
  }

  end (key: string): void {
    this.#downloads.delete(key)
  }
}
