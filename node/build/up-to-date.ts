/** Checks whether a build output is newer than its sources. */
import { readdir, stat } from 'node:fs/promises'
import { join } from 'node:path'

const changedAt = async (path: string): Promise<number> => await stat(path).then(({ mtimeMs }) => mtimeMs, () => 0)

async function newestBelow (path: string): Promise<number> {
  const entries = await readdir(path, { recursive: true, withFileTypes: true }).catch(() => [])
  const files = entries.filter((entry) => entry.isFile()).map((entry) => join(entry.parentPath, entry.name))
  return Math.max(...await Promise.all([path, ...files].map(changedAt)))
}

const root = join(import.meta.dirname, '../..')
const packageSources = [
  'src',
  'node',
  'web',
  'package.json',
  'package-lock.json',
  'tsconfig.json',
  'tsconfig.build.json',
  'vite.config.ts'
].map((path) => join(root, path))
/** The last file that the package build writes. */
export const lastBuilt = join(root, 'dist/LICENSES.txt')

/** Returns true if dist/ is up to date. */
export const isPackageCurrent = async (): Promise<boolean> => await isCurrent(lastBuilt, packageSources)

/** Returns true if `built` is newer than all `sources`, which may be files or folders. */
export async function isCurrent (built: string, sources: readonly string[]): Promise<boolean> {
  return await changedAt(built) > Math.max(...await Promise.all(sources.map(newestBelow)))
}
