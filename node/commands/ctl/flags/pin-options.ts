/** Flags shared by all commands that create pins. */
import { parseDuration } from '../../../../src/base/encoding/go/duration.ts'
import type { PinRequest } from '../../../../src/model/pin/pin.ts'
import { StepError } from '../../cli/flags.ts'
import { copiesFlag } from '../../copies.ts'
import type { Values } from '../command.ts'
import { integer, repeated, text } from '../command.ts'
import { parsePeers } from '../ids.ts'

export const pinFlags = {
  copies: copiesFlag('copies to keep'),
  replicationMin: integer('minimum number of copies; -1 means all machines, 0 means the cluster default', 'rmin'),
  replicationMax: integer('maximum number of copies; -1 means all machines, 0 means the cluster default', 'rmax'),
  allocations: text('peers', 'comma-separated IDs of the preferred machines for the file', 'allocs'),
  name: text('name', 'name of the file', 'n'),
  expireIn: text('duration', 'unpin after this duration, such as 90m or 24h'),
  metadata: repeated('key=value', 'metadata to store with the file; can be repeated')
} as const

/** Parses `key=value` pairs. Throws UsageError if one is malformed. */
export function metadataOf (pairs: readonly string[]): Readonly<Record<string, string>> {
  return Object.fromEntries(pairs.map((pair) => {
    const at = pair.indexOf('=')
    if (at <= 0) throw new StepError('parsing metadata', 'metadata were not in the format key=value')
    return [pair.slice(0, at), pair.slice(at + 1)] as const
  }))
}

function expiryOf (duration: string, now: number): number | undefined {
  if (duration === '') return undefined
  try {
    return now + parseDuration(duration)
  } catch (cause) {
    throw new StepError('parsing expire-in', cause)
  }
}

/** Returns both replication factors from `--replication`, or an empty object if the flag is not set. */
export const factorsOf = (replication: number): PinRequest =>
  replication === 0 ? {} : { replicationFactorMin: replication, replicationFactorMax: replication }

/** Builds a pin request from the flags. `now` is in Unix ms. */
export function pinRequest (
  flags: Pick<Values<typeof pinFlags>, 'name' | 'expireIn'> & Partial<Values<typeof pinFlags>>,
  now: number
): PinRequest {
  return {
    name: flags.name,
    replicationFactorMin: flags.replicationMin ?? 0,
    replicationFactorMax: flags.replicationMax ?? 0,
    userAllocations: parsePeers(flags.allocations ?? ''),
    metadata: metadataOf(flags.metadata ?? []),
    expireAt: expiryOf(flags.expireIn, now)
  }
}
