/** Records the pins whose content no machine had when a backup ran, and whether the user has accepted that. */
import { join } from 'node:path'
import { readIfExists, writeAtomic } from '../../system/files.ts'

/** The state of each such pin, by its CID. */
export type AbsentRecord = Map<string, 'found' | 'accepted'>

const pathOf = (folder: string): string => join(folder, 'absent-pins')

/** A line that cannot be read accepts nothing. */
export const decodeAbsent = (text: string): AbsentRecord =>
  new Map(
    Array.from(
      text.matchAll(/^(\w{1,2000}) (found|accepted)$/gm),
      ([, cid = '', state]) => [cid, state === 'accepted' ? state : 'found']
    )
  )

export const encodeAbsent = (record: AbsentRecord): string =>
  Array.from(record, ([cid, state]) => `${cid} ${state}\n`).sort().join('')

const textIn = async (folder: string): Promise<string> => await readIfExists(pathOf(folder)).catch(() => '') ?? ''

export const readAbsent = async (folder: string): Promise<AbsentRecord> => decodeAbsent(await textIn(folder))

/** Replaces the record if it has changed. The caller must hold the backup's lock. */
export async function saveAbsent (folder: string, record: AbsentRecord): Promise<void> {
  const text = encodeAbsent(record)
  if (text !== await textIn(folder)) await writeAtomic(pathOf(folder), text, 0o600)
}
