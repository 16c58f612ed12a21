/** Finds Chromium for the tests, and installs it if necessary. */
import { spawnSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { chromium } from 'playwright'

const starts = (path: string): boolean =>
  existsSync(path) && spawnSync(path, ['--version'], { stdio: 'ignore' }).status === 0
const log = (text: string): void => {
  process.stderr.write(`${text}\n`)
}
const runs = (command: string, ...args: string[]): boolean =>
  spawnSync(command, args, { stdio: ['ignore', 'inherit', 'inherit'] }).status === 0

/**
 * The path of Debian's headless Chromium. It is faster than the full build, which spends a quarter of the browser
 * tests' CPU time on creating a window for each profile.
 */
const headlessShell = '/usr/lib/chromium/chromium-headless-shell'

/** Returns the first Chromium that starts: CHROMIUM_PATH, Playwright's, or the system's. Undefined if none does. */
function findBrowser (prefersShell: boolean): string | undefined {
  const given = process.env['CHROMIUM_PATH']
  const candidates = [
    ...given === undefined || given === '' ? [] : [given],
    ...prefersShell ? [headlessShell] : [],
    chromium.executablePath(),
    '/usr/bin/chromium',
    '/usr/bin/chromium-browser',
    '/usr/bin/google-chrome',
    '/Applications/Google Chrome.app/Contents/MacOS/Google Chrome'
  ]
  return candidates.find(starts)
}

/**
 * Returns the path of Chromium. If Chromium is missing, installs it with Playwright or, when running as root on Debian,
 * with apt. Throws an error with instructions if that fails.
 */
export function needBrowser ({ prefersShell = false } = {}): string {
  const found = findBrowser(prefersShell)
  if (found !== undefined) return found
  log('No Chromium found: trying to install one with Playwright…')
  runs(process.execPath, join(import.meta.dirname, '../node_modules/playwright/cli.js'), 'install', 'chromium')
  const installed = findBrowser(prefersShell)
  if (installed !== undefined) return installed
  if (process.getuid?.() === 0 && existsSync('/usr/bin/apt-get')) {
    log('Trying to install chromium with apt-get…')
    if (runs('apt-get', 'update', '-q')) {
      // Install the packages one at a time, because not every Debian release has the headless shell.
      for (const name of ['chromium', 'chromium-headless-shell']) {
        runs('apt-get', 'install', '-q', '-y', '--no-install-recommends', name)
      }
    }
    const packaged = findBrowser(prefersShell)
    if (packaged !== undefined) return packaged
  }
  throw new Error(
    'The browser tests need Chromium, but no working installation was found. Install it (npx playwright install --with-deps chromium, or your system’s package), or set its path: CHROMIUM_PATH=/path/to/chromium npm test'
  )
}
