/** Errors shared by all transports. The names match those in libp2p. */
import type { ErrorCode } from '../../base/error-codes.ts'

/** No connection to the peer could be made. */
export class DialError extends Error {
  override name = 'DialError'
  readonly errorCode?: ErrorCode = 'peer_unreachable'
}

/** The remote peer does not serve the protocol. */
export class UnsupportedProtocolError extends Error {
  override name = 'UnsupportedProtocolError'
}

/** Thrown when a handler is registered for a protocol that already has one. */
export class DuplicateProtocolHandlerError extends Error {
  override name = 'DuplicateProtocolHandlerError'
  constructor (protocol: string) {
    super(`Handler already registered for protocol ${protocol}`)
  }
}

/** The stream was ended prematurely by the remote peer or by a lost connection. */
export class StreamResetError extends Error {
  override name = 'StreamResetError'
  constructor (message = 'stream reset', options?: ErrorOptions) {
    super(message, options)
  }
}

/** A write was attempted after the stream was closed for writing locally. */
export class StreamStateError extends Error {
  override name = 'StreamStateError'
}

/** The transport is not running. */
export class NotStartedError extends Error {
  override name = 'NotStartedError'
  constructor () {
    super('transport is not started')
  }
}

/**
 * The remote peer uses a different cluster secret, or none. This is detected when its data does not decrypt to valid
 * libp2p messages.
 */
export class DifferentSecretError extends Error {
  override name = 'DifferentSecretError'
  constructor (options?: ErrorOptions) {
    super('the remote peer uses a different cluster secret, or none', options)
  }
}

/**
 * The remote peer failed to prove that it has the cluster secret. This proof is required on transports that bypass the
 * connection protector, such as WebRTC.
 */
export class MemberProofError extends Error {
  override name = 'MemberProofError'
}

/**
 * Thrown to abort libp2p's upgrade of a connection that used an invitation key instead of the cluster secret, so that
 * the peer's main libp2p node never receives that connection.
 */
export class InvitedConnectionError extends Error {
  override name = 'InvitedConnectionError'
}
