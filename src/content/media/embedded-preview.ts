/** Extracts the small preview that cameras store at the start of a JPEG file. Browsers import this module on demand. */
import { createReader } from 'exifreader/core'
import { jpeg } from 'exifreader/formats'
import { thumbnail } from 'exifreader/groups'
import { Orientation } from 'exifreader/tags/exif'
import { concat } from '../../base/encoding/bytes.ts'

/** The bytes to read from the start of a file. The Exif segment, which holds the preview, cannot be larger. */
export const previewSearchBytes = 65_536

const reader = createReader({ formats: [jpeg], groups: [thumbnail], tags: [Orientation] })

/** Returns the start of a JPEG file, with an Exif segment whose only tag is the orientation. */
const headerWith = (orientation: number): Uint8Array =>
  Uint8Array.from([
    [0xff, 0xd8], // The start of the image.
    [0xff, 0xe1, 0, 34, 0x45, 0x78, 0x69, 0x66, 0, 0], // An APP1 segment of 34 bytes, and "Exif".
    [0x4d, 0x4d, 0, 42, 0, 0, 0, 8], // A big-endian TIFF header.
    [0, 1, 0x01, 0x12, 0, 3, 0, 0, 0, 1, 0, orientation, 0, 0], // One tag, with one 16-bit number.
    [0, 0, 0, 0] // No further directory.
  ].flat())

/**
 * Returns the preview as a JPEG file with the orientation of the photo, or undefined if `start` has none. It has no other
 * metadata of the photo. Never rejects.
 */
export async function embeddedPreview (start: Uint8Array): Promise<Uint8Array | undefined> {
  const tags = await reader.load(start.subarray(0, previewSearchBytes)).catch(() => undefined)
  const image = new Uint8Array(tags?.thumbnail?.image as ArrayBuffer | undefined ?? new ArrayBuffer(0))
  if (image[0] !== 0xff || image[1] !== 0xd8) return undefined
  return concat([headerWith(Number(tags?.exif?.Orientation?.value ?? 1)), image.subarray(2)])
}
