/** The stored progress of the scrub. */
import { CID } from 'multiformats/cid'
import { DecodeError } from '../../../base/errors.ts'
import type { WalkStep } from '../../../content/ipfs/dag/dag-walk.ts'

const counters = [
  /** Time in ms since the pass began. */
  'elapsed',
  /** Unix time in ms at which `elapsed` was last updated. */
  'updatedAt',
  /** Number of pinset entries visited, including the pins of other peers. */
  'visited',
  'pins',
  'bytes',
  'damaged',
  /** Number of pins that could not be checked. */
  'skipped',
  /** Unix time in ms at which the last pass completed, or 0. */
  'completedAt',
  /** Number of bytes that the last completed pass read. */
  'lastBytes'
] as const

export type ScrubProgress = Record<typeof counters[number], number> & {
  /** A random number that identifies the pass. */
  id: number,
  /** The number of completed rounds over the pinset. */
  round: number,
  /** True from the end of a pass until the next one begins. */
  isComplete: boolean,
  /** The last pin that was visited. */
  pin: CID | undefined,
  /** True if damage was found in `pin`. */
  isPinDamaged: boolean,
  /** The blocks of `pin` from which the walk continues. Empty if the walk has ended. */
  stack: WalkStep[]
}

/** Returns the progress at the beginning of a pass. */
export const newPass = (now: number, last?: ScrubProgress): ScrubProgress => ({
  id: Math.floor(Math.random() * 2 ** 48),
  round: 0,
  elapsed: 0,
  updatedAt: now,
  visited: 0,
  pins: 0,
  bytes: 0,
  damaged: 0,
  skipped: 0,
  completedAt: last?.completedAt ?? 0,
  lastBytes: last?.bytes ?? 0,
  isComplete: false,
  pin: undefined,
  isPinDamaged: false,
  stack: []
})

/** Maximum number of stored steps. With more, a restart repeats the walk from the pin's root. */
const maxSteps = 100_000
const maxLength = 32 * 1024 * 1024

export function encodeScrubProgress ({ pin, stack, ...rest }: ScrubProgress): Uint8Array {
  const steps = stack.length > maxSteps && pin !== undefined ? [{ cid: pin, depth: 0 }] : stack
  return new TextEncoder().encode(
    JSON.stringify({ ...rest, pin: pin?.toString(), stack: steps.map(({ cid, depth }) => [cid.toString(), depth]) })
  )
}

function countOf (value: unknown): number {
  if (typeof value === 'number' && value >= 0 && value <= Number.MAX_SAFE_INTEGER) return value
  throw new TypeError('expected a non-negative number')
}

function cidOf (value: unknown): CID {
  if (typeof value === 'string' && value.length <= 4096) return CID.parse(value)
  throw new TypeError('expected a CID')
}

/** Throws DecodeError if the record is damaged. */
export function decodeScrubProgress (bytes: Uint8Array): ScrubProgress {
  try {
    if (bytes.length > maxLength) throw new RangeError('the record is too long')
    const json = JSON.parse(new TextDecoder().decode(bytes)) as Readonly<Record<string, unknown>>
    const { pin, stack, isComplete, isPinDamaged } = json
    if (!Array.isArray(stack) || stack.length > maxSteps) throw new TypeError('expected a list of blocks')
    const progress: ScrubProgress = {
      ...newPass(0),
      isComplete: isComplete === true,
      pin: pin === undefined ? undefined : cidOf(pin),
      isPinDamaged: isPinDamaged === true,
      stack: stack.map(([cid, depth]: readonly unknown[]) => ({ cid: cidOf(cid), depth: countOf(depth) }))
    }
    for (const name of counters) progress[name] = countOf(json[name])
    // A record from 0.4.0 or earlier lacks these two fields.
    for (const name of ['id', 'round'] as const) progress[name] = countOf(json[name] ?? progress[name])
    return progress
  } catch (cause) {
    throw new DecodeError('the stored scrub progress is damaged', { cause })
  }
}
