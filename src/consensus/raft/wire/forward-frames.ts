/** Requests from a pinswarm follower to a pinswarm leader: a batch of changes, or the position for a confirmed read. */
import { bytes, list, mapped, optional, type Schema, struct, uint } from '../../../encoding/msgpack/msgpack.ts'
import type { Position } from '../core/messages.ts'
import { type Command, readCommand, remember } from './commands.ts'

export const forwardProtocol = '/pinswarm/raft/1.0.0'
export const maxForwarded = 256

export interface Change {
  readonly command: Command
  /** If set, the change is skipped unless the pin still has this value. */
  readonly ifStill: Uint8Array | undefined
}

const command: Schema<Command> = mapped(
  { read: bytes.read, write: bytes.write, isZero: bytes.isZero },
  (data) => remember(readCommand(data)),
  ({ data }) => data
)

/** A forwarded request. An empty list requests a read. */
export const changesSchema: Schema<readonly Change[]> = list(
  struct<Change>('Change', { command: ['c', command], ifStill: ['s', optional(bytes)] }),
  maxForwarded
)

/**
 * The response to a forwarded request: a committed log position at or after the request's changes. Nil if the member is
 * not the leader and did nothing.
 */
export const outcomeSchema: Schema<Position | undefined> = optional(
  struct<Position>('Position', { index: ['i', uint], term: ['t', uint] })
)
