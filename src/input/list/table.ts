/**
 * Reads text that is not JSON, line by line: tables with any usual delimiter, program output and free text.
 *
 * CSV libraries treat a stray quotation mark as the start of a field that runs over the following rows. Here a field is
 * quoted only if it is also closed correctly.
 */
import { hasCid, isCid, isCommonCid, looksLikeCid } from './cids.ts'
import type { Entry, Value } from './entry.ts'
import { isCidKey, isMainCidKey, isNameKey, isNoName } from './entry.ts'
import { isClusterLine, listingEntry, textEntries } from './lines.ts'
import { isYaml, yamlEntries } from './yaml.ts'

const delimiters = ['\t', ',', ';', '|']
/** The layout is inferred from this many lines with CIDs, and from this many characters of each. */
const sampleLines = 200
const sampleWidth = 4096
/** Titles of columns that hold text, but not names. */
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

/** Returns the delimiter that isolates a CID in the most lines, if it does so in half of them. */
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

/** Shortens a line for the sample, without leaving half a CID at its end. */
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
  /** No cell of the sample holds anything but CIDs. */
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
      const names = cells.filter((cell) => !isNoName(cell) && !looksLikeCid(cell))
      // The same word in every row is not a name.
      return names.length > 2 && new Set(names).size === 1 ? 0 : names.length
    })
    this.#labels = [...scores.keys()].filter((column) => column !== this.cid && scores[column] !== 0)
      .sort((a, b) => (scores[b] ?? 0) - (scores[a] ?? 0)).slice(0, 20)
    this.#label = this.#labels[0]
  }

  get hasHeader (): boolean {
    return this.#header.length > 0
  }

  /** Adopts a row without CIDs as the header if it is one. A header can recur where files were concatenated. */
  takeHeader (cells: readonly string[], isAboveData: boolean): boolean {
    const title = cells[this.cid] ?? ''
    const isHeader = cells.some(isMainCidKey)
      || (cells.some(isCidKey) && cells.every((cell) => !isNoName(cell) && !looksLikeCid(cell)))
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
      // A row of another width may come from another table, so its titles must not hide a CID.
      const key = cells.length !== this.#header.length && isNameKey(title) && isCid(text) ? '' : title
      // Two stray quotation marks can enclose whole rows, so CIDs in a multi-line cell are never taken for a name.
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

/** Yields the entries of a text that begins on `firstLine`. Its line breaks are LF. */
export function* tableEntries (text: string, firstLine: number): Generator<Entry> {
  const all = sampleOf(text)
  if (all.length > 0 && isYaml(all, text.slice(0, sampleWidth))) return yield* yamlEntries(text, firstLine)
  const sample = all.filter((line) => listingEntry(line, 0) === undefined && !/^#[\s#]/.test(line))
  const delimiter = delimiterOf(sample)
  const columns = new Columns(delimiter === undefined ? [] : sample.map((line) => splitRow(line, 0, delimiter).cells))
  const isClusterListing = all.some(isClusterLine)
  // Running text has many lines without a CID. In a list, such a line is an error.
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
      // A remark that mentions a CID, or a heading that lists one.
      yield { line, group: 'comments', values: [{ ...asText, byDefault: 'never' }] }
    } else {
      // A line from another table may have been appended.
      const other = /[\t,;|]/.test(raw) ? delimiterOf([clipped(raw)]) : undefined
      const words = other === undefined ? raw : splitRow(raw, 0, other).cells.join(' ')
      for (const entry of textEntries(words, line, all.length === 1)) {
        yield isMarked ? { ...entry, comment: 'maybe' } : entry
      }
    }
  }
}
