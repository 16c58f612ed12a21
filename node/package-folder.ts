import { existsSync } from 'node:fs'
import { dirname, join } from 'node:path'

/** Returns the root folder of this package, in a clone and in an installation. */
export function packageFolder (from = import.meta.dirname): string {
  let folder = from
  while (!existsSync(join(folder, 'package.json')) && dirname(folder) !== folder) folder = dirname(folder)
  return folder
}
