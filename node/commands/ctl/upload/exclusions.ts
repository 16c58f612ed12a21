/** Applies `--exclude` and `--ignore-file`, and finds the patterns that protect nothing. */
import ignore, { type Ignore } from 'ignore'
import { readFile } from 'node:fs/promises'
import { dirname } from 'node:path'
import { nameOfBytes } from '../../../../src/encoding/file-names.ts'
import { decodeText } from '../../../../src/input/text.ts'
import { fileError } from './files.ts'
import { literalReadings, locationsOf, patternReadings, relativeInside } from './patterns.ts'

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

/** Returns the patterns of an ignore file, relative to the source. */
function fileReadings (file: IgnoreFile, sources: readonly string[]): readonly string[] {
  const folders = locationsOf(dirname(file.path))
  // In a project's own file, `app/x` means the subfolder `app`, even if the project is named `app` too.
  const isInside = folders.some((folder) => sources.some((source) => relativeInside(source, folder) !== undefined))
  const bases = isInside ? folders : [...folders, ...locationsOf('.')]
  return linesOf(file).flatMap((line) => patternReadings(line, bases, sources).patterns)
}

export class Exclusions {
  readonly #arguments: readonly string[]
  readonly #files: readonly IgnoreFile[]
  /** The patterns as gitignore reads them in the source. No other reading can bring back what these exclude. */
  readonly #plain: Ignore
  /** The arguments that have not matched so far, and that were meant to. */
  readonly #unmatched: Set<string>
  readonly #matched = new Set<string>()

  static async read ({ exclude, ignoreFile }: ExclusionFlags): Promise<Exclusions> {
    return new Exclusions(exclude, await Promise.all(ignoreFile.map(readIgnoreFile)))
  }

  private constructor (exclude: readonly string[], files: readonly IgnoreFile[]) {
    this.#arguments = exclude
    this.#files = files
    // The arguments come last, so that they override the files.
    this.#plain = rulesOf([...files.flatMap(linesOf), ...exclude])
    this.#unmatched = new Set(exclude.filter((text) => !/^!|[*?]/.test(text)))
  }

  /** Returns the test for the paths below a source. They are relative to it, and those of folders end with a slash. */
  below (source: string): (path: string) => boolean {
    if (this.#arguments.length + this.#files.length === 0) return () => false
    const sources = locationsOf(source)
    const readings = this.#arguments.map((text) => {
      const { patterns, coversSource } = patternReadings(text, locationsOf('.'), sources)
      const literal = literalReadings(text, source)
      if (coversSource && !text.startsWith('!')) this.#unmatched.add(text)
      // The walk does not reach an entry whose folder is left out too.
      if (literal.length > 0) this.#matched.add(text)
      return { text, patterns: [...patterns, ...literal] }
    })
    const all = rulesOf([
      ...this.#files.flatMap((file) => fileReadings(file, sources)),
      ...readings.flatMap(({ patterns }) => patterns)
    ])
    const watched = readings.filter(({ text }) => this.#unmatched.has(text))
      .map(({ text, patterns }) => ({ text, rules: rulesOf(patterns) }))
    return (path) => {
      if (!this.#plain.ignores(path) && !all.ignores(path.normalize())) return false
      for (const { text, rules } of watched) {
        if (!this.#matched.has(text) && rules.ignores(path.normalize())) this.#matched.add(text)
      }
      return true
    }
  }

  /** After a walk, returns the arguments that excluded nothing, if they have no wildcard or cover a whole source. */
  unmatched (): readonly string[] {
    return [...this.#unmatched].filter((text) => !this.#matched.has(text))
  }
}
