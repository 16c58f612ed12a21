/**
 * Records which files of a list have never been copied completely. Without a record, all of them count as copied, so
 * that the loss of the record cannot hide the loss of content.
 */
import { readdir } from 'node:fs/promises'
import { join } from 'node:path'
import { readIfExists, writeAtomic } from '../system/files.ts'

interface List {
  readonly path: string
}

/** Stands for all files, until a run over the list has ended. */
const all = 'all'

const pathOf = ({ path }: List): string => path.replace(/\.jsonl$/, '.uncopied')

const write = async (list: List, lines: readonly string[]): Promise<void> =>
  await writeAtomic(pathOf(list), lines.map((line) => `${line}\n`).join(''), 0o600)

/** Returns a test for the CIDs of the files that were never copied. */
export async function readUncopied (list: List): Promise<(cid: string) => boolean> {
  const lines = new Set((await readIfExists(pathOf(list)))?.split('\n'))
  return (cid) => lines.has(all) || lines.has(cid)
}

/** Call it before a new list gets its name. */
export const recordNewList = async (list: List): Promise<void> => await write(list, [all])

/** Call it once the blocks of a run are durable. A file that an earlier run has copied still counts as copied. */
export async function recordFailures (list: List, cids: readonly string[]): Promise<void> {
  await write(list, cids.filter(await readUncopied(list)))
}

/** Returns the records whose lists are missing. A crash can leave the record of a list that never got its name. */
export async function recordsWithoutList (folder: string): Promise<readonly string[]> {
  const names = new Set(await readdir(folder))
  const found: string[] = []
  for (const name of names) {
    const isAlone = name.endsWith('.uncopied') && !names.has(name.replace(/uncopied$/, 'jsonl'))
    if (isAlone && await readIfExists(join(folder, name)) !== `${all}\n`) found.push(join(folder, name))
  }
  return found
}
