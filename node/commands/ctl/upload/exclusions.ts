/** Applies `--exclude` and `--ignore-file`, and finds the patterns that protect nothing. */
import ignore, { type Ignore } from 'ignore'
import { existsSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { basename, dirname, join } from 'node:path'
import { nameOfBytes } from '../../../../src/encoding/file-names.ts'
import { decodeText } from '../../../../src/input/text.ts'
import { fileError } from './files.ts'
import { hasFolder, literalReadings, locationsOf, patternReadings, relativeInside } from './patterns.ts'

export interface ExclusionFlags {
  readonly exclude: readonly string[]
  readonly ignoreFile: readonly string[]
}

interface IgnoreFile {
  readonly path: string
  readonly text: string
}

/** Without `allowRelativePaths`, a file named `...` would be rejected. */
const rulesOf = (patterns: readonly string[]): Ignore =>
  ignore({ ignoreCase: false, allowRelativePaths: true }).add(patterns)

async function readIgnoreFile (path: string): Promise<IgnoreFile> {
  const bytes = await readFile(path).catch((cause: unknown) => {
    throw fileError('open', path, cause)
  })
  // Only UTF-16 has NUL bytes. Other bytes that are not UTF-8 are kept, as in file names.
  return { path, text: bytes.includes(0) ? decodeText(bytes, path) : nameOfBytes(bytes).replace(/^\uFEFF/, '') }
}

/** A carriage return ends a line only in a file without line feeds, because macOS has files named `Icon\r`. */
const linesOf = ({ text }: IgnoreFile): readonly string[] => text.split(text.includes('\n') ? /\r?\n/ : '\r')

/** The patterns of one option, relative to a source. */
interface Option {
  /** The option as the user gave it. */
  readonly label: string
  readonly patterns: readonly string[]
  /** True if it is probably a mistake if the patterns match nothing. */
  readonly mustMatch: boolean
}

function fileOption (file: IgnoreFile, sources: readonly string[]): Option {
  const folders = locationsOf(dirname(file.path))
  // In the own file of a project `app` that has a subfolder `app`, `app/x` means only that subfolder.
  const isAmbiguous = sources.some((source) =>
    folders.some((folder) => relativeInside(source, folder) !== undefined) && existsSync(join(source, basename(source)))
  )
  const bases = isAmbiguous ? folders : [...folders, ...locationsOf('.')]
  const patterns = linesOf(file).flatMap((line) => patternReadings(line, bases, sources).patterns)
  return { label: `--ignore-file ${JSON.stringify(file.path)}`, patterns, mustMatch: true }
}

function argumentOption (text: string, source: string): Option {
  const { patterns, coversSource } = patternReadings(text, locationsOf('.'), locationsOf(source))
  const literal = literalReadings(text, source)
  // gitignore has no alternatives in braces, although shells and other tools do.
  const isDoubtful = !/[*?]/.test(text) || /\{.*,.*\}/.test(text) || coversSource || !hasFolder(text, source)
  return {
    label: `--exclude ${JSON.stringify(text)}`,
    // `posts/[id].html` would also match `posts/i.html`.
    patterns: literal.length > 0 && text.includes('[') ? literal : [...patterns, ...literal],
    // The walk does not reach an entry that exists if its folder is left out too.
    mustMatch: isDoubtful && literal.length === 0 && !text.startsWith('!')
  }
}

export class Exclusions {
  readonly #arguments: readonly string[]
  readonly #files: readonly IgnoreFile[]
  /** The patterns as gitignore reads them in the source. No other reading can bring back what these exclude. */
  readonly #plain: Ignore
  /** Whether each option has matched in any source, or need not, by its label. */
  readonly #isSatisfied = new Map<string, boolean>()

  static async read ({ exclude, ignoreFile }: ExclusionFlags): Promise<Exclusions> {
    return new Exclusions(exclude, await Promise.all(ignoreFile.map(readIgnoreFile)))
  }

  private constructor (exclude: readonly string[], files: readonly IgnoreFile[]) {
    this.#arguments = exclude
    this.#files = files
    // The arguments come last, so that they override the files.
    this.#plain = rulesOf([...files.flatMap(linesOf), ...exclude])
  }

  /** Returns the test for the paths below a source. They are relative to it, and those of folders end with a slash. */
  below (source: string): (path: string) => boolean {
    const options = [
      ...this.#files.map((file) => fileOption(file, locationsOf(source))),
      ...this.#arguments.map((text) => argumentOption(text, source))
    ]
    if (options.length === 0) return () => false
    const satisfied = this.#isSatisfied
    for (const { label, mustMatch } of options) satisfied.set(label, !mustMatch || satisfied.get(label) === true)
    const all = rulesOf(options.flatMap(({ patterns }) => patterns))
    const each = options.map(({ label, patterns }) => ({ label, rules: rulesOf(patterns) }))
    return (path) => {
      if (!this.#plain.ignores(path) && !all.ignores(path.normalize())) return false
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
}
