/**
 * Fast base58 encoder for CIDv0. It is several times faster than the library's encoder, which matters because a
 * directory of small files has thousands of CIDs.
 */
const alphabet = '123456789ABCDEFGHJKLMNPQRSTUVWXYZabcdefghijkmnopqrstuvwxyz'
/** Lookup table of all two-digit strings. */
const pairs = Array.from(
  { length: 58 * 58 },
  (_, index) => `${alphabet[Math.floor(index / 58)] ?? ''}${alphabet[index % 58] ?? ''}`
)
/**
 * 58^4, the radix used to compute four base58 digits at a time. A value of this size can be multiplied by 65,536 and
 * remain a safe integer.
 */
const base = pairs.length ** 2

export function base58 (bytes: Uint8Array): string {
  const groups: number[] = []
  for (let at = bytes.length % 2; at <= bytes.length; at += 2) {
    // Bytes are consumed in pairs. If the length is odd, the first pair has only one byte.
    let carry = at === 0 ? 0 : (at === 1 ? 0 : (bytes[at - 2] ?? 0) * 256) + (bytes[at - 1] ?? 0)
    for (let index = 0; index < groups.length; index++) {
      carry += (groups[index] ?? 0) * 65_536
      const next = Math.floor(carry / base)
      groups[index] = carry - next * base
      carry = next
    }
    if (carry > 0) groups.push(carry)
  }
  let text = ''
  for (const group of groups) {
    const high = Math.floor(group / pairs.length)
    text = `${pairs[high] ?? ''}${pairs[group - high * pairs.length] ?? ''}${text}`
  }
  const zeros = bytes.findIndex((byte) => byte !== 0)
  return '1'.repeat(zeros < 0 ? bytes.length : zeros) + text.replace(/^1+/, '')
}
