/** Content that must not be served to outsiders, named as in the compact denylist format (IPIP-383). */
import { sha256 } from '@noble/hashes/sha2.js'
import { base58btc } from 'multiformats/bases/base58'
import type { CID } from 'multiformats/cid'
import * as Digest from 'multiformats/hashes/digest'
import { CodedError } from '../../base/error-codes.ts'

/** A CID, the key of an IPNS name as a CID, or the domain of a DNSLink. */
export type PathRoot = CID | string

/** One state of the rules. It is replaced when they change. */
export interface Denied {
  /** Returns true if a path is denied. Without a path, the answer applies to the block itself. */
  readonly has: (root: PathRoot, path?: string) => Promise<boolean>
}

/** Returns the current rules, or undefined if there are none. Rejects if they are unknown. */
export type Denials = () => Promise<Denied | undefined>

export const sha256Code = 0x12

/** Returns the text that the hashed rule for a path is computed from. It has no codec. */
export const subjectOf = (root: PathRoot, path = ''): string =>
  (typeof root === 'string' ? `/ipns/${root}` : base58btc.baseEncode(root.multihash.bytes)) + (path && `/${path}`)

export const sha256OfText = (text: string): Uint8Array => sha256(new TextEncoder().encode(text))

/** Returns the hash that denies a block. With `//` before it, it is a line of a denylist. */
export const denialHashOf = (cid: CID): string =>
  base58btc.baseEncode(Digest.create(sha256Code, sha256OfText(subjectOf(cid))).bytes)

/** An upload or a pin was refused, because the cluster has denied some of its content. */
export class DeniedError extends CodedError {
  override name = 'DeniedError'
  readonly #cid: CID
  readonly #reason: string
  readonly #path: string

  constructor (cid: CID, reason: string, path = '') {
    const subject = path === '' ? cid.toString() : JSON.stringify(path.toWellFormed())
    super(
      `the operator has denied ${subject}${reason && ` (${reason})`}, so it cannot be stored${
        path && '. Leave it out'
      }`,
      {
        errorCode: 'content_denied'
      }
    )
    this.#cid = cid
    this.#reason = reason
    this.#path = path
  }

  /** Throws an error again. A denial that has no path yet gets this one. */
  static rethrowAt (path: string, error: unknown): never {
    throw error instanceof DeniedError && error.#path === '' ? new DeniedError(error.#cid, error.#reason, path) : error
  }
}
