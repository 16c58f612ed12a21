/**
 * One list in the compact denylist format (IPIP-383). Every rule is stored as a digest, so that a lookup takes the same
 * time for any number of rules.
 */
import { hexToBytes } from '@noble/hashes/utils.js'
import { base58btc } from 'multiformats/bases/base58'
import { CID } from 'multiformats/cid'
import * as Digest from 'multiformats/hashes/digest'
import { plainCid } from '../../../base/encoding/content-name.ts'
import { canonicalKey } from '../../../base/encoding/ipns-key.ts'
import { DecodeError } from '../../../base/errors.ts'
import { segmentsOf } from '../../../content/sites/redirects.ts'
import { type PathRoot, sha256Code, sha256OfText, subjectOf } from '../../../model/blocks/denial.ts'
import { digestOf, type HashFunction, hashOf, hasLength } from '../../../model/blocks/hashes.ts'
import { RuleTable } from './rule-table.ts'

/** The longest hash that is decoded, in characters. Base58 takes quadratic time. */
const maxHashLength = 200

/** Returns the root of a path that begins with `/ipns/NAME`. */
export function ipnsRootOf (name: string): PathRoot {
  const key = canonicalKey(name)
  return key === undefined ? name.toLowerCase() : plainCid(key)
}

/** A rule for a prefix ends with a character that no path has. */
const prefixDigest = (subject: string, prefix: string): Uint8Array => sha256OfText(`${subject}/${prefix}\0`)

const legacyDigest = (root: PathRoot, path: string): Uint8Array =>
  sha256OfText(`${typeof root === 'string' ? root : CID.createV1(root.code, root.multihash).toString()}/${path}`)

export class Denylist {
  /** The value of a rule is twice its position, plus 1 if it allows. The last rule that matches decides. */
  readonly #table = new RuleTable()
  readonly #prefixLengths = new Set<number>()
  /** The hash functions of the rules other than SHA-256, each with a length. */
  readonly #hashes = new Map<string, readonly [HashFunction, number]>()
  #hasModern = false
  #hasLegacy = false
  #size = 0

  /** The number of rules. */
  get size (): number {
    return this.#size
  }

  /** Adds the rule of a line, and ignores its hints. Throws if the line is no rule, comment or empty line. */
  add (line: string): void {
    const [, sign, rule = ''] = /^\s*(!?)(\S*)/.exec(line) ?? []
    if (sign === '' && (rule === '' || rule.startsWith('#'))) return
    const digest = rule.startsWith('//') ? this.#hashedRule(rule.slice(2)) : this.#pathRule(rule)
    this.#table.set(digest, 2 * ++this.#size + Number(sign === '!'))
  }

  /** Returns true if the list denies a path, false if it allows it, and undefined if no rule matches. */
  async verdictOf (root: PathRoot, path: string): Promise<boolean | undefined> {
    const digests = this.#hasLegacy ? [legacyDigest(root, path)] : []
    if (this.#hasModern) digests.push(sha256OfText(subjectOf(root, path)))
    for (const length of this.#prefixLengths) {
      if (length <= path.length) digests.push(prefixDigest(subjectOf(root), path.slice(0, length)))
    }
    for (const [hash, length] of this.#hashes.values()) {
      const digest = await digestOf(hash, new TextEncoder().encode(subjectOf(root, path)), length)
      if (digest !== undefined) digests.push(digest)
    }
    const last = digests.reduce((highest, digest) => Math.max(highest, this.#table.get(digest)), 0)
    return last === 0 ? undefined : last % 2 === 0
  }

  #hashedRule (text: string): Uint8Array {
    // No supported multihash has 64 hexadecimal digits in base58.
    if (/^[\da-f]{64}$/i.test(text)) {
      this.#hasLegacy = true
      return hexToBytes(text)
    }
    if (text.length > maxHashLength) throw new DecodeError('the hash is too long')
    const { code, digest, size } = Digest.decode(base58btc.baseDecode(text))
    const hash = hashOf(code)
    if (hash === undefined || !hasLength(hash, size)) throw new DecodeError('the hash function is not supported')
    // The table compares only the start of a digest, so a truncated SHA-256 matches too.
    if (code === sha256Code) this.#hasModern = true
    else this.#hashes.set(`${code} ${size}`, [hash, size])
    return digest
  }

  #pathRule (rule: string): Uint8Array {
    const [, namespace, name = '', encoded = '', star] = /^\/(ip[fn]s)\/([^/*]{1,255})(\/.*?)?(\*?)$/.exec(rule) ?? []
    const path = segmentsOf(encoded)?.join('/')
    if (namespace === undefined) throw new DecodeError('a rule must begin with /ipfs/, /ipns/ or //')
    if (path === undefined) throw new DecodeError('the path has an invalid percent escape')
    const root = namespace === 'ipfs' ? plainCid(name) : ipnsRootOf(name)
    if (star === '') {
      this.#hasModern = true
      return sha256OfText(subjectOf(root, path))
    }
    this.#prefixLengths.add(path.length)
    return prefixDigest(subjectOf(root), path)
  }
}
