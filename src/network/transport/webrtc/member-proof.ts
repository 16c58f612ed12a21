/**
 * Lets two peers prove to each other that they have the cluster secret. This is needed on WebRTC connections, which
 * bypass the connection protector. The exchange completes before libp2p gets the connection.
 *
 * - Each proof is bound to fresh nonces, both peer IDs and both ends of the encrypted channel.
 * - The dialer repeats its nonce until it gets a response. No other frame is repeated.
 * - The dialer sends its proof before the listener does, so that an outsider cannot obtain a proof by dialing.
 * - Nothing is sent after the last proof.
 *
 * See docs/contributors/protocol.md for the frames and docs/security.md for the threats.
 */
import type { PeerId } from '@libp2p/interface'
import { hmac } from '@noble/hashes/hmac.js'
import { sha256 } from '@noble/hashes/sha2.js'
import { DifferentSecretError, MemberProofError } from '../errors.ts'

export type ProofFrame = { readonly kind: 'nonce' | 'proof', readonly body: Uint8Array } | { readonly kind: 'refusal' }
export type ProofRole = 'dialler' | 'listener'

const bodyLength = 32
const kinds = { nonce: 1, proof: 2, refusal: 3 } as const
const context = 'pinswarm-member-proof/1'
/** Maximum number of frames in one exchange, including repetitions. */
const maxFrames = 256

export function encodeProofFrame (frame: ProofFrame): Uint8Array<ArrayBuffer> {
  if (frame.kind === 'refusal') return Uint8Array.of(kinds.refusal)
  const bytes = new Uint8Array(1 + bodyLength)
  bytes[0] = kinds[frame.kind]
  bytes.set(frame.body, 1)
  return bytes
}

/** Decodes a frame. Throws MemberProofError if it is malformed. */
export function decodeProofFrame (bytes: Uint8Array): ProofFrame {
  const [first] = bytes
  if (first === kinds.refusal && bytes.length === 1) return { kind: 'refusal' }
  if (bytes.length === 1 + bodyLength && (first === kinds.nonce || first === kinds.proof)) {
    return { kind: first === kinds.nonce ? 'nonce' : 'proof', body: bytes.slice(1) }
  }
  throw new MemberProofError('the remote peer sent an invalid membership proof frame')
}

export interface ProofComponents {
  /** The 32-byte cluster secret. */
  readonly secret: Uint8Array
  /** Additional secrets accepted from a dialer. The listener responds with the secret that matched. @default [] */
  readonly others?: readonly Uint8Array[] | undefined
  readonly role: ProofRole
  readonly self: PeerId
  /** The remote peer ID, as authenticated by the connection's handshake. */
  readonly remote: PeerId
  /** 32 random bytes, unique to each connection. */
  readonly nonce: Uint8Array
  /** Identifiers of both ends of the encrypted channel. A man in the middle cannot reproduce them. */
  readonly channel: { readonly dialler: string, readonly listener: string }
}

/** State machine for one side of the exchange. It consumes and returns frames, and performs no I/O. */
export class MemberProof {
  readonly #components: ProofComponents
  #remoteNonce: Uint8Array | undefined
  #matched: Uint8Array | undefined
  #frames = 0

  constructor (components: ProofComponents) {
    this.#components = components
  }

  /**
   * True once the remote peer's proof has been verified and this peer's proof has been handed to the caller to send.
   */
  get done (): boolean {
    return this.#matched !== undefined
  }

  /** The secret that the remote peer has proved to have. Undefined until the exchange is done. */
  get matched (): Uint8Array | undefined {
    return this.#matched
  }

  /** The first frame of the exchange, which the dialer sends. */
  get opening (): ProofFrame {
    return { kind: 'nonce', body: this.#components.nonce }
  }
  get hasRemoteNonce (): boolean {
    return this.#remoteNonce !== undefined
  }

  /**
   * Processes a frame and returns the frames to send in response. Throws DifferentSecretError if the remote peer uses a
   * different secret, and MemberProofError on a protocol violation.
   */
  receive (frame: ProofFrame): readonly ProofFrame[] {
    const { role, nonce } = this.#components
    if (++this.#frames > maxFrames) throw new MemberProofError('the remote peer sent too many membership proof frames')
    if (frame.kind === 'refusal') throw new DifferentSecretError()
    const { kind, body } = frame
    if (kind === 'nonce') {
      if (this.#remoteNonce !== undefined && !equal(body, this.#remoteNonce)) {
        throw new MemberProofError('the remote peer changed its nonce during the membership proof')
      }
      if (equal(body, nonce)) {
        throw new MemberProofError("membership proof failed: the remote peer sent this peer's nonce instead of its own")
      }
      const isRepeated = this.#remoteNonce !== undefined
      this.#remoteNonce = body
      if (role === 'listener') return [this.opening]
      return isRepeated ? [] : [this.#proof('dialler', body)]
    }
    if (this.#remoteNonce === undefined || this.done) {
      throw new MemberProofError('the remote peer sent a membership proof out of order')
    }
    const secret = this.#secretOf(body, this.#remoteNonce)
    if (secret === undefined) throw new DifferentSecretError()
    this.#matched = secret
    return role === 'listener' ? [this.#proof('listener', this.#remoteNonce, secret)] : []
  }

  /** Returns the secret that matches the remote proof. Always tries every secret. */
  #secretOf (proof: Uint8Array, remoteNonce: Uint8Array): Uint8Array | undefined {
    const { secret, others = [], role } = this.#components
    return [secret, ...others].filter((each) =>
      equal(proof, this.#proof(role === 'dialler' ? 'listener' : 'dialler', remoteNonce, each).body)
    )[0]
  }

  #proof (
    by: ProofRole,
    remoteNonce: Uint8Array,
    secret = this.#components.secret
  ): { readonly kind: 'proof', readonly body: Uint8Array } {
    const { role, self, remote, nonce, channel } = this.#components
    const [dialler, listener] = role === 'dialler' ? [self, remote] : [remote, self]
    const [first, second] = role === 'dialler' ? [nonce, remoteNonce] : [remoteNonce, nonce]
    const mac = hmac.create(sha256, secret)
    for (const part of [
      text(context),
      text(by),
      first,
      second,
      text(dialler.toString()),
      text(listener.toString()),
      text(channel.dialler),
      text(channel.listener)
    ]) {
      mac.update(Uint8Array.of(part.length >> 8, part.length & 0xff)).update(part)
    }
    return { kind: 'proof', body: mac.digest() }
  }
}

const text = (value: string): Uint8Array => new TextEncoder().encode(value)

/** Compares two byte arrays in constant time. */
function equal (one: Uint8Array, other: Uint8Array): boolean {
  let difference = one.length ^ other.length
  for (let index = 0; index < one.length; index++) difference |= (one[index] ?? 0) ^ (other[index] ?? 0)
  return difference === 0
}
