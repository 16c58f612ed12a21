/** What a follower of ours asks of a leader of ours: many changes at once, or the position for a confirmed read. */
import { bytes, list, mapped, optional, type Schema, struct, uint } from '../../../encoding/msgpack/msgpack.ts'
import type { Position } from '../core/messages.ts'
import { type Command, readCommand, remember } from './commands.ts'

export const forwardProtocol = '/pinswarm/raft/1.0.0'
export const maxForwarded = 256

export interface Change {
  readonly command: Command
  /** Nothing is done unless the pin still has this value. */
  readonly ifStill: Uint8Array | undefined
}

const command: Schema<Command> = mapped(
  { read: bytes.read, write: bytes.write, isZero: bytes.isZero },
  (data) => remember(readCommand(data)),
  ({ data }) => data
)

/** An empty list asks for a read. */
export const changesSchema: Schema<readonly Change[]> = list(
  struct<Change>('Change', { command: ['c', command], ifStill: ['s', optional(bytes)] }),
  maxForwarded
)

/** A committed position that includes what was asked for. Nil: this member does not lead, and has done nothing. */
export const outcomeSchema: Schema<Position | undefined> = optional(
  struct<Position>('Position', { index: ['i', uint], term: ['t', uint] })
)
