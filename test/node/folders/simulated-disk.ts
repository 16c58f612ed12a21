/** Replacements for two modules, which make a disk ignore case, or lose what was not flushed. */
import { existsSync, readdirSync, readFileSync, statSync, truncateSync } from 'node:fs'
import { join } from 'node:path'

/** The disk ignores case in each folder whose name starts like this. */
export const caseless = 'caseless'

function listedIn (folder: string, name: string): string {
  const names = existsSync(folder) && statSync(folder).isDirectory() ? readdirSync(folder) : []
  return join(folder, names.find((each) => each.toLowerCase() === name.toLowerCase()) ?? name)
}

/** Returns the path of the entry that the disk finds. */
export function resolveCase (path: string): string {
  const [, top, below = ''] = /^(.*?\/caseless[^/]*)\/(.+)$/s.exec(path) ?? []
  return top === undefined ? path : below.split('/').reduce(listedIn, top)
}

const flushed = new Set<string>()
/** Once `fuse` accesses have been made, `onBlown` is called, and the disk fails like that of a killed process. */
export const power = { isOff: false, fuse: Infinity, onBlown: (): void => {} }

/** Returns the path of the entry that the disk finds, and counts the access. */
export function access (path: string): string {
  if (power.fuse-- === 0) {
    power.isOff = true
    power.onBlown()
  }
  if (power.fuse < 0) throw new Error('the process was killed')
  return resolveCase(path)
}

function contentOf (path: string): string | undefined {
  const stats = statSync(path, { throwIfNoEntry: false })
  return stats?.isFile() === true ? `${stats.ino} ${stats.birthtimeMs} ${readFileSync(path, 'utf8')}` : undefined
}

export async function flushContents (paths: Iterable<string>): Promise<void> {
  if (power.isOff) throw new Error('the power is off')
  for (const path of paths) flushed.add(contentOf(resolveCase(path)) ?? '')
}

export const flushEntries = flushContents

/** Empties those of these files that were not flushed, as ext4 does with new files. */
export function cutPower (paths: readonly string[]): void {
  for (const path of paths) if (!flushed.has(contentOf(path) ?? '')) truncateSync(path)
}
