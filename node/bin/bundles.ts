/** Loads the code of a program: its bundle in the built package, or its sources in a clone. */
import { readFileSync } from 'node:fs'
// A named import of `flushCompileCache` would fail on old versions of Node.js, before they are rejected.
import module from 'node:module'
import { dirname, join } from 'node:path'
import { packageFolder } from '../package-folder.ts'
import type * as Client from './client.ts'
import type * as Daemon from './daemon.ts'
import { sourceFinder } from './source-table.ts'

/** The modules that `buildBundle` in node/build/build.ts turns into single scripts. */
interface Bundles {
  readonly client: typeof Client
  readonly daemon: typeof Daemon
}

/** Makes stack traces, and therefore log lines, cite the source files instead of the bundle. */
function citeSources (bundle: string): void {
  const format = Error.prepareStackTrace.bind(Error)
  const position = new RegExp(`${RegExp.escape(bundle)}:(\\d+):(\\d+)`, 'g')
  let find: ReturnType<typeof sourceFinder> | undefined
  const cite = (text: string, line: string, column: string): string => {
    try {
      const source = (find ??= sourceFinder(readFileSync(`${bundle}.lines`)))(Number(line), Number(column))
      return source === undefined ? text : `${join(dirname(bundle), source)}:1`
    } catch {
      // The table cannot be read, for example because too many files are open. That must not replace the actual error.
      return text
    }
  }
  Error.prepareStackTrace = (error, frames) => String(format(error, frames)).replaceAll(position, cite)
}

export async function loadBundle<Name extends keyof Bundles> (name: Name): Promise<Bundles[Name]> {
  // The URL is computed, so that the build does not follow this import.
  if (import.meta.url.endsWith('.ts')) return await import(import.meta.resolve(`./${name}.ts`)) as Bundles[Name]
  const path = join(packageFolder(), `dist/chunks/${name}.cjs`)
  citeSources(path)
  const bundle = module.createRequire(import.meta.url)(path) as Bundles[Name]
  // Write the compile cache now. Node.js would otherwise keep it in memory until exit, and lose it if it is killed.
  module.flushCompileCache()
  return bundle
}

/** Returns true if the arguments only ask for the help or the version, which need neither a restart nor the daemon. */
export const asksForHelp = (args: readonly string[]): boolean =>
  args[0] === 'help' || args.some((argument) => /^--?(?:h|help|v|version)$/.test(argument))
