/** Merges concurrent reads of small neighboring blocks, because a system call costs more than copying a small block. */
import { type OpenFile, readRange } from '../disks/file-system.ts'

/**
 * The size in bytes of the largest block whose read is merged with others. A larger block is read separately, which
 * avoids a copy. This is also the largest gap between two blocks in a merged read.
 */
const smallBlock = 16_384

interface Read extends Pick<PromiseWithResolvers<Uint8Array>, 'resolve'> {
  readonly start: number
  readonly end: number
}

export class GroupedReads {
  readonly file: OpenFile
  readonly #waiting: Read[] = []

  constructor (file: OpenFile) {
    this.file = file
  }

  /** Reads a range into a buffer of its own. */
  read (start: number, size: number): Promise<Uint8Array> {
    if (size > smallBlock) return readRange(this.file, start, size)
    return new Promise((resolve) => {
      if (this.#waiting.push({ start, end: start + size, resolve }) === 1) queueMicrotask(() => this.#flush())
    })
  }

  #flush (): void {
    const groups: Array<{ readonly start: number, end: number, readonly reads: Read[] }> = []
    for (const read of this.#waiting.splice(0).sort((one, other) => one.start - other.start)) {
      const last = groups.at(-1)
      if (last === undefined || read.start - last.end > smallBlock) {
        groups.push({ start: read.start, end: read.end, reads: [read] })
      } else {
        last.end = Math.max(last.end, read.end)
        last.reads.push(read)
      }
    }
    for (const { start, end, reads } of groups) void this.#readGroup(start, end, reads)
  }

  async #readGroup (from: number, to: number, reads: readonly Read[]): Promise<void> {
    // If the merged read fails, read each block separately, because the error may affect only one of them.
    const bytes = reads.length > 1 ? await readRange(this.file, from, to - from).catch(() => undefined) : undefined
    for (const { start, end, resolve } of reads) {
      resolve(bytes?.slice(start - from, end - from) ?? readRange(this.file, start, end - start))
    }
  }
}
