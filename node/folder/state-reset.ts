/**
 * The file `state-reset` records when `state cleanup` or `state import` last ran. It is outside the store, so that it
 * outlasts the state. Without it, other peers would send the old state back (see
 * src/pinset/crdt-map/relay/head-relay.ts).
 */
import { readIfExists, writeAtomic } from '../system/files.ts'
import type { Folder } from './folder.ts'

const name = 'state-reset'

export async function recordStateReset (folder: Folder): Promise<void> {
  await writeAtomic(folder.at(name), `${new Date().toISOString()}\n`, 0o644)
}

/** Returns the time of the last reset as Unix time in ms, or undefined if there was none. */
export async function readStateReset (folder: Folder): Promise<number | undefined> {
  const text = await readIfExists(folder.at(name))
  if (text === undefined) return undefined
  const time = Date.parse(text.trim())
  if (!Number.isNaN(time)) return time
  throw new Error(
    `${
      folder.at(name)
    } must contain the time of the last \`state cleanup\` or \`state import\`, such as 2027-01-31T12:00:00Z. Correct or delete the file`
  )
}
