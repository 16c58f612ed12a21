/** Whether something was built since its sources changed last. */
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
/** What the build of the package writes last. */
export const lastBuilt = join(root, 'dist/LICENSES.txt')

/** Whether dist/ is what the sources say. */
export const isPackageCurrent = async (): Promise<boolean> => await isCurrent(lastBuilt, packageSources)

/** `sources` are files and folders. */
export async function isCurrent (built: string, sources: readonly string[]): Promise<boolean> {
  return await changedAt(built) > Math.max(...await Promise.all(sources.map(newestBelow)))
}
