/** Tracks since when the runs of a job have left out each file. */
import type { LeftOutFile } from '../../../src/features/jobs/types.ts'
import { maxLeftOut, maxLeftOutPath } from './job.ts'

/** Returns the files after a successful run that has left out `paths`. Of too many files, it keeps the oldest. */
export function leftOutAfter (
  before: readonly LeftOutFile[] | undefined,
  paths: readonly string[] | undefined,
  now: number
): readonly LeftOutFile[] | undefined {
  const added = new Set(paths?.map((path) => path.slice(0, maxLeftOutPath).toWellFormed()))
  const kept = before?.filter(({ path }) => added.delete(path)) ?? []
  const files = [...kept, ...Array.from(added, (path) => ({ path, since: now, uptime: 0 }))]
  return files.length === 0 ? undefined : files.slice(0, maxLeftOut)
}

/** Adds `ms` to the running time of each file. */
export const aged = (files: readonly LeftOutFile[] | undefined, ms: number): readonly LeftOutFile[] | undefined =>
  files?.map((file) => ({ ...file, uptime: Math.round(file.uptime + ms) }))
