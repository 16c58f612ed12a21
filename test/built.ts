/** The built programs, which all tests with processes run, as users do. */
import { execFileSync } from 'node:child_process'
import { join } from 'node:path'
import { isCurrent, wholePackage } from '../node/build/up-to-date.ts'

const root = join(import.meta.dirname, '..')
/** An environment variable that tells child processes, such as test workers, not to check again. */
const checked = 'PINSWARM_TEST_BUILT'

export const programFolder = join(root, 'dist/bin')

/** Builds the package unless it is up to date. `npm test` calls this first, so that its workers never build. */
export function ensureBuilt (): void {
  if (process.env[checked] === undefined && !isCurrent(wholePackage)) {
    execFileSync(process.execPath, [join(root, 'node/build/build.ts')], { stdio: ['ignore', 2, 2] })
  }
  process.env[checked] = '1'
}
