/** Reads age keys from text, and finds the reason why one is invalid. This module does not import the cipher. */

/** The maximum size of a key file or a recipients file in bytes, which is enough for 500 post-quantum keys. */
export const maxKeyFileBytes = 2 ** 20

export type KeyProblem =
  | 'empty'
  | 'not_a_key'
  | 'mistyped'
  | 'too_short'
  | 'too_long'
  | 'wrapped'
  | 'lower_case'
  | 'upper_case'
  | 'public_key'
  | 'private_key'
  | 'ssh'
  | 'hardware'
  | 'encrypted'

/** The cause and the remedy of each problem. They follow a colon in a message. */
export const keyProblems: Readonly<Record<KeyProblem, string>> = {
  empty: 'no key was found',
  not_a_key: 'the text is not in the format of a key. To create a key, run: pinswarm keygen FILE',
  mistyped: 'a character of the key is mistyped. Compare it with the original',
  too_short: 'the key is incomplete. Copy all of it, on one line',
  too_long: 'the key has extra characters. Give each key by itself',
  wrapped: 'a line is wrapped, or the key has a space in it. Join its parts',
  lower_case: 'the key has lower-case letters. Write it in upper case',
  upper_case: 'the key has upper-case letters. Write it in lower case',
  public_key: 'it is a public key, which cannot decrypt. Use the key file that it was made from',
  private_key:
    'it is a private key, which must stay secret. To print its public key, run: pinswarm keygen --public FILE',
  ssh: 'it is an SSH key, which only the age program supports. To create an age key, run: pinswarm keygen FILE',
  hardware:
    'it belongs to a hardware key or a plugin, which only the age program supports. To create an age key, run: pinswarm keygen FILE',
  encrypted: 'it is encrypted. Decrypt it first, with: age --decrypt FILE'
}

/**
 * Decodes a file with keys. Keys are ASCII, so invalid bytes are no error: they can only be in comments, or make a key
 * invalid. Removing NUL bytes also decodes UTF-16 that has no byte-order mark, or was appended to other text.
 */
export function decodeKeyText (bytes: Uint8Array): string {
  const [first, second] = bytes
  const encoding = first === 0xff && second === 0xfe
    ? 'utf-16le'
    : first === 0xfe && second === 0xff
    ? 'utf-16be'
    : 'utf-8'
  return new TextDecoder(encoding).decode(bytes).replaceAll('\0', '')
}

export interface KeyLine {
  /** The line number, from 1. */
  readonly line: number
  /** A key that continues on the next line has a line feed at that place. */
  readonly key: string
}

/** Returns the lines of a key file or a recipients file that are neither empty nor comments. */
export function keyLines (text: string): readonly KeyLine[] {
  const lines: Array<{ line: number, key: string }> = []
  let open: (typeof lines)[number] | undefined
  for (const [at, raw] of text.split(/\r\n?|\n/).entries()) {
    // The byte-order mark of appended UTF-16 decodes as replacement characters.
    const key = raw.replace(/^\uFFFD+/, '').trim()
    if (key === '' || key.startsWith('#')) open = undefined
    else if (open !== undefined && /^(?!age[1-]|ssh-)[\w-]+$/i.test(key)) open.key += `\n${key}`
    else lines.push(open = { line: at + 1, key })
  }
  return lines
}

/** The length of each kind of key, by its prefix. */
const recipientLengths = { age1pq1: 1959, age1tagpq1: 2015, age1tag1: 67, age1: 62 }
const identityLengths = { 'age-secret-key-pq-1': 77, 'age-': 74 }

function lengthProblem (key: string, lengths: Readonly<Record<string, number>>): KeyProblem | undefined {
  const joined = key.replaceAll(/\s/g, '').toLowerCase()
  const wanted = Object.entries(lengths).find(([prefix]) => joined.startsWith(prefix))?.[1]
  if (!Object.values(lengths).includes(joined.length)) {
    if (wanted !== undefined) return joined.length < wanted ? 'too_short' : 'too_long'
    // Such characters are the rest of a key in a wrapped comment.
    return /^[02-9ac-hj-np-z]{20,}$/.test(joined) ? 'wrapped' : 'not_a_key'
  }
  if (wanted === undefined) return joined.startsWith('ag') ? 'mistyped' : 'not_a_key'
  return joined.length === key.length ? undefined : 'wrapped'
}

/** Finds the problems that public and private keys have in common. */
function foreignProblem (key: string): KeyProblem | undefined {
  if (key === '') return 'empty'
  if (/^(?:ssh-|ecdsa-|sk-(?:ssh|ecdsa)|PuTTY-|-+ ?BEGIN (?:OPENSSH|SSH2|RSA|DSA|EC) )/.test(key)) return 'ssh'
  if (/^(?:-+BEGIN AGE ENCRYPTED|age-encryption\.org\/)/.test(key)) return 'encrypted'
  return /^AGE-PLUGIN-/i.test(key) ? 'hardware' : undefined
}

/** Returns true if a text has a part of a private key, so that it must not be printed. */
export const mentionsIdentity = (text: string): boolean => /AGE-SECRET-KEY/i.test(text)

/** Removes private keys from a message, which quotes one that was given in place of another argument. */
export const redactIdentities = (text: string): string => text.replaceAll(/AGE-SECRET-KEY-[\w-]+/gi, '[a private key]')

/** Returns the reason why a public key is invalid. It does not check the checksum. */
export function recipientProblem (key: string): KeyProblem | undefined {
  if (mentionsIdentity(key)) return 'private_key'
  const problem = foreignProblem(key) ?? lengthProblem(key, recipientLengths)
  // The name of a plugin is between the first two ones. In other keys, a second one is a mistyped letter.
  if (key.length !== recipientLengths.age1 && /^age1(?!(?:pq|tag|tagpq)1)[a-z][\w.+-]{1,30}1/.test(key)) {
    return 'hardware'
  }
  return problem ?? (key === key.toLowerCase() ? undefined : 'upper_case')
}

/** Returns the reason why a private key is invalid. It does not check the checksum. */
export function identityProblem (key: string): KeyProblem | undefined {
  if (/^(?:public key: )?age1/i.test(key)) return 'public_key'
  return foreignProblem(key) ?? lengthProblem(key, identityLengths)
    ?? (key === key.toUpperCase() ? undefined : 'lower_case')
}

/** Returns true if a list has post-quantum and classic public keys. The classic ones then decide how safe a file is. */
export const isMixed = (recipients: readonly string[]): boolean =>
  new Set(recipients.map((key) => /^age1(?:tag)?pq1/.test(key))).size > 1
