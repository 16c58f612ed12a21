/**
 * The messages that a pinswarm follower forwards to a pinswarm leader. A request either submits a batch of changes, or
 * asks for the log position that a consistent read must wait for.
 */
import {
  bool,
  bytes,
  list,
  mapped,
  optional,
  type Schema,
  struct,
  uint
} from '../../../../base/encoding/msgpack/msgpack.ts'
import type { Position } from '../core/messages.ts'
import { type Command, readCommand, remember } from './commands.ts'

export const forwardProtocol = '/pinswarm/raft/1.0.0'
export const maxForwarded = 256

export interface Change {
  readonly command: Command
  /** If set, the change is skipped unless the pin still has this value. */
  readonly ifStill: Uint8Array | undefined
  /** If true, the change is skipped if the pin exists. A leader that runs pinswarm 0.2.0 ignores this. */
  readonly ifAbsent?: boolean | undefined
}

export const isConditional = ({ ifStill, ifAbsent }: Change): boolean => ifStill !== undefined || ifAbsent === true

const command: Schema<Command> = mapped(
  { read: bytes.read, write: bytes.write, isZero: bytes.isZero },
  (data) => remember(readCommand(data)),
  ({ data }) => data
)

/**
 * The changes that a follower forwards to the leader. An empty list asks only for the leader's committed log position.
 */
export const changesSchema: Schema<readonly Change[]> = list(
  struct<Change>('Change', {
    command: ['c', command],
    ifStill: ['s', optional(bytes)],
    ifAbsent: ['a', optional(bool)]
  }),
  maxForwarded
)

/**
 * The leader's response to forwarded changes: the log position up to which the follower must apply entries in order to
 * see them. Nil if the receiver is not the leader and therefore did nothing.
 */
export const outcomeSchema: Schema<Position | undefined> = optional(
  struct<Position>('Position', { index: ['i', uint], term: ['t', uint] })
)
