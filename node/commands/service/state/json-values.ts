/** Streams objects from JSON text, either concatenated (as `state export` writes them) or in arrays. */
import { DecodeError } from '../../../../src/base/errors.ts'
import type { TextPosition } from '../../../../src/base/input/json-error-position.ts'
import { locateJsonError } from '../../../../src/base/input/json-error-position.ts'

const maxLength = 1 << 20

/** Hint added to the error if a line starts like a CID. */
const cidListHint = '. To pin a list of CIDs, start pinswarm and run: pinswarm pin add --from FILE'

/** The text of an object and its start position. */
export interface JsonPiece {
  readonly text: string
  readonly place: TextPosition
}

/**
 * Creates the error for an unterminated object. If the object's text contains a syntax error, reports that error
 * instead, because the usual cause is a missing quote.
 */
function unterminated (text: string, place: TextPosition, reason: string): DecodeError {
  const fault = locateJsonError(text, place)
  return new DecodeError(
    fault.isEnd
      ? `${reason} that begins at line ${place.line} column ${place.column}`
      : `not valid JSON at ${fault.place}`
  )
}

/**
 * Yields the text of each top-level object. Throws DecodeError if anything other than whitespace, array brackets and
 * commas appears between objects.
 */
export async function* jsonObjects (chunks: AsyncIterable<string>): AsyncGenerator<JsonPiece> {
  let [line, column] = [1, 0]
  let place: TextPosition = { line, column }
  let pending = ''
  let [depth, lists] = [0, 0]
  let inText = false
  let escaped = false
  for await (const chunk of chunks) {
    let from = 0
    for (let at = 0; at < chunk.length; at++) {
      const character = chunk[at] ?? ''
      column++
      if (character === '\n') {
        line++
        column = 0
      }
      if (depth === 0) {
        if (character === '{') {
          depth = 1
          from = at
          place = { line, column }
        } else if (character === '[') lists++
        else if (character === ']' && lists > 0) lists--
        else if (!(lists > 0 && character === ',') && !/[\s\uFEFF]/.test(character)) {
          throw new DecodeError(
            `expected a JSON object, found ${JSON.stringify(character)} at line ${line} column ${column}${
              /[bQkz]/.test(character) && column === 1 ? cidListHint : ''
            }`
          )
        }
      } else if (inText) {
        if (escaped) escaped = false
        else if (character === '\\') escaped = true
        else if (character === '"') inText = false
      } else if (character === '"') inText = true
      else if (character === '{') depth++
      else if (character === '}' && --depth === 0) {
        yield { text: pending + chunk.slice(from, at + 1), place }
        pending = ''
      }
    }
    if (depth > 0) pending += chunk.slice(from)
    if (pending.length > maxLength) {
      throw unterminated(pending, place, `more than ${maxLength} characters in the object`)
    }
  }
  if (depth > 0) throw unterminated(pending, place, 'unexpected end of input in the object')
  if (lists > 0) throw new DecodeError('unexpected end of input in an array')
}
