/** The folder in which this user keeps the records of folders, and the keys for hidden file names. */
import { mkdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import type { Environment } from '../../src/config/config.ts'

/** The file that identifies the state folder, and each `.pinswarm`, so that no walk stores them. */
export const basesMarker = {
  name: 'pinswarm-folders',
  text: 'pinswarm folders. These files tell your changes from those of other people. Do not delete them.\n'
} as const

/** Returns undefined if the user has no home folder. */
export function stateFolder (environment: Environment): string | undefined {
  const home = environment['HOME'] && join(environment['HOME'], '.local', 'state')
  const parent = environment['XDG_STATE_HOME'] || environment['LOCALAPPDATA'] || home
  return parent === undefined || parent === '' ? undefined : join(parent, 'pinswarm', 'folders')
}

export async function createStateFolder (folder: string): Promise<void> {
  await mkdir(folder, { recursive: true, mode: 0o700 })
  await writeFile(join(folder, basesMarker.name), basesMarker.text)
}
