/** The content of a simulated file, in the page cache and on the disk. */

/** Smaller than a real page, so that small blocks span several. */
const pageSize = 64

const resized = (bytes: Buffer, length: number): Buffer => Buffer.concat([bytes], length)

export class SimFile {
  /** What a read returns. Every change replaces the buffer. */
  bytes: Buffer
  /** What is certain to survive a power loss. */
  durable: Buffer
  /** Reads that include this byte fail. */
  badByte: number | undefined
  readonly #dirtyPages = new Set<number>()

  constructor (bytes: Uint8Array = new Uint8Array()) {
    this.bytes = this.durable = Buffer.from(bytes)
  }

  write (bytes: Uint8Array, position: number): void {
    const end = position + bytes.length
    this.bytes = resized(this.bytes, Math.max(this.bytes.length, end))
    this.bytes.set(bytes, position)
    for (let at = position - position % pageSize; at < end; at += pageSize) this.#dirtyPages.add(at)
  }

  sync (): void {
    this.durable = this.#withDirtyPages(this.bytes.length, () => true)
    this.#dirtyPages.clear()
  }

  /** As on Linux, the pages stay readable but count as clean, so the next sync succeeds without writing them. */
  failSync (): void {
    this.#dirtyPages.clear()
  }

  /** Frees the clean pages of the cache. That reveals what a failed sync did not write. */
  evict (): void {
    this.bytes = this.#withDirtyPages(this.bytes.length, () => true)
  }

  /** Each unsynced page survives with this probability. The others are zeros, or are cut off with the length. */
  cutPower (survival: number, random: () => number): void {
    const growth = this.bytes.length - this.durable.length
    const kept = random() < survival ? growth : Math.floor(growth * random() * Math.ceil(survival))
    this.bytes = this.durable = this.#withDirtyPages(this.durable.length + kept, () => random() < survival)
    this.#dirtyPages.clear()
  }

  flipBit (bit: number): void {
    const flip = (bytes: Buffer): Buffer =>
      Buffer.from(bytes.map((byte, at) => at === bit >> 3 ? byte ^ (1 << bit % 8) : byte))
    this.bytes = flip(this.bytes)
    this.durable = flip(this.durable)
  }

  truncate (length: number): void {
    this.bytes = this.bytes.subarray(0, length)
    this.durable = this.durable.subarray(0, length)
  }

  #withDirtyPages (length: number, includes: () => boolean): Buffer {
    const result = resized(this.durable, length)
    for (const at of this.#dirtyPages) if (at < length && includes()) this.bytes.copy(result, at, at, at + pageSize)
    return result
  }
}
