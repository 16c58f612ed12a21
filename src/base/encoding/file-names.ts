/**
 * Converts file names between bytes and strings, including names that are not valid UTF-8, as found in old archives and
 * on some network drives. Each invalid byte becomes a lone surrogate (U+DC80 to U+DCFF), which never occurs in valid
 * text. Every name can therefore be held in a string without losing bytes.
 */
const decoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true })
const encoder = new TextEncoder()
const firstSurrogate = 0xdc00

/** Returns the length of a UTF-8 sequence, given its first byte. */
const letterLength = (byte: number): number => byte < 0xe0 ? 2 : byte < 0xf0 ? 3 : 4

const textOf = (bytes: Uint8Array): string | undefined => {
  try {
    return decoder.decode(bytes)
  } catch {
    return undefined
  }
}

export function nameOfBytes (bytes: Uint8Array): string {
  const text = textOf(bytes)
  if (text !== undefined) return text
  let name = ''
  for (let at = 0; at < bytes.length;) {
    const byte = bytes[at] ?? 0
    const letter = byte < 0x80 ? String.fromCharCode(byte) : textOf(bytes.subarray(at, at + letterLength(byte)))
    name += letter ?? String.fromCharCode(firstSurrogate + byte)
    at += letter === undefined || byte < 0x80 ? 1 : letterLength(byte)
  }
  return name
}

export function bytesOfName (name: string): Uint8Array {
  if (name.isWellFormed()) return encoder.encode(name)
  return Uint8Array.from(
    Array.from(name).flatMap((letter) => {
      const byte = letter.charCodeAt(0) - firstSurrogate
      return letter.length === 1 && byte >= 0x80 && byte <= 0xff ? [byte] : [...encoder.encode(letter)]
    })
  )
}

/** Like `encodeURIComponent`, but also for names that are not UTF-8. */
export const percentEncode = (name: string): string =>
  name.isWellFormed()
    ? encodeURIComponent(name)
    : Array.from(bytesOfName(name), (byte) => `%${byte.toString(16).toUpperCase().padStart(2, '0')}`).join('')

/** Like `decodeURIComponent`, but also for names that are not UTF-8. Returns undefined for a malformed escape. */
export function percentDecode (text: string): string | undefined {
  try {
    return decodeURIComponent(text)
  } catch { /* The text has a malformed escape or is not UTF-8. Both cases are handled below. */ }
  if (/%(?![\da-f]{2})/i.test(text)) return undefined
  return nameOfBytes(
    Uint8Array.from(
      text.split(/%([\da-f]{2})/i).flatMap((part, index) =>
        index % 2 === 1 ? [parseInt(part, 16)] : [...bytesOfName(part)]
      )
    )
  )
}
