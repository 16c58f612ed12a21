/** Remembers the suites that have passed, so that `--resume` can skip them. */
import { createHash } from 'node:crypto'
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { metPrerequisites } from '../prerequisites.ts'
import { inputsOf } from './inputs.ts'
import { forbiddenSkips, hasFailed, type Outcome } from './outcome.ts'
import { isProduct, Sources } from './sources.ts'
import { filesOf, type Suite } from './suites.ts'

export interface PassedSuite {
  readonly fingerprint: string
  readonly outcome: Outcome
  /** When the suite ended, in ISO 8601 format. */
  readonly endedAt: string
}

type Records = Readonly<Record<string, PassedSuite | undefined>>

export class PassedSuites {
  readonly #root: string
  readonly #path: string

  /** `root` is the folder of the repository. */
  constructor (root: string) {
    this.#root = root
    this.#path = join(root, 'test-results/passed-suites.json')
  }

  /**
   * Hashes what the result of a suite depends on: its options and inputs, the version of Node.js, the prerequisites that
   * are met, and the environment variables that it reads. PATH is left out, because it differs between terminals.
   */
  fingerprintOf (suite: Suite): string {
    const sources = new Sources(this.#root)
    const testFiles = filesOf(suite, this.#root)
    const hash = createHash('sha256')
    const variables = new Set<string>()
    for (const name of inputsOf(sources, suite, testFiles)) {
      const bytes = sources.read(name)
      hash.update(`${name}\0${bytes.length}\0`).update(bytes)
      if (isProduct(name)) continue
      for (const [, variable = ''] of bytes.toString().matchAll(/process\.env\['(\w+)'\]/g)) variables.add(variable)
    }
    variables.delete('PATH')
    const settings = [...variables].map((name) => [name, process.env[name]])
    // Hash the list of files instead of the patterns, which also change when a file is added to another suite.
    const options = { ...suite, include: testFiles, exclude: [] }
    return hash.update(JSON.stringify([options, process.version, metPrerequisites(), settings])).digest('hex')
  }

  /** Returns the last pass of a suite. It is still valid if the suite has the same fingerprint. */
  get ({ name }: Suite): PassedSuite | undefined {
    return this.#read()[name]
  }

  /** Stores the outcome of a suite if it has passed, and if it still has the fingerprint that it had at its start. */
  record (suite: Suite, fingerprint: string, outcome: Outcome): void {
    const hasPassed = !hasFailed(outcome) && forbiddenSkips(outcome.skippedNames).length === 0
    if (!hasPassed || this.fingerprintOf(suite) !== fingerprint) return
    this.#write(suite, { fingerprint, outcome, endedAt: new Date().toISOString() })
  }

  /** Deletes the record of a suite that has failed, so that an earlier pass cannot hide a flaky test. */
  forget (suite: Suite): void {
    if (this.get(suite) !== undefined) this.#write(suite, undefined)
  }

  #read (): Records {
    try {
      return JSON.parse(readFileSync(this.#path, 'utf8')) as Records
    } catch {
      // The file is missing, or its write was interrupted.
      return {}
    }
  }

  #write ({ name }: Suite, record: PassedSuite | undefined): void {
    const records = { ...this.#read(), [name]: record }
    mkdirSync(dirname(this.#path), { recursive: true })
    writeFileSync(this.#path, JSON.stringify(records))
  }
}
