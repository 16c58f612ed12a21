/**
 * Builds the dashboard into dist/webui if it is missing or out of date. Runs before `npm start` in a clone, and for
 * tests.
 */
import { join } from 'node:path'
import { build } from 'vite'
import { isCurrent } from './up-to-date.ts'

const root = join(import.meta.dirname, '../..')

/** Returns true if the dashboard was rebuilt. */
export async function buildWebui (): Promise<boolean> {
  if (
    await isCurrent(
      join(root, 'dist/webui/index.html'),
      ['web', 'src', 'package-lock.json'].map((path) => join(root, path))
    )
  ) return false
  await build({ configFile: join(root, 'vite.config.ts'), logLevel: 'error' })
  return true
}

if (import.meta.main) {
  if (await buildWebui()) process.stderr.write('Built the dashboard.\n')
}
