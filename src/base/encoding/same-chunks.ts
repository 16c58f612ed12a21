/** Compares a stream with a file that can be read at any position. */
import { compareBytes } from './bytes.ts'

/** Returns true if `read` yields exactly these bytes. It may return fewer than `length` only at the end of its file. */
export async function hasSameChunks (
  chunks: AsyncIterable<Uint8Array>,
  read: (offset: number, length: number) => Promise<Uint8Array>,
  areEqual = (one: Uint8Array, other: Uint8Array): boolean => compareBytes(one, other) === 0
): Promise<boolean> {
  let offset = 0
  for await (const chunk of chunks) {
    if (!areEqual(chunk, await read(offset, chunk.length))) return false
    offset += chunk.length
  }
  return (await read(offset, 1)).length === 0
}
