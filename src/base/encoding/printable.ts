/** Escapes untrusted strings, such as pin, peer and file names, for terminals and line-based text. */

/**
 * Matches control characters, line separators, bidirectional controls and lone surrogates. Lone surrogates stand for
 * invalid UTF-8 bytes in file names (see `encoding/file-names.ts`).
 */
const unsafe = /[\p{Cc}\p{Zl}\p{Zp}\p{Bidi_Control}\p{Cs}]/gu
const short: Readonly<Record<string, string>> = { '\n': '\\n', '\r': '\\r', '\t': '\\t' }

function escaped (character: string): string {
  const code = character.charCodeAt(0)
  const isByte = code < 0x80 || (code >= 0xdc80 && code <= 0xdcff)
  return short[character]
    ?? (isByte ? `\\x${(code & 0xff).toString(16).padStart(2, '0')}` : `\\u${code.toString(16).padStart(4, '0')}`)
}

/**
 * Replaces unsafe characters with escapes such as `\x1b` and `\u202e`, so that the string prints as one line and cannot
 * control the terminal. Line breaks are escaped too.
 */
export const printable = (text: string): string => text.replace(unsafe, escaped)

/** Like `printable`, but keeps line feeds and tabs. Use it for text that is already formatted into lines. */
export const printableLines = (text: string): string =>
  text.replace(unsafe, (character) => character === '\n' || character === '\t' ? character : escaped(character))
