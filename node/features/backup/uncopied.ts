/**
 * Tracks which files a backup has never copied completely. Each file list has a record (`*.uncopied`) that names them.
 * If the record is missing, all files count as copied, so that losing the record cannot hide lost content.
 */
import { readdir } from 'node:fs/promises'
import { join } from 'node:path'
import { readIfExists, writeAtomic } from '../../system/files.ts'

interface List {
  readonly path: string
}

/** The line that marks all files as not copied. A record contains it until the first backup run for that list ends. */
const all = 'all'

const pathOf = ({ path }: List): string => path.replace(/\.jsonl$/, '.uncopied')

const write = async (list: List, lines: readonly string[]): Promise<void> =>
  await writeAtomic(pathOf(list), lines.map((line) => `${line}\n`).join(''), 0o600)

/** Returns a function that checks whether the file with a given CID was never copied. */
export async function readUncopied (list: List): Promise<(cid: string) => boolean> {
  const lines = new Set((await readIfExists(pathOf(list)))?.split('\n'))
  return (cid) => lines.has(all) || lines.has(cid)
}

/** Marks all files of a new list as not copied. Call it before the list is renamed to its final path. */
export const recordNewList = async (list: List): Promise<void> => await write(list, [all])

/**
 * Records the files that a run failed to copy, except those that an earlier run has copied. Call it after the blocks of
 * the run have been flushed to disk.
 */
export async function recordFailures (list: List, cids: readonly string[]): Promise<void> {
  await write(list, cids.filter(await readUncopied(list)))
}

/**
 * Returns the paths of the records whose file lists are missing. A record that marks all files as not copied is
 * ignored, because a crash before the list was saved leaves such a record.
 */
export async function recordsWithoutList (folder: string): Promise<readonly string[]> {
  const names = new Set(await readdir(folder))
  const found: string[] = []
  for (const name of names) {
    const isAlone = name.endsWith('.uncopied') && !names.has(name.replace(/uncopied$/, 'jsonl'))
    if (isAlone && await readIfExists(join(folder, name)) !== `${all}\n`) found.push(join(folder, name))
  }
  return found
}
