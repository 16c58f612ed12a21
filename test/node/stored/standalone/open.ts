/** Opens the archives of `make.ts` with the current code. */
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { temporaryFolder } from '../../temporary-folder.ts'
import { unpack } from '../archives.ts'
import type { Manifest } from './manifest.ts'

/** The releases that have an archive. */
export const versions = ['0.5.0', '0.6.0']

export interface Archive extends Manifest {
  /** Returns the path of an entry of the extracted archive. */
  readonly at: (...path: string[]) => string
}

export async function openArchive (version: string): Promise<Archive> {
  const folder = await unpack(`standalone-${version}`, await temporaryFolder())
  const manifest = JSON.parse(await readFile(join(folder, 'manifest.json'), 'utf8')) as Manifest
  return { ...manifest, at: (...path) => join(folder, ...path) }
}
