/** Computes the storage that the names of one customer use. Quotas, accounts and bills all use this figure. */
import type { AbortOptions } from '../../base/component.ts'
import { replaces } from '../../content/versions/history.ts'
import { minVersionBytes, type NameState, type NameVersion } from '../../content/versions/names.ts'
import { readNames } from '../../content/versions/reader.ts'
import type { PinsetReader } from '../../pinset/reader/pinset.ts'

export interface Usage {
  readonly names: number
  readonly versions: number
  /** The sum of `chargeOf` for all versions. */
  readonly bytes: number
}

export const noUsage: Usage = { names: 0, versions: 0, bytes: 0 }

type Sized = Pick<NameVersion, 'size' | 'added'>

const addedUpTo = ({ added, size }: Sized): number => added ?? size

/** Returns the bytes that a version counts as: its difference from the one `before` it, or else its size. */
export function chargeOf ({ size, added }: Sized, before?: Sized): number {
  const difference = added === undefined || before === undefined ? -1 : added - addedUpTo(before)
  // A repeated block is sent only once if it is restored, so the growth of the content is the lower limit.
  const bytes = difference < 0 ? size : Math.min(size, Math.max(difference, size - (before?.size ?? 0)))
  return Math.max(bytes, minVersionBytes)
}

/**
 * Returns the field `added` for a version of `size` bytes, of which the current version of `state` lacks `lacking`. The
 * result exceeds that of every other version, so that no removal can make the difference too small.
 */
export function addedAfter (state: NameState | undefined, size: number, lacking: number): number {
  const versions = state?.versions ?? []
  // A server up to 0.7.0 has not recorded how much its version differs from the earlier ones.
  const hasGap = versions.length > 1 && state?.current.added === undefined
  return Math.max(0, ...versions.map(addedUpTo)) + (hasGap ? size : Math.min(size, lacking))
}

/** Returns `usage` plus the usage of one more name. */
export function addUsage (usage: Usage, { versions, conflicts }: NameState): Usage {
  const before = (version: NameVersion, at: number): NameVersion | undefined =>
    conflicts.includes(version) ? undefined : versions.find((other, index) => index > at && replaces(version, other))
  return {
    names: usage.names + 1,
    versions: usage.versions + versions.length,
    bytes: versions.reduce((sum, version, at) => sum + chargeOf(version, before(version, at)), usage.bytes)
  }
}

/** Returns the usage of the names that start with `prefix`. Reads only their pins. */
export async function usageOf (
  pinset: Pick<PinsetReader, 'listed'>,
  prefix: string,
  { signal }: AbortOptions = {}
): Promise<Usage> {
  let usage = noUsage
  for await (const state of readNames(pinset, { prefix, signal })) usage = addUsage(usage, state)
  return usage
}
