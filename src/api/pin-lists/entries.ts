/**
 * Yields the entries of a pin list. A list may mix JSON values and other text in any order, so it is first split into
 * these parts.
 */
import { isObject } from '../../base/encoding/object-fields.ts'
import { locateJsonError } from '../../base/input/json-error-position.ts'
import type { Entry } from './entry.ts'
import { recordsIn } from './records.ts'
import { countLines, tableEntries } from './table.ts'

/** Matches the start of a JSON object or array. Does not match a Markdown link, a log prefix or a name in brackets. */
const opener = String.raw`(?:\[\s{0,200}){0,32}(?:\{\s{0,200}(?:["'}]|\w{1,200}\s?:)|\[\s{0,200}(?:["\]]|null\b))`
const jsonHere = new RegExp(String.raw`[\s,]*(?=${opener})`, 'y')
const jsonOnLaterLine = new RegExp(String.raw`\n(?=${opener})`, 'g')

/**
 * Returns the offset just after the JSON value that begins at `start`. If the value is malformed, returns the offset at
 * which it is clearly no longer JSON.
 */
function valueEnd (text: string, start: number): number {
  let depth = 0
  let isString = false
  let previous = ''
  for (let at = start; at < text.length; at++) {
    const character = text.charAt(at)
    if (character === '\n' && (isString || (text[at + 1] === '{' && !'[,:'.includes(previous)))) return at
    if (isString) {
      if (character === '\\') at++
      else isString = character !== '"'
    } else if (character === '"') isString = true
    else if (character === '{' || character === '[') depth++
    else if ((character === '}' || character === ']') && --depth === 0) return at + 1
    if (character > ' ') previous = character
  }
  return text.length
}

function parsed (json: string): unknown {
  try {
    return JSON.parse(json) as unknown
  } catch {
    return undefined
  }
}

/**
 * Searches for `pattern` from offset `start`, and returns the offset just after the match, or undefined if there is no
 * match.
 */
function matchEnd (pattern: RegExp, text: string, start: number): number | undefined {
  pattern.lastIndex = start
  return pattern.test(text) ? pattern.lastIndex : undefined
}

/**
 * Matches further text on the same line after a closing bracket. Such text suggests that the brackets belong to a table
 * row or a sentence, not to JSON.
 */
const moreText = /[ \t,;|]*[^\s,[\]{}]/y

/** Yields the entries of a pin list. Line breaks in `text` must already be normalized to LF. */
export function* entriesIn (text: string): Generator<Entry> {
  let [line, lineStart] = [1, 0]
  /** The text before this offset has been read. */
  let done = 0
  const advance = (to: number): void => {
    const part = text.slice(done, to)
    line += countLines(part)
    if (part.includes('\n')) lineStart = done + part.lastIndexOf('\n') + 1
    done = to
  }
  for (let at = 0; at < text.length;) {
    const start = (at === done ? matchEnd(jsonHere, text, at) : undefined) ?? matchEnd(jsonOnLaterLine, text, at)
    if (start === undefined) break
    at = valueEnd(text, start)
    const json = text.slice(start, at)
    const value = parsed(json)
    if (!json.includes('\n') && json.length < 40 && matchEnd(moreText, text, at) !== undefined) continue
    if (/\w/.test(text.slice(done, start))) yield* tableEntries(text.slice(done, start), line)
    advance(start)
    if (value === undefined) {
      const { place, isEnd } = locateJsonError(json, { line, column: start - lineStart + 1 })
      const error = `not valid JSON: ${isEnd ? 'unexpected end of input at' : 'syntax error at'} ${place}`
      yield { line, group: '', values: [], error, isSyntaxError: true }
      // After invalid JSON, skip ahead to the next JSON value, so that the rest of the invalid text is not parsed as a
      // table. Any CIDs in the skipped text are later reported to the user as unexplained.
      at = matchEnd(jsonOnLaterLine, text, at) ?? text.length
    } else if (isObject(value) && Boolean(value['error']) && !('cid' in value)) {
      yield { line, group: '', values: [], error: `expected a list, but got an error response: ${json.slice(0, 200)}` }
    } else yield* recordsIn(value, line)
    advance(at)
  }
  yield* tableEntries(text.slice(done), line)
}
