/**
 * Locates JSON syntax errors. The messages of `JSON.parse` cannot be used for this, because V8 includes a position only
 * for some errors and other engines use a different format.
 */
import { Tokenizer, TokenParser } from '@streamparser/json'

const pieceBytes = 4096

/**
 * Returns the offset of the first JSON syntax error, accurate to `step` bytes. If the error is an unexpected token, the
 * offset is that of the token's start. The caller must ensure that the bytes before `from` contain no error.
 */
function errorOffset (bytes: Uint8Array, from: number, step: number): number {
  const tokenizer = new Tokenizer()
  const parser = new TokenParser({ paths: [], keepStack: false })
  let word: number | undefined
  tokenizer.onToken = (token) => {
    try {
      parser.write(token)
    } catch (error) {
      word = token.offset
      throw error
    }
  }
  let at = from
  try {
    tokenizer.write(bytes.subarray(0, from))
    for (; at < bytes.length; at += step) tokenizer.write(bytes.subarray(at, at + step))
  } catch {
    return word ?? at
  }
  return bytes.length
}

export interface TextPosition {
  readonly line: number
  readonly column: number
}

/**
 * Returns the position of the syntax error in invalid JSON, such as `line 3 column 17`. `isEnd` is true if the only
 * error is that the text ends too soon. `start` is the position at which the text starts in its file.
 */
export function locateJsonError (
  text: string,
  start: TextPosition = { line: 1, column: 1 }
): { readonly place: string, readonly isEnd: boolean } {
  const bytes = new TextEncoder().encode(text)
  const at = errorOffset(bytes, errorOffset(bytes, 0, pieceBytes), 1)
  const lines = new TextDecoder().decode(bytes.subarray(0, at)).split(/\r\n|[\r\n]/)
  const before = (lines.at(-1) ?? '').length
  return {
    place: `line ${start.line + lines.length - 1} column ${lines.length === 1 ? start.column + before : before + 1}`,
    isEnd: at === bytes.length
  }
}
