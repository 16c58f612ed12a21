/**
 * Generates long inputs that are cheap to send but expensive for parsers that backtrack, recurse or re-copy their
 * buffer for each chunk.
 */

const encoder = new TextEncoder()

/** Strings that are repeated to fill an input. */
const texts = [
  ' ',
  'a',
  '"',
  '(',
  '\\',
  '\r',
  'a ',
  'a,b\n',
  'a/',
  '%41',
  ';x=1',
  'join=',
  '--B\r\n',
  '[',
  ']',
  '{"a":',
  '/p2p/a'
]
const numbers = [0, 1, 0x80, 0x81, 0x91, 0xff]

/**
 * Returns inputs of about `length` bytes. Each input appears twice: on its own, and appended to the first valid seed.
 */
export function longInputs (seeds: readonly Uint8Array[], length: number): readonly Uint8Array[] {
  const times = (text: string): string => text.repeat(Math.ceil(length / text.length))
  const half = Math.ceil(length / 2)
  const long = [
    ...texts.map((text) => encoder.encode(times(text))),
    ...numbers.map((number) => new Uint8Array(length).fill(number)),
    // Valid, deeply nested JSON.
    encoder.encode('['.repeat(half) + ']'.repeat(half)),
    encoder.encode(`${'{"a":'.repeat(half / 6)}1${'}'.repeat(half / 6)}`),
    encoder.encode(`{"cluster":{},"tokens":${'['.repeat(half)}${']'.repeat(half)}}`),
    ...['ipfs_id', 'cid'].map((name) => encoder.encode(JSON.stringify({ [name]: `1${'z'.repeat(length - 20)}` }))),
    // Multibase prefixes (base58, base36 and base10) whose decoding takes quadratic time.
    ...['z', 'k', '9', '/ipfs/z', '/ip4/1.2.3.4/tcp/1/p2p/'].map((begin) => encoder.encode(begin + '2'.repeat(length)))
  ]
  const [first] = seeds
  return first === undefined ? long : [...long, ...long.map((bytes) => Uint8Array.of(...first, ...bytes))]
}
