/** Builds JPEG files as a camera writes them. */
import { concat } from '../../../../src/base/encoding/bytes.ts'

/** A JPEG file of 32 by 24 pixels. Its left half is red, and its right half is blue. */
export const halves = Uint8Array.from(
  atob([
    '/9j/2wBDABALDA4MChAODQ4SERATGCgaGBYWGDEjJR0oOjM9PDkzODdASFxOQERXRTc4UG1RV19iZ2hnPk1xeXBkeFxlZ2P/2wBDARESEhgVGC',
    '8aGi9jQjhCY2NjY2NjY2NjY2NjY2NjY2NjY2NjY2NjY2NjY2NjY2NjY2NjY2NjY2NjY2NjY2NjY2P/wAARCAAYACADASIAAhEBAxEB/8QAFQAB',
    'AQAAAAAAAAAAAAAAAAAAAAX/xAAUEAEAAAAAAAAAAAAAAAAAAAAA/8QAFgEBAQEAAAAAAAAAAAAAAAAABwUG/8QAFBEBAAAAAAAAAAAAAAAAAA',
    'AAAP/aAAwDAQACEQMRAD8AigJbeI4BQHKwALyMjgFAcv/Z'
  ].join('')),
  (character) => character.charCodeAt(0)
)

const short = (value: number): number[] => [value & 255, value >> 8]
const long = (value: number): number[] => [...short(value), 0, 0]
const tag = (id: number, type: number, value: number): number[] => [
  ...short(id),
  ...short(type),
  ...long(1),
  ...long(value)
]

/** Returns a photo that embeds `halves` as its preview. `filler` follows the image, and decides the size of the file. */
export function photo (orientation: number, filler: Uint8Array = new Uint8Array()): Uint8Array {
  const tiff = [
    [0x49, 0x49, 42, 0, ...long(8)],
    [...short(1), ...tag(0x0112, 3, orientation), ...long(26)],
    [...short(3), ...tag(0x0103, 3, 6), ...tag(0x0201, 4, 68), ...tag(0x0202, 4, halves.length), ...long(0)]
  ].flat()
  const length = 8 + tiff.length + halves.length
  const header = [0xff, 0xd8, 0xff, 0xe1, length >> 8, length & 255, 0x45, 0x78, 0x69, 0x66, 0, 0, ...tiff]
  return concat([Uint8Array.from(header), halves, halves.subarray(2), filler])
}
