/**
 * Validates LevelDB's manifest before LevelDB reads it. LevelDB treats a truncated manifest as complete, and deletes
 * the tables that were listed in the lost part. A manifest is considered truncated if the log file that it names as
 * current is missing, because LevelDB removes a log only after the manifest names a newer one.
 */
import { varint } from 'multiformats'
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { readIfExists } from '../system/files.ts'
import { recordsIn } from './level-log.ts'

/**
 * Maps each field tag of a LevelDB manifest record to the values that follow the tag: `n` is a number, and `s` is a
 * byte string.
 */
const fields: Readonly<Record<number, string>> = {
  1: 's',
  2: 'n',
  3: 'n',
  4: 'n',
  5: 'ns',
  6: 'nn',
  7: 'nnnss',
  9: 'n'
}
const logTag = 2
const removalTag = 6
const tableTag = 7

/** Summary of the edits in a manifest. */
export interface ManifestSummary {
  /** Number of the current log. */
  log: number
  /** Number of tables ever added. */
  tables: number
  /** The numbers of the tables that are in use. */
  readonly live: Set<number>
}

/** Adds one manifest edit to the summary. Throws RangeError if the edit is malformed. */
function addEdit (summary: ManifestSummary, edit: Uint8Array): void {
  let at = 0
  const number = (): number => {
    const [value, length] = varint.decode(edit, at)
    at += length
    return value
  }
  while (at < edit.length) {
    const tag = number()
    const shape = fields[tag]
    if (shape === undefined) throw new RangeError(`unknown manifest field ${tag}`)
    for (const [index, kind] of shape.split('').entries()) {
      const value = number()
      if (kind === 's') at += value
      else if (tag === logTag) summary.log = value
      else if (tag === removalTag && index === 1) summary.live.delete(value)
      else if (tag === tableTag && index === 1) summary.live.add(value)
    }
    if (tag === tableTag) summary.tables++
  }
}

/** Summarizes a manifest. Throws RangeError if the file is not a manifest. */
export function readManifest (file: Uint8Array): ManifestSummary {
  const summary: ManifestSummary = { log: 0, tables: 0, live: new Set() }
  for (const record of recordsIn(file)) addEdit(summary, record)
  return summary
}

/**
 * Summarizes the current manifest of a LevelDB folder whose files are `names`. Returns undefined if the manifest is
 * missing or cannot be parsed.
 */
export async function currentManifest (
  folder: string,
  names: readonly string[]
): Promise<ManifestSummary & { readonly current: string } | undefined> {
  const current = (await readIfExists(join(folder, 'CURRENT')))?.trim() ?? ''
  if (!names.includes(current)) return undefined
  try {
    return { ...readManifest(await readFile(join(folder, current))), current }
  } catch (error) {
    if (error instanceof RangeError) return undefined
    throw error
  }
}

/**
 * Describes the damage if the folder's manifest is truncated or its current log is missing, and returns undefined
 * otherwise. LevelDB itself detects all other damage.
 */
export async function manifestDamage (folder: string, names: readonly string[]): Promise<string | undefined> {
  const summary = await currentManifest(folder, names)
  if (summary === undefined) return undefined
  const { current } = summary
  // A manifest written by LevelDB's repair lists tables but no log.
  if (summary.log === 0) {
    return summary.tables === 0 && names.some((name) => /\.(ldb|sst)$/.test(name))
      ? `the file ${current} is truncated`
      : undefined
  }
  const numbers = names.filter((name) => name.endsWith('.log')).map((name) => Number.parseInt(name, 10))
  return numbers.includes(summary.log)
    ? undefined
    : `the file ${current} is truncated, or a LevelDB log file is missing`
}
