/** Errors of the IPFS connectors. Their messages are reported with the `pin_error` status. */
import type { CID } from 'multiformats/cid'
import { errorText } from '../../base/component.ts'
import type { ErrorCode } from '../../base/error-codes.ts'
import { unsupportedCodecName } from './codec-names.ts'

/**
 * No new block arrived within `pin_timeout`. The error message begins with the same words as in the Go implementation.
 */
export class PinTimeoutError extends Error {
  override name = 'PinTimeoutError'
  readonly errorCode?: ErrorCode = 'content_unavailable'
  /** @param timeout in milliseconds */
  constructor (cid: CID, timeout: number, options?: ErrorOptions) {
    super(`context canceled: pinning ${cid} made no progress for ${timeout / 1000} s`, options)
  }
}

/** The block was found neither locally nor on any queried peer. */
export class BlockNotFoundError extends Error {
  override name = 'BlockNotFoundError'
  readonly errorCode?: ErrorCode = 'content_unavailable'
  constructor (cid: CID, options?: ErrorOptions) {
    super(`block ${cid} was not found`, options)
  }
}

/** The links of a block cannot be followed, so its DAG cannot be pinned recursively. */
export class UnsupportedCodecError extends Error {
  override name = 'UnsupportedCodecError'
  constructor (cid: CID) {
    super(
      `block ${cid} uses the unsupported codec ${unsupportedCodecName(cid.code)}, so its links cannot be followed; `
        + 'remove the file, and pin its blocks in direct mode'
    )
  }
}

/** Garbage collection cannot determine which blocks belong to a pin. */
export class UnreadablePinError extends Error {
  override name = 'UnreadablePinError'
  readonly errorCode?: ErrorCode = 'gc_refused'
  constructor (
    pin: CID,
    cause: unknown,
    remedy = 'add its content again, start a machine that has it, or remove the file'
  ) {
    super(`garbage collection deleted nothing because the file ${pin} is unreadable: ${errorText(cause)}; ${remedy}`, {
      cause
    })
  }
}

/** Thrown if a write would make the embedded store exceed its storage limit. */
export class StorageFullError extends Error {
  override name = 'StorageFullError'
  readonly errorCode?: ErrorCode = 'out_of_space'
  /** `used` and `storageMax` are in bytes. */
  constructor (used: bigint, storageMax: bigint) {
    super(`the IPFS store is full: ${used} of ${storageMax} bytes used`)
  }
}

/** Checks for a StorageFullError by name, because an application may bundle its own copy of the class. */
export const isStorageFull = (error: unknown): boolean => error instanceof Error && error.name === 'StorageFullError'

/** Unpinning was rejected because `unpin_disable` is set. */
export class UnpinDisabledError extends Error {
  override name = 'UnpinDisabledError'
  readonly errorCode?: ErrorCode = 'unpin_disabled'
  constructor () {
    super('ipfs unpinning is disallowed by configuration on this peer')
  }
}

/** A block's bytes do not hash to its CID. */
export class BlockMismatchError extends Error {
  override name = 'BlockMismatchError'
  constructor (cid: CID) {
    super(`block data does not match CID ${cid}`)
  }
}
