/**
 * Expands `~` and wildcards in paths on Windows, whose shells leave that to the program. Other shells leave `~` in
 * `--flag=~/file` and in quotes, so it is expanded in flags on every system. The help of a command decides which words
 * are paths: those with a placeholder such as `<path>`, `<file>` or `<folder>`.
 */
import { type Dirent, existsSync, readdirSync } from 'node:fs'
import { homedir } from 'node:os'
import { join, parse } from 'node:path'
import { errorText } from '../../../src/base/component.ts'
import { listedKind } from '../../system/entry-kind.ts'
import { type Flags, UsageError } from './flags.ts'
import type { Parsed } from './parse.ts'

/** Matches the placeholders of local paths. The path in `<CID|path>` or `<NAME|CID>[/path]` is an IPFS path. */
const pathPlaceholder = /^[<[]?(?:path|output|(?:\w+\|)*(?:file|folder))\b/
const separators = /[\\/]+/

/** Returns the path that the user means by a word. A path that exists as it is written is never changed. */
function expandPath (word: string): string {
  // In `"C:\My Files\"`, the backslash escapes the closing quote, which then stays in the word.
  const path = word.endsWith('"') && !existsSync(word) ? word.slice(0, -1) : word
  return /^~(?:$|[\\/])/.test(path) && !existsSync(path) ? homedir() + path.slice(1) : path
}

/** Expands `~/`, unless the working directory has a folder named `~`. */
const expandHome = (word: string): string =>
  word.startsWith('~/') && !existsSync('~') ? homedir() + word.slice(1) : word

/** Compiles one segment of a pattern. As in cmd, case is ignored, and `*.*` also matches names without a dot. */
function matcherOf (segment: string): RegExp {
  const source = segment.replaceAll(
    /(?<=.)\.\*$|\*+|[?\\^$.+()[\]{}|]/g,
    (text) => text === '.*' ? '(?:\\..*)?' : text.startsWith('*') ? '.*' : text === '?' ? '.' : `\\${text}`
  )
  // As in sh, a wildcard does not match the dot at the start of a name.
  return new RegExp(`^${segment.startsWith('.') ? '' : '(?!\\.)'}${source}$`, 'isu')
}

function entriesIn (folder: string): readonly Dirent[] {
  try {
    return readdirSync(folder, { withFileTypes: true })
  } catch (cause) {
    if (!existsSync(folder)) return []
    throw new UsageError(`cannot expand the wildcard: ${errorText(cause)}. Name the files instead`, { cause })
  }
}

/**
 * Returns the existing paths below `folder` that match the segments. `fs.glob` cannot be used: it also expands brackets
 * and braces, which are common in names, and it takes the folders of OneDrive for links.
 */
function matchesOf (folder: string, [segment, ...rest]: readonly string[]): readonly string[] {
  if (segment === undefined) return existsSync(folder) ? [folder] : []
  if (!/[*?]/.test(segment)) return matchesOf(join(folder, segment), rest)
  const matcher = matcherOf(segment)
  return entriesIn(folder).filter(({ name }) => matcher.test(name)).flatMap((entry) => {
    const path = join(folder, entry.name)
    if (rest.length === 0) return path
    // Do not enter links, because Windows denies the listing of junctions such as `Documents\My Music`.
    return listedKind(entry, path) === 'directory' ? matchesOf(path, rest) : []
  })
}

/** Expands `*` and `?`. A pattern without matches stays as it is, so that the command reports it as missing. */
function expandWildcards (path: string): readonly string[] {
  const { root } = parse(path)
  const pattern = path.slice(root.length)
  if (!/[*?]/.test(pattern) || /^\w{2,}:\/\//.test(path) || existsSync(path)) return [path]
  // A file with the name `-` must not be taken for stdin.
  const matches = matchesOf(`${root}.`, pattern.split(separators)).toSorted().map((match) =>
    match === '-' ? './-' : match
  )
  return matches.length === 0 ? [path] : matches
}

/** Expands the arguments that `usage` declares as paths. Wildcards apply only where it allows several, as in `<path>…`. */
export function expandArguments (args: readonly string[], usage = ''): readonly string[] {
  const placeholders = usage.split(/ (?=[<[])/)
  const list = placeholders.findIndex((each) => each.endsWith('…'))
  const surplus = Math.max(0, args.length - placeholders.length)
  return args.flatMap((word, index) => {
    // The list takes the arguments that the placeholders after it leave over.
    const position = list >= 0 && index > list ? Math.max(list, index - surplus) : index
    const placeholder = placeholders[Math.min(position, placeholders.length - 1)] ?? ''
    if (!pathPlaceholder.test(placeholder)) return word
    return placeholder.endsWith('…') ? expandWildcards(expandPath(word)) : expandPath(word)
  })
}

/** Expands the value of a flag that is a path. */
export const expandFlagPath = (word: string, platform = process.platform): string =>
  platform === 'win32' ? expandPath(word) : expandHome(word)

/** Expands the values of the flags that take paths. */
export function expandFlags (values: Parsed['values'], flags: Flags, platform: NodeJS.Platform): Parsed['values'] {
  const expanded = (value: unknown): unknown =>
    Array.isArray(value) ? value.map(expanded) : typeof value === 'string' ? expandFlagPath(value, platform) : value
  return Object.fromEntries(
    Object.entries(values).map(([key, value]) => [
      key,
      pathPlaceholder.test(flags[key]?.value ?? '') ? expanded(value) : value
    ])
  )
}
