/** Remembers the suites that have passed, so that `--resume` can skip them. */
import { execFileSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { mkdirSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { metPrerequisites } from '../prerequisites.ts'
import { forbiddenSkips, type Outcome } from './outcome.ts'

export interface PassedSuite {
  readonly outcome: Outcome
  /** When the suite ended, in ISO 8601 format. */
  readonly endedAt: string
}

interface Stored {
  readonly fingerprint: string
  readonly suites: Readonly<Record<string, PassedSuite>>
}

/**
 * Hashes what a result depends on: the files that git does not ignore, the version of Node.js, the prerequisites that
 * are met, and the environment variables that the tests read. PATH is left out, because it differs between terminals.
 */
function fingerprintOf (root: string): string {
  const listing = execFileSync('git', ['ls-files', '-z', '--cached', '--others', '--exclude-standard'], { cwd: root })
  const hash = createHash('sha256')
  const variables = new Set<string>()
  for (const name of listing.toString().split('\0').toSorted()) {
    const path = join(root, name)
    if (statSync(path, { throwIfNoEntry: false })?.isFile() !== true) continue
    const bytes = readFileSync(path)
    hash.update(`${name}\0${bytes.length}\0`).update(bytes)
    if (!name.startsWith('test/')) continue
    for (const [, variable = ''] of bytes.toString().matchAll(/process\.env\['(\w+)'\]/g)) variables.add(variable)
  }
  variables.delete('PATH')
  const settings = [...variables].map((name) => [name, process.env[name]])
  return hash.update(JSON.stringify([process.version, metPrerequisites(), settings])).digest('hex')
}

const pathIn = (root: string): string => join(root, 'test-results/passed-suites.json')

function read (root: string): Stored | undefined {
  try {
    return JSON.parse(readFileSync(pathIn(root), 'utf8')) as Stored
  } catch {
    // The file is missing, or its write was interrupted.
    return undefined
  }
}

function write (root: string, stored: Stored): void {
  mkdirSync(dirname(pathIn(root)), { recursive: true })
  writeFileSync(pathIn(root), JSON.stringify(stored))
}

/** Deletes the record of a suite that has failed since, so that an earlier pass cannot hide a flaky test. */
export function forgetSuite (root: string, name: string): void {
  const stored = read(root)
  if (stored?.suites[name] === undefined) return
  const { [name]: _, ...suites } = stored.suites
  write(root, { ...stored, suites })
}

export class PassedSuites {
  /** True if an earlier run has left results, but for other sources or settings. */
  readonly isOutdated: boolean
  readonly #root: string
  readonly #fingerprint: string
  readonly #suites: Map<string, PassedSuite>

  /** `root` is the folder of the repository. */
  constructor (root: string) {
    this.#root = root
    this.#fingerprint = fingerprintOf(root)
    const stored = read(root)
    this.isOutdated = stored !== undefined && stored.fingerprint !== this.#fingerprint
    this.#suites = new Map(this.isOutdated ? [] : Object.entries(stored?.suites ?? {}))
  }

  get (name: string): PassedSuite | undefined {
    return this.#suites.get(name)
  }

  /** Stores the outcome of a suite if it has passed, and if no source has changed since this run began. */
  record (name: string, outcome: Outcome): void {
    const hasPassed = outcome.success && outcome.failed === 0 && forbiddenSkips(outcome.skippedNames).length === 0
    if (!hasPassed || fingerprintOf(this.#root) !== this.#fingerprint) return
    this.#suites.set(name, { outcome, endedAt: new Date().toISOString() })
    write(this.#root, { fingerprint: this.#fingerprint, suites: Object.fromEntries(this.#suites) })
  }
}
