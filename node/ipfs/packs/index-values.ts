/** The keys and values of the index. Each value ends with a CRC-32, because LevelDB's reads verify no checksums. */
import { crc32 } from 'node:zlib'
import type { StoreOperation } from '../../../src/base/store/store.ts'
import { checksumLength } from './checksum.ts'
import type { Usage } from './pack.ts'

export const entryPrefix = 'at/'
export const markPrefix = 'dead/'
export const packPrefix = 'pack/'

/** The location of a record in a pack. A record consists of a length prefix, a CID and a block. */
export interface Location {
  readonly pack: string
  readonly offset: number
  readonly length: number
}

/** The index entry of a block. The block is the last `size` bytes of its record. */
export interface Entry extends Location {
  readonly size: number
  /** True if the block is a DAG-PB node without links. */
  readonly isLeaf: boolean
  /** The checksum of the verified block. Small blocks have none, nor do the entries of releases up to 0.5.0. */
  readonly checksum?: Uint8Array | undefined
}

export interface PackValue extends Usage {
  readonly indexed: number
}

export const isSameLocation = (one: Location | undefined, other: Location): boolean =>
  one?.pack === other.pack && one.offset === other.offset

export const markKey = ({ pack, offset }: Location): string => `${markPrefix}${pack}/${offset}`

const lengths = { entry: 21, mark: 3, pack: 24 } as const
/** The CRC also covers the key, so that a value under a damaged key is ignored. */
const crcOf = (key: string, value: Buffer, length: number): number => crc32(value.subarray(0, length), crc32(key))

function put (key: string, length: number, write: (value: Buffer) => void): StoreOperation {
  const value = Buffer.allocUnsafe(length + 4)
  write(value)
  value.writeUInt32BE(crcOf(key, value, length), length)
  return { type: 'put', key, value }
}

function verified (key: string, bytes: Uint8Array | undefined, length: number): Buffer | undefined {
  if (bytes?.length !== length + 4) return undefined
  const value = Buffer.isBuffer(bytes) ? bytes : Buffer.from(bytes)
  return value.readUInt32BE(length) === crcOf(key, value, length) ? value : undefined
}

export const putEntry = (key: string, { pack, offset, length, size, isLeaf, checksum }: Entry): StoreOperation =>
  put(key, lengths.entry + (checksum?.length ?? 0), (value) => {
    value.write(pack, 'hex')
    value.writeUIntBE(offset, 8, 6)
    value.writeUIntBE(length, 14, 3)
    value.writeUIntBE(size, 17, 3)
    value[20] = Number(isLeaf)
    if (checksum !== undefined) value.set(checksum, lengths.entry)
  })

export function decodeEntry (key: string, bytes: Uint8Array | undefined): Entry | undefined {
  const withChecksum = verified(key, bytes, lengths.entry + checksumLength)
  const value = withChecksum ?? verified(key, bytes, lengths.entry)
  return value && {
    pack: value.toString('hex', 0, 8),
    offset: value.readUIntBE(8, 6),
    length: value.readUIntBE(14, 3),
    size: value.readUIntBE(17, 3),
    isLeaf: value[20] === 1,
    checksum: withChecksum?.subarray(lengths.entry, lengths.entry + checksumLength)
  }
}

export const putMark = (location: Location): StoreOperation =>
  put(markKey(location), lengths.mark, (value) => value.writeUIntBE(location.length, 0, 3))

export function decodeMark (key: string, bytes: Uint8Array | undefined): Location | undefined {
  const value = verified(key, bytes, lengths.mark)
  if (value === undefined) return undefined
  const [, pack = '', offset] = key.split('/')
  return { pack, offset: Number(offset), length: value.readUIntBE(0, 3) }
}

/**
 * Returns the operation that stores a pack's byte totals. They are encoded as signed integers, because they can be
 * wrong, and even negative, after a database batch is lost. The next audit corrects them.
 */
export const putPack = (id: string, { indexed, live, used, marked }: PackValue): StoreOperation =>
  put(packPrefix + id, lengths.pack, (value) => {
    for (const [index, number] of [indexed, live, used, marked].entries()) value.writeIntBE(number, 6 * index, 6)
  })

export function decodePack (key: string, bytes: Uint8Array): PackValue | undefined {
  const value = verified(key, bytes, lengths.pack)
  return value && {
    indexed: value.readIntBE(0, 6),
    live: value.readIntBE(6, 6),
    used: value.readIntBE(12, 6),
    marked: value.readIntBE(18, 6)
  }
}
