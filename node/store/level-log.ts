/**
 * Parses LevelDB's log format, which its write-ahead logs and its manifest use. A file consists of blocks, and a record
 * is split into fragments so that none crosses the end of a block. Each fragment has a header with its checksum, its
 * length and its type.
 */
import { checksumOf } from './level-table.ts'

const blockLength = 32_768
const headerLength = 7
const types = { whole: 1, first: 2, middle: 3, last: 4 } as const

interface Fragment {
  /** The offset of the header. */
  readonly start: number
  readonly end: number
  readonly startsRecord: boolean
  readonly endsRecord: boolean
}

const blockEnd = (offset: number): number => offset - offset % blockLength + blockLength

/** Returns the offset of the header that follows `end`. The rest of a block is padding if no header fits into it. */
const headerAfter = (end: number): number => blockEnd(end) - end < headerLength ? blockEnd(end) : end

/** Returns the end of the fragment whose header is at `start`. */
const fragmentEnd = (bytes: Buffer, start: number): number => start + headerLength + bytes.readUInt16LE(start + 4)

const asBuffer = (file: Uint8Array): Buffer => Buffer.from(file.buffer, file.byteOffset, file.byteLength)

/** Yields the fragments up to the first one that is incomplete or has an invalid header. */
function* fragmentsIn (bytes: Buffer): Generator<Fragment> {
  for (let start = 0; start + headerLength <= bytes.length;) {
    const [end, type] = [fragmentEnd(bytes, start), bytes.readUInt8(start + 6)]
    if (end > Math.min(bytes.length, blockEnd(start)) || type < types.whole || type > types.last) return
    yield {
      start,
      end,
      startsRecord: type === types.whole || type === types.first,
      endsRecord: type === types.whole || type === types.last
    }
    start = headerAfter(end)
  }
}

/** Yields the records of a file, without verifying checksums. Skips an incomplete last record, as LevelDB does. */
export function* recordsIn (file: Uint8Array): Generator<Uint8Array> {
  let parts: Uint8Array[] = []
  for (const { start, end, startsRecord, endsRecord } of fragmentsIn(asBuffer(file))) {
    if (startsRecord) parts = []
    parts.push(file.subarray(start + headerLength, end))
    if (endsRecord) yield Buffer.concat(parts)
  }
}

/**
 * Returns true if LevelDB would drop records of a write-ahead log. A log that merely ends early, or ends in zeros after
 * a whole record, is not damaged: a crash leaves both, and they cost only writes that were not synced.
 */
export function isLogDamaged (file: Uint8Array): boolean {
  const bytes = asBuffer(file)
  let [rest, isInRecord] = [0, false]
  for (const { start, end, startsRecord, endsRecord } of fragmentsIn(bytes)) {
    if (startsRecord === isInRecord || bytes.readUInt32LE(start) !== checksumOf(bytes, start + 6, end)) return true
    rest = headerAfter(end)
    isInRecord = !endsRecord
  }
  if (rest + headerLength > bytes.length) return false
  const isCutOff = blockEnd(rest) > bytes.length && fragmentEnd(bytes, rest) > bytes.length
  // The zeros may begin in the checksum of a header.
  return !isCutOff && (isInRecord || bytes.subarray(rest + 4).some((byte) => byte !== 0))
}
