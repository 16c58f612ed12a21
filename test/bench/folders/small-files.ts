/** Creates the folders of the benchmarks for `publish` and `sync`. */
import { randomBytes } from 'node:crypto'
import { mkdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'

const filesPerFolder = 100

/** Writes random files of 0.5 to 4 kB, each to `FOLDER/NUMBER`. */
export async function writeSmallFiles (root: string, count: number): Promise<void> {
  for (let at = 0; at < count; at++) {
    const parent = join(root, `${Math.floor(at / filesPerFolder)}`)
    if (at % filesPerFolder === 0) await mkdir(parent, { recursive: true })
    await writeFile(join(parent, `${at}`), randomBytes(500 + at * 977 % 3500))
  }
}
