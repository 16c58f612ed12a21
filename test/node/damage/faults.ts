/** Applies the faults to the files of a part. Paths are glob patterns, relative to the folder of the server. */
import { spawnSync } from 'node:child_process'
import { cp, glob, readFile, rm, stat, utimes, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { collect } from '../../contract/values.ts'
import { seededRandom } from '../../doubles/random.ts'

export const faults = ['missing', 'older', 'flipped', 'unwritable'] as const
export type Fault = typeof faults[number]

/** Where a flipped bit matters. */
export interface Place {
  /** @default the paths of the part */
  readonly in?: string
  /** A match of the pattern still matches afterwards, so that no check of the syntax notices. */
  readonly at: RegExp | Buffer
}

export const pathsIn = async (folder: string, patterns: readonly string[]): Promise<readonly string[]> =>
  (await collect(glob([...patterns], { cwd: folder }))).sort()

async function existingPathsIn (folder: string, patterns: readonly string[]): Promise<readonly string[]> {
  const paths = await pathsIn(folder, patterns)
  if (paths.length === 0) throw new Error(`${folder} has no ${patterns.join(' or ')}`)
  return paths.map((path) => join(folder, path))
}

export async function remove (folder: string, patterns: readonly string[]): Promise<void> {
  for (const path of await existingPathsIn(folder, patterns)) await rm(path, { recursive: true })
}

/** Replaces the part with the one in the folder `from`. */
export async function replace (folder: string, patterns: readonly string[], from: string): Promise<void> {
  for (const path of await pathsIn(folder, patterns)) await rm(join(folder, path), { recursive: true })
  for (const path of await pathsIn(from, patterns)) await cp(join(from, path), join(folder, path), { recursive: true })
}

/** Returns the range of the place in a file, or undefined if the file lacks it. */
function rangeOf (bytes: Buffer, at: Place['at']): readonly [start: number, length: number] | undefined {
  const match = at instanceof RegExp ? at.exec(bytes.toString('latin1')) : undefined
  if (at instanceof RegExp) return match == null ? undefined : [match.index, match[0].length]
  return bytes.includes(at) ? [bytes.lastIndexOf(at), at.length] : undefined
}

/** Flips one bit in the last file that has the place. */
export async function flip (folder: string, patterns: readonly string[], place: Place, seed: number): Promise<void> {
  const random = seededRandom(seed)
  for (const path of (await existingPathsIn(folder, place.in === undefined ? patterns : [place.in])).toReversed()) {
    const original = (await stat(path)).isFile() ? await readFile(path) : Buffer.of()
    const range = rangeOf(original, place.at)
    if (range === undefined) continue
    for (let attempt = 0; attempt < 1000; attempt++) {
      const [bytes, offset] = [Buffer.from(original), range[0] + Math.floor(random() * range[1])]
      bytes.writeUInt8(bytes.readUInt8(offset) ^ (1 << Math.floor(random() * 8)), offset)
      if (place.at instanceof RegExp && String(rangeOf(bytes, place.at)) !== String(range)) continue
      return await writeFile(path, bytes)
    }
  }
  throw new Error(`no file of ${patterns.join(' or ')} in ${folder} has the place for the flipped bit`)
}

/**
 * Makes the part immutable, which also stops root, and writes to files that are already open. Returns the function that
 * undoes this.
 */
export async function freeze (folder: string, patterns: readonly string[]): Promise<() => void> {
  const paths = await existingPathsIn(folder, patterns)
  // With -f, a temporary file that disappears meanwhile is skipped, but the exit code is still 1.
  const set = (flag: string): unknown => spawnSync('chattr', ['-Rf', flag, ...paths])
  set('+i')
  for (const path of paths) {
    if (await utimes(path, 0, 0).then(() => true, () => false)) throw new Error(`${path} is still writable`)
  }
  return () => void set('-i')
}
