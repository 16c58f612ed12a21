/**
 * Parses the non-JSON text of a pin list line by line: tables with any common delimiter, program output and free text.
 *
 * No CSV library is used, because they treat a stray quotation mark as the start of a field that swallows the following
 * rows. This parser treats a field as quoted only if it also has a valid closing quote.
 */
import { hasCid, isCid, isCommonCid, looksLikeCid } from './cids.ts'
import type { Entry, Value } from './entry.ts'
import { isCidKey, isMainCidKey, isNameKey, isUnlikelyName } from './entry.ts'
import { isClusterLine, listingEntry, textEntries } from './lines.ts'
import { isYaml, yamlEntries } from './yaml.ts'

const delimiters = ['\t', ',', ';', '|']
/**
 * The table layout is inferred from a sample: up to `sampleLines` lines that contain CIDs, each cut to `sampleWidth`
 * characters.
 */
const sampleLines = 200
const sampleWidth = 4096
/** Matches the titles of text columns that do not hold pin names, such as `status` or `owner`. */
const otherTitle = /(?:^|[\s._-])(?:id|requestid|key|user|type|status|date|time|created|size|region|service|owner)$/i

function lineEnd (text: string, from: number): number {
  const end = text.indexOf('\n', from)
  return end < 0 ? text.length : end
}

export function countLines (text: string): number {
  let count = 0
  for (let at = text.indexOf('\n'); at >= 0; at = text.indexOf('\n', at + 1)) count++
  return count
}

/** Splits the row that begins at `start`. `end` is the offset of the line break after it. */
function splitRow (text: string, start: number, delimiter: string): { cells: string[], end: number } {
  const cells: string[] = []
  const isBoundary = (at: number): boolean => at >= text.length || text[at] === delimiter || text[at] === '\n'
  for (let at = start;; at++) {
    while (text[at] === ' ') at++
    let cell: string | undefined
    if (text[at] === '"') {
      let close = text.indexOf('"', at + 1)
      while (close >= 0 && text[close + 1] === '"') close = text.indexOf('"', close + 2)
      let next = close + 1
      while (text[next] === ' ') next++
      if (close >= 0 && isBoundary(next)) {
        cell = text.slice(at + 1, close).replaceAll('""', '"')
        at = next
      }
    }
    const from = at
    while (!isBoundary(at)) at++
    cells.push((cell ?? text.slice(from, at)).trim())
    if (text[at] !== delimiter) return { cells, end: at }
  }
}

/**
 * Detects the table's delimiter. Each candidate is scored by the number of lines in which it separates a CID into its
 * own cell. Returns undefined if the best candidate works for fewer than half of the lines.
 */
function delimiterOf (lines: readonly string[]): string | undefined {
  const scores = delimiters.map((delimiter) =>
    lines.filter((line) => {
      const { cells } = splitRow(line, 0, delimiter)
      return cells.length > 1 && cells.some((cell) => cell.split(/[\s,;|]+/).every(hasCid))
    }).length
  )
  const best = Math.max(...scores)
  return best > 0 && best * 2 >= lines.length ? delimiters[scores.indexOf(best)] : undefined
}

/** Truncates a line for use in layout detection, without cutting a CID in half. */
const clipped = (line: string): string =>
  line.length > sampleWidth ? line.slice(0, sampleWidth).replace(/[,;|\t ][^,;|\t ]{0,200}$/, '') : line

/** Returns the first lines that contain a CID. */
function sampleOf (text: string): string[] {
  const lines: string[] = []
  for (let at = 0; at < text.length && lines.length < sampleLines;) {
    const end = lineEnd(text, at)
    const line = text.slice(at, end)
    if (hasCid(line)) lines.push(clipped(line))
    at = end + 1
  }
  return lines
}

/** The columns of a table, and the header that currently applies to them. */
class Columns {
  readonly cid: number
  /** True if every non-empty cell in the sampled rows is a CID. */
  readonly hasOnlyCids: boolean
  /** Columns that may hold names, best first. */
  readonly #labels: readonly number[]
  #header: readonly string[] = []
  #label: number | undefined

  constructor (rows: ReadonlyArray<readonly string[]>) {
    const width = Math.max(0, ...rows.map((cells) => cells.length))
    const columns = Array.from({ length: width }, (_, column) => rows.map((cells) => cells[column] ?? ''))
    const cids = columns.map((cells) => cells.filter(isCid).length)
    this.cid = cids.indexOf(Math.max(...cids))
    this.hasOnlyCids = rows.every((cells) => cells.every((cell) => cell === '' || isCid(cell)))
    const scores = columns.map((cells) => {
      const names = cells.filter((cell) => !isUnlikelyName(cell) && !looksLikeCid(cell))
      // A column with the same value in every row does not hold names.
      return names.length > 2 && new Set(names).size === 1 ? 0 : names.length
    })
    this.#labels = [...scores.keys()].filter((column) => column !== this.cid && scores[column] !== 0)
      .sort((a, b) => (scores[b] ?? 0) - (scores[a] ?? 0)).slice(0, 20)
    this.#label = this.#labels[0]
  }

  get hasHeader (): boolean {
    return this.#header.length > 0
  }

  /**
   * Checks whether a row without CIDs is a header row, and if so makes it the current header. Concatenated files can
   * contain several header rows.
   */
  takeHeader (cells: readonly string[], isAboveData: boolean): boolean {
    const title = cells[this.cid] ?? ''
    const isHeader = cells.some(isMainCidKey)
      || (cells.some(isCidKey) && cells.every((cell) => !isUnlikelyName(cell) && !looksLikeCid(cell)))
      || cells.every((cell, column) => cell === this.#header[column])
      || (isAboveData && title !== '' && !looksLikeCid(title) && !isCidKey(this.#header[this.cid] ?? '')
        && (cells.filter((cell) => cell !== '').length > 1 || isCidKey(title)))
    if (!isHeader) return false
    this.#header = cells.map((cell) => cell.replace(/^#\s*(?=\S)/, '').slice(0, 200))
    this.#label = this.#header.some(isNameKey)
      ? undefined
      : this.#labels.find((column) => !otherTitle.test(cells[column] ?? '') && !isCidKey(cells[column] ?? ''))
    return true
  }

  valuesOf (cells: readonly string[]): Value[] {
    const values: Value[] = []
    for (const [column, text] of cells.entries()) {
      const title = this.#header[column] ?? ''
      if (text === '' && title === '' && column !== this.cid) continue
      const field = `column ${column + 1}${title === '' ? '' : ` (${title})`}`
      // Ignore the title of a "name" column if the cell holds a CID and the row has a different number of cells than
      // the header. The row may belong to another table, so the CID must not be mistaken for a pin name.
      const key = cells.length !== this.#header.length && isNameKey(title) && isCid(text) ? '' : title
      // Two stray quotation marks can turn several rows into one multi-line cell. Never treat such a cell as a name,
      // because that would hide its CIDs.
      const mayHideRows = text.includes('\n') && hasCid(text) && !text.split(/\s+/).every(isCid)
      values.push(
        mayHideRows
          ? { field, key: '', text, byDefault: 'never' }
          : { field, key, text, isLabel: column === this.#label }
      )
    }
    return values
  }
}

/** Returns true if the line is a CID, or begins with one, after optional `#` signs or a list marker. */
const startsWithCid = (line: string): boolean => isCid(/^[\s#*-]*([^\s,;|]*)/.exec(line)?.[1] ?? '')

/**
 * Yields the entries of non-JSON text. `firstLine` is the line number at which `text` starts in the input. Line breaks
 * must be LF.
 */
export function* tableEntries (text: string, firstLine: number): Generator<Entry> {
  const all = sampleOf(text)
  if (all.length > 0 && isYaml(all, text.slice(0, sampleWidth))) return yield* yamlEntries(text, firstLine)
  const sample = all.filter((line) => listingEntry(line, 0) === undefined && !/^#[\s#]/.test(line))
  const delimiter = delimiterOf(sample)
  const columns = new Columns(delimiter === undefined ? [] : sample.map((line) => splitRow(line, 0, delimiter).cells))
  const isClusterListing = all.some(isClusterLine)
  // Decide whether the text is a list or prose. A line without a CID is an error in a list, but normal in prose.
  const isList = sample.every((line) => startsWithCid(line) && !line.includes(']('))
  let isAboveData = true
  for (let at = 0, next = firstLine; at < text.length;) {
    const [start, line] = [at, next++]
    const raw = text.slice(start, lineEnd(text, start))
    at += raw.length + 1
    if (!/[\p{L}\p{N}]/u.test(raw)) continue
    if (delimiter === undefined && isCommonCid(raw)) {
      yield { line, group: 'text', values: [{ field: 'text', key: 'cid', text: raw }] }
      continue
    }
    const isMarked = /^\s*#/.test(raw)
    const listed = isMarked ? undefined : listingEntry(raw, line)
    const asText = { field: 'text', key: 'cid', text: raw.trim() }
    if (listed !== undefined) yield listed
    else if (isMarked && startsWithCid(raw)) yield { line, group: 'comments', values: [asText], comment: 'yes' }
    else if (isClusterListing && /^\w+ \| /.test(raw)) {
      yield { line, group: 'text', values: [{ ...asText, byDefault: 'never' }] }
    } else if (delimiter !== undefined && (raw.includes(delimiter) || (columns.cid === 0 && !/[\s,;|]/.test(raw)))) {
      const { cells, end } = splitRow(text, start, delimiter)
      next += countLines(text.slice(start, end))
      at = end + 1
      const hasCids = cells.some(hasCid)
      if (!hasCids && (columns.takeHeader(cells, isAboveData) || isMarked)) continue
      isAboveData &&= !hasCids
      const comment = isMarked ? 'maybe' : undefined
      if (hasCids && columns.hasOnlyCids && !columns.hasHeader) {
        yield* textEntries(cells.join(' '), line, all.length === 1)
      } else yield { line, group: 'text', values: columns.valuesOf(cells), comment }
    } else if (!hasCid(raw)) {
      const isExpected = isMarked || /^\s/.test(raw) && !looksLikeCid(raw.trim()) || isMainCidKey(raw.trim())
      if (!isExpected && (isList || delimiter !== undefined) || /(?:^|\s)(?:\/ipns\/|ipns:\/\/)/.test(raw)) {
        yield { line, group: 'text', values: [asText] }
      }
    } else if (/^\s*#+\s/.test(raw) && !raw.includes('/')) {
      // The line is a comment or a heading that mentions a CID. The CID is not used by default.
      yield { line, group: 'comments', values: [{ ...asText, byDefault: 'never' }] }
    } else {
      // The line may come from an appended table with a different delimiter, so detect its delimiter separately.
      const other = /[\t,;|]/.test(raw) ? delimiterOf([clipped(raw)]) : undefined
      const words = other === undefined ? raw : splitRow(raw, 0, other).cells.join(' ')
      for (const entry of textEntries(words, line, all.length === 1)) {
        yield isMarked ? { ...entry, comment: 'maybe' } : entry
      }
    }
  }
}
