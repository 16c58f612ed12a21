/** Opens the archives of `make.ts` with the current code. */
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { openLevelStore } from '../../../../node/store/level-store.ts'
import { MemoryStore } from '../../../../src/base/store/memory.ts'
import { collect } from '../../../contract/values.ts'
import { temporaryFolder } from '../../temporary-folder.ts'
import { unpack } from '../archives.ts'
import type { Manifest } from './manifest.ts'

/** The releases that have an archive. */
export const versions = ['0.6.0']

export interface Archive extends Manifest {
  /** Returns the path of an entry of the extracted archive. */
  readonly at: (...path: string[]) => string
  /** Copies a database of the archive into memory, for components that run on a simulated clock. */
  readonly load: (path: string) => Promise<MemoryStore>
}

export async function openArchive (version: string): Promise<Archive> {
  const folder = await unpack(`records-${version}`, await temporaryFolder())
  const manifest = JSON.parse(await readFile(join(folder, 'manifest.json'), 'utf8')) as Manifest
  return {
    ...manifest,
    at: (...path) => join(folder, ...path),
    load: async (path) => {
      const [stored, store] = [await openLevelStore(join(folder, path)), new MemoryStore()]
      const records = (await collect(stored.entries({}))).flat()
      await stored.close()
      await store.batch(records.map(([key, value]) => ({ type: 'put', key, value })))
      return store
    }
  }
}
