/** Selects the checks and the tests for a change. See docs/contributors/development.md. */
import { execFileSync } from 'node:child_process'
import { posix } from 'node:path'
import { isTestCode, setupOf } from './inputs.ts'
import { readPromises, withoutSuffix } from './promises.ts'
import { isCode, isDocument, isProduct, isWithin, matches, type Sources } from './sources.ts'
import { filesOf, type Suite, suites } from './suites.ts'

export interface Change {
  /** The commit with which the working tree was compared. */
  readonly base: string
  /** The changed, added and deleted files. */
  readonly files: readonly string[]
}

/** Compares the working tree with `base`. By default, returns the uncommitted changes, or else the last commit. */
export function changeSince (root: string, base?: string): Change {
  const git = (command: string, ...args: readonly string[]): readonly string[] =>
    execFileSync('git', [command, '-z', ...args], { cwd: root, encoding: 'utf8', stdio: 'pipe' }).match(/[^\0]+/g) ?? []
  const since = (commit: string): Change => {
    try {
      const differing = git('diff', '--name-only', '--no-renames', '--end-of-options', commit, '--')
      return { base: commit, files: [...differing, ...git('ls-files', '--others', '--exclude-standard')] }
    } catch (cause) {
      throw new Error(`git cannot compare the files with "${commit}". Give a commit, such as HEAD~3.`, { cause })
    }
  }
  const change = since(base ?? 'HEAD')
  return base === undefined && change.files.length === 0 ? since('HEAD~1') : change
}

/** The module that builds a peer. A test that reaches it imports most of the product. */
const peerAssembly = 'src/cluster/assembly/assembly.ts'

/** Returns those of `files` that are in `folder`, or else in its nearest ancestor that has any. */
function filesNearest (folder: string, files: readonly string[]): readonly string[] {
  const found = files.filter((file) => posix.dirname(file) === folder)
  return found.length > 0 || folder === '.' ? found : filesNearest(posix.dirname(folder), files)
}

/** Decides which checks and tests a change needs, and why. */
export class ChangeScope {
  /** The changed files whose effect is unknown. If there is one, everything is selected. */
  readonly unplaced: readonly string[]
  readonly #sources: Sources
  /** Maps each file that counts as changed to the cause: the file itself, or a changed data file in its folder. */
  readonly #changed: ReadonlyMap<string, string>
  /** Maps a test to a changed product file whose folder it covers. */
  readonly #covered = new Map<string, string>()

  constructor (sources: Sources, changed: readonly string[]) {
    this.#sources = sources
    const testCode = [...sources.files].filter(isTestCode)
    const testFiles = suites.flatMap((suite) => filesOf(suite))
    // Tests often compute the names of their data files, so such a file counts as a change to the code beside it.
    const readers = changed.filter((file) => isWithin(file, 'test') && !isCode(file))
      .flatMap((file) => filesNearest(posix.dirname(file), testCode).map((reader) => [reader, file] as const))
    this.#changed = new Map([...readers, ...changed.map((file) => [file, file] as const)])

    const promises = readPromises()
    const promisesOf = (file: string): typeof promises => promises.filter(({ code }) => matches(file, code))
    for (const file of changed.filter(isProduct)) {
      const promised = promisesOf(file).flatMap(({ tests }) => tests)
      const mirrored = filesNearest(`test/${posix.dirname(file)}`, testFiles).map(withoutSuffix)
      for (const test of [...promised, ...mirrored]) this.#covered.set(test, file)
    }

    const named = sources.reachedFrom(testFiles, isProduct)
    this.unplaced = changed.filter((file) => {
      if (isProduct(file)) return promisesOf(file).length === 0
      // The files in the top folder configure the dependencies and the tools.
      return !isDocument(file) && !isWithin(file, 'test') && !(file.includes('/') && named.has(file))
    })
  }

  /** Returns the reason to run a whole suite, or undefined if there is none. */
  reasonForSuite (suite: Suite): string | undefined {
    const setup = this.#changedAmong(setupOf(this.#sources, suite).filter((file) => !isDocument(file)))
    if (setup !== undefined) return `it uses ${setup}`
    const file = [...this.#changed.values()].find((each) => matches(each, suite.runsAfterChangeTo ?? []))
    return file === undefined ? undefined : `it checks ${file}`
  }

  /** Returns the reason to run a test file of a suite, or undefined if there is none. */
  reasonForFile ({ tier }: Suite, test: string): string | undefined {
    if (this.#changed.get(test) === test) return 'changed'
    const reached = this.#sources.reachedFrom([test])
    const isProcessTest = tier !== 'quick' && (reached.has(peerAssembly) || reached.has('test/built.ts'))
    // For a process test, only direct imports of product files count.
    const own = this.#sources.referencesOf(test)
    const used = this.#changedAmong(
      [...reached].filter((file) => !isProcessTest || !isProduct(file) || own.includes(file))
    )
    if (used !== undefined) return `depending on ${used}`
    const covered = this.#covered.get(withoutSuffix(test))
    return covered === undefined ? undefined : `covering the folder of ${covered}`
  }

  #changedAmong (files: Iterable<string>): string | undefined {
    return [...files].map((file) => this.#changed.get(file)).find((file) => file !== undefined)
  }
}
