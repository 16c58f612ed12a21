/**
 * Encodes multibase base32. multiformats appends one character at a time, which is slow and leaves a chain of strings
 * that takes 1.5 kB for one CID.
 */

const alphabet = new TextEncoder().encode('abcdefghijklmnopqrstuvwxyz234567')
const prefix = 'b'.charCodeAt(0)
/** Maximum number of arguments in one call of `String.fromCharCode`. */
const maxCodes = 4096

export function base32Of (bytes: Uint8Array): string {
  let text = ''
  let codes = [prefix]
  let buffer = 0
  let bits = 0
  for (let index = 0; index < bytes.length; index++) {
    buffer = buffer << 8 | (bytes[index] as number)
    for (bits += 8; bits >= 5; bits -= 5) codes.push(alphabet[buffer >> bits - 5 & 31] as number)
    if (codes.length < maxCodes) continue
    text += String.fromCharCode(...codes)
    codes = []
  }
  if (bits > 0) codes.push(alphabet[buffer << 5 - bits & 31] as number)
  return text + String.fromCharCode(...codes)
}
