/**
 * Converts a user's pattern to gitignore patterns that are relative to the source of an upload. The input may be
 * relative to another folder, or be a path from shell completion. The results are in Unicode form NFC.
 */
import ignore from 'ignore'
import { existsSync, lstatSync, realpathSync } from 'node:fs'
import { homedir } from 'node:os'
import { basename, dirname, isAbsolute, join, posix, relative, resolve, sep } from 'node:path'

/** The possible interpretations ("readings") of a user's pattern, such as relative to the working folder. */
export interface Readings {
  readonly patterns: readonly string[]
  /** True if an interpretation was left out of `patterns`, because it would exclude the whole source. */
  readonly coversSource: boolean
}

const escaped = (name: string): string => name.replaceAll(/[\\*?[\]]| $/g, '\\$&')
const segmentsOf = (path: string): readonly string[] => path.normalize().split(sep).filter((name) => name !== '')
const patternOf = (path: string): string => `/${segmentsOf(path).map(escaped).join('/')}`

/** Returns the absolute path of a folder, and its real path if that differs. */
export function locationsOf (path: string): readonly string[] {
  try {
    return [...new Set([resolve(path), realpathSync.native(resolve(path))])]
  } catch {
    return [resolve(path)]
  }
}

/** Returns `path` relative to `folder`, or undefined if it is outside. */
export function relativeInside (folder: string, path: string): string | undefined {
  const result = relative(folder, path)
  return isAbsolute(result) || result.split(sep)[0] === '..' ? undefined : result
}

const matchesName = (segment: string, name: string): boolean =>
  segment === escaped(name)
  || ignore({ ignoreCase: false, allowRelativePaths: true }).add([`/${segment}`]).ignores(name)

/**
 * Matches the first segments of a pattern against `folder`, and returns the remaining segments. A pattern with `**` can
 * have several results.
 */
function remainders (pattern: readonly string[], folder: readonly string[]): ReadonlyArray<readonly string[]> {
  const [[first, ...rest], [name, ...below]] = [pattern, folder]
  if (name === undefined) return [pattern]
  if (first === '**') return [...remainders(rest, folder), ...remainders(pattern, below)]
  return first !== undefined && matchesName(first, name) ? remainders(rest, below) : []
}

/**
 * Returns a pattern and its alternative spellings: one that treats backslashes as path separators, and one that decodes
 * bytes that are invalid in UTF-8 as Windows-1252.
 */
function spellingsOf (pattern: string): readonly string[] {
  const decoded = pattern.replaceAll(
    /[\udc80-\udcff]/gu,
    (byte) => new TextDecoder('windows-1252').decode(Uint8Array.of(byte.charCodeAt(0) & 0xff))
  )
  const hasSeparator = sep === '\\' || /\\(?![*?[\]\\ #!])/.test(pattern)
  const all = [pattern, decoded].flatMap((text) => hasSeparator ? [text, text.replaceAll('\\', '/')] : [text])
  return [...new Set(all.map((text) => text.normalize().replace(/(?<![\\\s])\s+$/, '')))]
}

/**
 * Returns the readings of a pattern, each converted to be relative to the source. The pattern is interpreted relative
 * to each folder in `bases` and `sources`, and also as an absolute path if it starts with `/` or `~/`.
 */
export function patternReadings (line: string, bases: readonly string[], sources: readonly string[]): Readings {
  const negation = line.startsWith('!') ? '!' : ''
  const patterns = new Set<string>()
  let coversSource = false
  for (const text of line.startsWith('#') ? [] : spellingsOf(line.slice(negation.length))) {
    patterns.add(text)
    // A pattern with no slash, or only a final one, matches at every depth, so it needs no conversion.
    if (!/\/[^/]/.test(text)) continue
    const suffix = text.endsWith('/') ? '/' : ''
    const absolute = [
      ...[...bases, ...sources].map((base) => posix.join(patternOf(base), text)),
      ...isAbsolute(text) ? [posix.normalize(text)] : [],
      ...text.startsWith('~/') ? [posix.join(patternOf(homedir()), text.slice(2))] : []
    ].map((pattern) => pattern.split('/').filter((segment) => segment !== ''))
    for (const rest of absolute.flatMap((each) => sources.flatMap((source) => remainders(each, segmentsOf(source))))) {
      const fixed = rest.filter((segment) => segment !== '**').join('/')
      if (rest.length === 0 || (suffix === '' && ['', '*'].includes(fixed))) coversSource = true
      else patterns.add(`/${rest.join('/')}${suffix}`)
    }
  }
  return { patterns: Array.from(patterns, (pattern) => negation + pattern), coversSource }
}

const pathFrom = (base: string, text: string): string =>
  resolve(base, text.startsWith('~/') ? join(homedir(), text.slice(2)) : text)

/**
 * Returns true if the folder part of a pattern, such as `docs/` in `docs/*.md`, exists in the working folder or in the
 * source. Only the part before the first wildcard is checked.
 */
export function hasFolder (text: string, working: string, source: string): boolean {
  const folder = /^[^*?[]*\//.exec(text)?.[0] ?? ''
  return [working, source].some((base) =>
    existsSync(pathFrom(base, folder)) || existsSync(resolve(base, `./${folder}`))
  )
}

/**
 * Interprets an argument as a literal path, and returns patterns for the existing entries that it names inside the
 * source. The path may pass through symlinks, and contain pattern characters, as `pages/[id].html` does.
 */
export function literalReadings (text: string, working: string, source: string): readonly string[] {
  return [working, source].flatMap((base) => {
    try {
      const path = pathFrom(base, text)
      // `lstatSync` throws if the path does not exist. If the text ends in a slash, restore that slash, so that it also
      // throws unless the path is a folder or a link to one.
      lstatSync(text.endsWith('/') ? path + sep : path)
      const real = lstatSync(path).isSymbolicLink()
        ? join(realpathSync.native(dirname(path)), basename(path))
        : realpathSync.native(path)
      const inside = relativeInside(realpathSync.native(resolve(source)), real)
      return inside === undefined || inside === '' ? [] : patternOf(inside)
    } catch {
      return []
    }
  })
}
