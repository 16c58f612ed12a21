/** Installs the package for another operating system or processor. */
import { basename, dirname, join } from 'node:path'
import { install } from '../packed.ts'

/**
 * Installs the tarball into a new project at `path`, and returns the folder of the installed package. `platform` has the
 * npm options that select the addons of another system.
 */
export async function installPackage (
  tarball: string,
  path: string,
  platform: readonly string[] = []
): Promise<string> {
  const flags = ['--ignore-scripts', '--prefer-offline', ...platform]
  return join(await install(dirname(path), tarball, { name: basename(path), flags }), 'node_modules/pinswarm')
}
