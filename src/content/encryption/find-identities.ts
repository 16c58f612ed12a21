/** Finds age private keys in the files of an upload. */
import { bufferUpTo } from '../../base/async/buffer-up-to.ts'

/** The size in bytes of the largest file that is searched. A classic key file has 184, and a post-quantum one 2,100. */
const maxSearchedBytes = 32_768
/** The length of a key without its checksum, which is not needed to use it. */
const minSearchedBytes = 68

/** Allows the NUL bytes of UTF-16 between the characters of a text. */
const wide = (text: string): string => text.replaceAll(/./g, '$&\\0?')

/** Matches a key in any case, even if it is wrapped. The checksum is not checked, because a typo is easy to correct. */
const identityPattern = new RegExp(
  String.raw`${wide('AGE-SECRET-KEY-')}(?:${wide('PQ-')})?1(?:[\0\r\n]{0,5}[02-9AC-HJ-NP-Z]){52,58}`,
  'gi'
)
const singleBytes = new TextDecoder('latin1')

/** Returns true if a file of this size in bytes is searched for keys. */
export const isSearched = (size: number): boolean => size >= minSearchedBytes && size <= maxSearchedBytes

const [hyphen, upperY, lowerY] = [0x2d, 0x59, 0x79]

/** Returns false if no `Y-` is followed by `1` or `P`. That rules out nearly all files much faster than the pattern. */
function mayHoldKey (content: Uint8Array): boolean {
  for (let at = content.indexOf(hyphen); at >= 0; at = content.indexOf(hyphen, at + 1)) {
    const before = content[at - 1] || content[at - 2]
    if (before !== upperY && before !== lowerY) continue
    if ('1Pp'.includes(String.fromCharCode(content[at + 1] || content[at + 2] || 0))) return true
  }
  return false
}

/** Returns the private keys in the content of a file. */
export const identitiesIn = (content: Uint8Array): readonly string[] =>
  (isSearched(content.length) && mayHoldKey(content) ? singleBytes.decode(content).match(identityPattern) ?? [] : [])
    .map((key) => key.replaceAll(/[^\w-]/g, '').toUpperCase())

/** Yields the content of a file. If it holds a private key, throws the result of `refusal` instead. */
export async function* withoutIdentity (
  content: AsyncIterable<Uint8Array>,
  refusal: () => Error
): AsyncGenerator<Uint8Array> {
  const buffered = await bufferUpTo(maxSearchedBytes, content)
  if (!(buffered instanceof Uint8Array)) yield* buffered
  else if (identitiesIn(buffered).length > 0) throw refusal()
  else if (buffered.length > 0) yield buffered
}
