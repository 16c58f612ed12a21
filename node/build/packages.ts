/** Finds the npm packages that the input files of a bundle belong to. */
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'

/** Returns a path with `/` as its separator. On Windows, esbuild and Node.js report `\`, and Vite reports both. */
export const withSlashes = (path: string): string => path.replaceAll('\\', '/')

/** The location of a module in a package. Its paths are separated by `/` on every system. */
export interface PackageModule {
  readonly folder: string
  readonly name: string
  /** The path of the module, relative to `folder`. */
  readonly file: string
}

/** Splits a path at the innermost `node_modules`. Returns undefined if the module is not in a package. */
export function locateModule (path: string): PackageModule | undefined {
  const [, folder, name, file] = /^((?:.*\/)?node_modules\/((?:@[^/]+\/)?[^/]+))\/(.+)$/.exec(withSlashes(path)) ?? []
  return folder === undefined || name === undefined || file === undefined ? undefined : { folder, name, file }
}

/** An installed package: its folder, and fields of its package.json. */
export interface Package {
  readonly folder: string
  readonly name: string
  readonly version: string
  readonly description?: string
  readonly license?: string
  readonly dependencies?: Readonly<Record<string, string>>
  readonly devDependencies?: Readonly<Record<string, string>>
}

export const readPackage = async (folder: string): Promise<Package> => ({
  ...JSON.parse(await readFile(join(folder, 'package.json'), 'utf8')) as Package,
  folder
})

/** Returns the packages of the given module paths, ordered by folder. */
export async function packagesOf (modules: Iterable<string>): Promise<readonly Package[]> {
  const folders = new Set([...modules].flatMap((path) => locateModule(path)?.folder ?? []))
  return await Promise.all([...folders].toSorted().map(readPackage))
}
