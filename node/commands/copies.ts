/** The `--copies` flag, which sets both replication factors. */
import type { Flag } from './cli/flags.ts'
import { UsageError } from './cli/flags.ts'

/** The minimum and maximum replication factors. `[-1, -1]` means a copy on every peer. */
export type Copies = readonly [min: number, max: number]

/** Parses `2`, `2-3` or `all`. */
export function parseCopies (text: string): Copies {
  if (text === 'all') return [-1, -1]
  const [, min, max = min] = /^(\d{1,9})(?:-(\d{1,9}))?$/.exec(text) ?? []
  if (min === undefined) throw new UsageError('copies must be a number, a range such as 2-3, or "all"')
  return [Number(min), Number(max)]
}

export const copiesText = ([min, max]: Copies): string => min < 0 ? 'all' : min === max ? String(min) : `${min}-${max}`

/** Defines `--copies`. It also sets `--replication-min` and `--replication-max`, if the command has them. */
export const copiesFlag = (help: string): Flag<Copies | undefined> => ({
  names: [],
  value: 'number',
  help: `${help}: a number, a range such as 2-3, or all`,
  initial: undefined,
  read: (text) => {
    const [min, max] = parseCopies(text)
    if (min === 0) throw new UsageError('--copies must be at least 1')
    if (min > max) throw new UsageError('a range of --copies must start with the smaller number, as in 2-3')
    return [min, max]
  },
  replaces: (copies) => ({ replicationMin: copies?.[0], replicationMax: copies?.[1], replication: undefined })
})
