/** The paths of block files. */
import { sep } from 'node:path'

export const temporary = '.tmp'

export const isBlockName = (name: string): boolean => /^b[a-z2-7]{10,300}$/.test(name)

/** Returns the subfolder and the file of a block in the block folder `root`. */
export function blockFile (root: string, key: string): { readonly folder: string, readonly file: string } {
  const folder = `${root}${sep}${key.slice(-3, -1)}`
  return { folder, file: `${folder}${sep}${key}` }
}
