/** Finds the npm packages that the input files of a bundle belong to. */
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'

const packageFolder = /^(.*\/node_modules\/(?:@[^/]+\/)?[^/]+)\//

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
  const folders = new Set([...modules].flatMap((path) => packageFolder.exec(path)?.[1] ?? []))
  return await Promise.all([...folders].toSorted().map(readPackage))
}
