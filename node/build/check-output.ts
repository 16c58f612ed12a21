/** Checks the result of a build, so that the build fails instead of leaving a package that does not work. */
import { execFile } from 'node:child_process'
import { pathToFileURL } from 'node:url'
import { promisify } from 'node:util'
import type { Package } from './packages.ts'
import { substitutionNotes } from './substitutions.ts'

/** Imports the modules in a new process. Throws with the output of that process if one cannot be loaded. */
export async function requireImportable (paths: readonly string[]): Promise<void> {
  const script = 'for (const url of process.argv.slice(1)) await import(url)'
  const urls = paths.map((path) => pathToFileURL(path).href)
  await promisify(execFile)(process.execPath, ['--input-type=module', '--eval', script, ...urls])
    .catch((cause: unknown) => {
      throw new Error('the built package cannot be imported. Run `npm ci`, and build again', { cause })
    })
}

/** Throws if the list of bundled packages lacks one that is known to be bundled, by esbuild or by Vite. */
export function requireKnownPackages (packages: ReadonlyArray<Pick<Package, 'name'>>): void {
  const missing = [...Object.keys(substitutionNotes), 'preact'].filter((known) =>
    !packages.some(({ name }) => name === known)
  )
  if (missing.length > 0) {
    throw new Error(`the SBOM would lack ${missing.join(', ')}. Check the paths in node/build/packages.ts`)
  }
}
