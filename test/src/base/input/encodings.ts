/** Encodes text in the non-UTF-8 encodings that editors use. */

/** Encodes text as UTF-16 with a byte-order mark. */
export function utf16 (text: string, order: 'little' | 'big'): Uint8Array {
  const bytes = new DataView(new ArrayBuffer(2 * text.length + 2))
  for (
    const [index, unit] of [0xfeff, ...Array.from({ length: text.length }, (_, at) => text.charCodeAt(at))].entries()
  ) bytes.setUint16(2 * index, unit, order === 'little')
  return new Uint8Array(bytes.buffer)
}

/** Encodes text as ISO 8859-1. For the characters used in the tests, this is the same as Windows-1252. */
export const latin1 = (text: string): Uint8Array => Uint8Array.from(text, (character) => character.charCodeAt(0))
