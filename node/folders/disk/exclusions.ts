/** Applies `--exclude` and `--ignore-file`, and finds the patterns that match nothing. */
import ignore, { type Ignore } from 'ignore'
import { existsSync, statSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { basename, dirname, join, resolve, sep } from 'node:path'
import type { Exclusion } from '../../../src/features/folders/record.ts'
import { fileError } from './files.ts'
import { decodeIgnoreFile, type IgnoreLines } from './ignore-file.ts'
import { hasFolder, literalReadings, locationsOf, patternReadings, relativeInside } from './patterns.ts'

export interface ExclusionFlags {
  readonly exclude: readonly string[]
  readonly ignoreFile: readonly string[]
  /** The folder that stands for the working folder when patterns are read. @default '.' */
  readonly excludeBase?: string | undefined
}

interface IgnoreFile extends IgnoreLines {
  readonly path: string
}

/** Compiles gitignore patterns. `allowRelativePaths` stops the `ignore` package from rejecting a file named `...`. */
const rulesOf = (patterns: readonly string[]): Ignore =>
  ignore({ ignoreCase: false, allowRelativePaths: true }).add(patterns)

async function readIgnoreFile (path: string): Promise<IgnoreFile> {
  const bytes = await readFile(path).catch((cause: unknown) => {
    throw fileError('open', path, cause)
  })
  return { path, ...decodeIgnoreFile(bytes, path) }
}

/** Returns the path under which a folder remembers an ignore file. It is relative if the folder contains the file. */
export function ignoreFileKey (path: string, source: string): string {
  const inside = locationsOf(source).flatMap((folder) =>
    locationsOf(dirname(path)).flatMap((parent) => relativeInside(folder, join(parent, basename(path))) ?? [])
  )
  return inside[0]?.replaceAll(sep, '/') || resolve(path)
}

/** An exclusion that the user has given in this command. */
interface Option extends Exclusion {
  /** The option as the user gave it. */
  readonly label: string
  /** True if the user should be warned when the patterns match nothing. */
  readonly mustMatch: boolean
}

function fileOption ({ path, lines: all }: IgnoreFile, working: string, given: string): Option {
  const [folders, sources] = [locationsOf(dirname(path)), locationsOf(given)]
  // Each line is read relative to the ignore file's folder, and normally also relative to the working folder. The
  // second reading is skipped if the uploaded folder contains both the ignore file and an entry named like the folder
  // itself, such as `app/app`. There, the line `app/x` in `app/.gitignore` must exclude `app/app/x`, but not `app/x`.
  const isAmbiguous = sources.some((source) =>
    folders.some((folder) => relativeInside(source, folder) !== undefined) && existsSync(join(source, basename(source)))
  )
  const bases = isAmbiguous ? folders : [...folders, ...locationsOf(working)]
  const lines = all.filter((line) => !/^(?:#|\s*$)/.test(line))
  // A pipe cannot be read again.
  const isFile = !path.startsWith('/dev/') && statSync(path, { throwIfNoEntry: false })?.isFile() === true
  return {
    given: ignoreFileKey(path, given),
    working: isFile ? resolve(working) : undefined,
    lines,
    patterns: lines.flatMap((line) => patternReadings(line, bases, sources).patterns),
    label: `--ignore-file ${JSON.stringify(path)}`,
    mustMatch: true
  }
}

function argumentOption (text: string, working: string, source: string): Option {
  const { patterns, coversSource } = patternReadings(text, locationsOf(working), locationsOf(source))
  const literal = literalReadings(text, working, source)
  // A `**/` segment does not count as a wildcard, because `**/drafts` means the same as `drafts`.
  const hasWildcard = /[*?]/.test(text.replaceAll(/(?<=^|\/)\*\*\//g, ''))
  // Warn if a pattern without wildcards matches nothing. For a wildcard pattern such as `*.log`, warn only if it is
  // also likely to be a mistake:
  // - It contains `{a,b}`, which gitignore does not expand.
  // - It would exclude the whole source.
  // - It starts with a folder that does not exist.
  const isDoubtful = !hasWildcard || /\{.*,.*\}/.test(text) || coversSource || !hasFolder(text, working, source)
  return {
    given: text,
    lines: [text],
    // If the text is an existing path with a `[`, use it only literally. As a pattern, `posts/[id].html` would also
    // exclude `posts/i.html`.
    patterns: literal.length > 0 && text.includes('[') ? literal : [...patterns, ...literal],
    label: `--exclude ${JSON.stringify(text)}`,
    // Never warn about an existing path, even if it matches nothing because another pattern excludes its parent.
    mustMatch: isDoubtful && literal.length === 0 && !text.startsWith('!')
  }
}

/** Returns a function that checks if a path is excluded. Paths are relative to the source, and folders end with `/`. */
export function matcherOf (exclusions: readonly Exclusion[]): (path: string) => boolean {
  if (exclusions.length === 0) return () => false
  // The `--exclude` patterns come last, so that they override the ignore files.
  const sorted = exclusions.toSorted((one, other) =>
    Number(one.working === undefined) - Number(other.working === undefined)
  )
  // A path is always excluded if the patterns match it exactly as the user wrote them. They are kept apart from the
  // converted ones, in which a `!` pattern that was read relative to another folder could include the path again.
  const [plain, all] = [
    rulesOf(sorted.flatMap(({ lines }) => lines)),
    rulesOf(sorted.flatMap(({ patterns }) => patterns))
  ]
  return (path) => plain.ignores(path) || all.ignores(path.normalize())
}

/** The exclusions that one command was given. */
export class Exclusions {
  readonly #arguments: readonly string[]
  readonly #files: readonly IgnoreFile[]
  readonly #working: string
  /**
   * Tracks the options by label. An option is satisfied (true) once it has matched a path in any source, or if it is
   * not required to match.
   */
  readonly #isSatisfied = new Map<string, boolean>()

  static async read ({ exclude, ignoreFile, excludeBase = '.' }: ExclusionFlags): Promise<Exclusions> {
    return new Exclusions(exclude, await Promise.all(ignoreFile.map(readIgnoreFile)), excludeBase)
  }

  private constructor (exclude: readonly string[], files: readonly IgnoreFile[], working: string) {
    this.#arguments = exclude
    this.#files = files
    this.#working = working
  }

  /** The reasons why some lines of the ignore files may be lost. */
  get problems (): readonly string[] {
    return this.#files.flatMap(({ problem }) => problem ?? [])
  }

  /** Returns the exclusions with their patterns relative to `source`. */
  of (source: string): readonly Exclusion[] {
    return this.#optionsOf(source).map(({ given, working, lines, patterns }) => ({ given, working, lines, patterns }))
  }

  /** Like `matcherOf`, for the exclusions that `source` remembers and the given ones. */
  below (source: string, remembered: readonly Exclusion[] = []): (path: string) => boolean {
    const [options, satisfied] = [this.#optionsOf(source), this.#isSatisfied]
    for (const { label, mustMatch } of options) satisfied.set(label, !mustMatch || satisfied.get(label) === true)
    const isExcluded = matcherOf([...remembered, ...options])
    const each = options.map(({ label, patterns }) => ({ label, rules: rulesOf(patterns) }))
    return (path) => {
      if (!isExcluded(path)) return false
      for (const { label, rules } of each) {
        if (satisfied.get(label) === false && rules.ignores(path.normalize())) satisfied.set(label, true)
      }
      return true
    }
  }

  /** After a walk, returns the options that were meant to exclude something, but have not. */
  unmatched (): readonly string[] {
    return [...this.#isSatisfied].flatMap(([label, isSatisfied]) => isSatisfied ? [] : label)
  }

  #optionsOf (source: string): readonly Option[] {
    return [
      ...this.#files.map((file) => fileOption(file, this.#working, source)),
      ...this.#arguments.map((text) => argumentOption(text, this.#working, source))
    ]
  }
}
