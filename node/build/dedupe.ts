/** Bundles each package version once, even if npm installed several copies. The code of a package is never changed. */
import type { Plugin } from 'vite'
import { locateModule, readPackage } from './packages.ts'

/** Packages that have no side effects but do not declare it. Marking them enables tree shaking. */
const pure: ReadonlySet<string> = new Set(['@dnsquery/dns-packet', '@leichtgewicht/ip-codec', 'utf8-codec'])

export function dedupe (): Plugin {
  const versions = new Map<string, Promise<string>>()
  /** Maps `name@version` to the folder of the one copy that is bundled. */
  const chosen = new Map<string, string>()
  const versionOf = async (folder: string): Promise<string> =>
    await versions.getOrInsertComputed(folder, async () => (await readPackage(folder)).version)
  return {
    name: 'dedupe',
    enforce: 'pre',
    async resolveId (source, importer, options) {
      if (importer === undefined || /^[./\0]/.test(source)) return null
      const found = await this.resolve(source, importer, { ...options, skipSelf: true })
      const located = locateModule(found?.id ?? '')
      if (found === null || located === undefined) return found
      const { folder, name, file } = located
      const key = `${name}@${await versionOf(folder)}`
      const first = chosen.getOrInsert(key, folder)
      return { ...found, id: `${first}/${file}`, ...pure.has(name) ? { moduleSideEffects: false } : {} }
    }
  }
}
