/**
 * Encodes the mode and modification time of a UnixFS node as kubo does. `ipfs-unixfs` cannot be used for this, because
 * it omits the modes 0644 and 0755.
 */
import { BinaryWriter } from '@bufbuild/protobuf/wire'
import type { AddEntry, AddOptions } from './adder.ts'

export const noAttributes: Uint8Array = new Uint8Array()
export const nsPerSecond = 1_000_000_000n

/** Splits a time into seconds and nanoseconds. The latter are never negative, even before 1970. */
export function splitTime (ns: bigint): readonly [seconds: bigint, nanoseconds: number] {
  const fraction = (ns % nsPerSecond + nsPerSecond) % nsPerSecond
  return [(ns - fraction) / nsPerSecond, Number(fraction)]
}

export const storesAttributes = (options: Pick<AddOptions, 'preserveMode' | 'preserveMtime'>): boolean =>
  options.preserveMode === true || options.preserveMtime === true

/** Returns the protobuf fields to append to the UnixFS data of the entry's root node. */
export function encodeAttributes (
  { kind, mode = 0, mtimeNs }: Omit<AddEntry, 'path'>,
  options: Pick<AddOptions, 'preserveMode' | 'preserveMtime'>
): Uint8Array {
  if (!storesAttributes(options)) return noAttributes
  const writer = new BinaryWriter()
  const permissions = mode & 0o7777
  if (options.preserveMode === true && kind !== 'symlink' && permissions !== 0) writer.uint32(0x38).uint32(permissions)
  if (options.preserveMtime === true && mtimeNs !== undefined) {
    const [seconds, nanoseconds] = splitTime(mtimeNs)
    writer.uint32(0x42).fork().uint32(0x08).int64(seconds)
    if (nanoseconds > 0) writer.uint32(0x15).fixed32(nanoseconds)
    writer.join()
  }
  return writer.finish()
}
