/** Returns random bytes in 1 MiB chunks, for use as content that no peer has yet. */
import { randomBytes } from 'node:crypto'

export const freshBytes = (mebibytes: number): Array<Uint8Array<ArrayBuffer>> =>
  Array.from({ length: mebibytes }, () => new Uint8Array(randomBytes(1 << 20)))
