/**
 * Base58 as CIDs of version 0 are written. The library takes several times as long, and a folder of small files has
 * thousands of them.
 */
const alphabet = '123456789ABCDEFGHJKLMNPQRSTUVWXYZabcdefghijkmnopqrstuvwxyz'
/** Two letters at a time. */
const pairs = Array.from(
  { length: 58 * 58 },
  (_, index) => `${alphabet[Math.floor(index / 58)] ?? ''}${alphabet[index % 58] ?? ''}`
)
/** Four letters: their number times 65,536 is still exact. */
const base = pairs.length ** 2

export function base58 (bytes: Uint8Array): string {
  const groups: number[] = []
  for (let at = bytes.length % 2; at <= bytes.length; at += 2) {
    // The first may be half of one.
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
