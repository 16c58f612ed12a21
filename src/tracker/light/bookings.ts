/**
 * Reserves room for copies that are being made. Several that grow together would use it up, and none would be complete.
 */
import type { CID } from 'multiformats/cid'
import { dagSize } from '../../ipfs/dag/dag-size.ts'

/** It would not fit, as its root says. */
export class TooLargeError extends Error {
  override name = 'TooLargeError'
  constructor (cid: CID, size: number, room: number) {
    super(`${cid} has ${size} bytes, and there is room for ${Math.max(0, room)}`)
  }
}

export class Bookings {
  readonly #room: () => Promise<number>
  /** Bytes that are still to come, by the text of the CID. */
  readonly #coming = new Map<string, { readonly size: number, left: number }>()

  /** `room`: bytes that more copies may take. */
  constructor (room: () => Promise<number>) {
    this.#room = room
  }

  has (key: string): boolean {
    return this.#coming.has(key)
  }

  /** Throws a TooLargeError where it does not fit beside those that have begun. */
  async begin (cid: CID, root: Uint8Array): Promise<void> {
    const size = dagSize(cid, root) ?? root.length
    let room = await this.#room()
    for (const { left } of this.#coming.values()) room -= left
    const left = size - root.length
    if (left > room) throw new TooLargeError(cid, size, room)
    this.#coming.set(cid.toString(), { size, left })
  }

  /** So many bytes of it are here. */
  came (key: string, bytes: number): void {
    const coming = this.#coming.get(key)
    if (coming !== undefined) coming.left = Math.max(0, coming.size - bytes)
  }

  end (key: string): void {
    this.#coming.delete(key)
  }
}
