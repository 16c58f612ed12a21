/** Decodes an ignore file. A line that is lost would expose the files that it names, so any doubt is reported. */
import { errorText } from '../../../src/base/component.ts'
import { nameOfBytes } from '../../../src/base/encoding/file-names.ts'
import { decodeText } from '../../../src/base/input/text.ts'

export interface IgnoreLines {
  readonly lines: readonly string[]
  /** The reason why some lines may be missing or garbled. */
  readonly problem?: string | undefined
}

/**
 * A lone `\r` counts as a line break only if the file has no `\n`. Otherwise it may be part of a pattern, because macOS
 * has files named `Icon\r`. A byte-order mark inside the text starts another file that was appended to it.
 */
const linesOf = (text: string): readonly string[] => text.split(text.includes('\n') ? /\r?\n|\uFEFF/ : /[\r\uFEFF]/)

/** Returns true if a file in UTF-16 has a part with one byte for each character, such as a line that `echo` has added. */
function hasSingleBytes (bytes: Buffer, text: string): boolean {
  const end = bytes.subarray(bytes.lastIndexOf(0) + 1).toString('latin1')
  // Such bytes decode as East Asian characters, and their line feed as the upper half of one more character.
  return /[ -~]\r?\n$|^\n?[ -~]{4,}$/.test(end) || /[\u2020-\u7e7e][\u0a0d\u0a20-\u0a7e]|\u0a00|\u0d00/.test(text)
}

export function decodeIgnoreFile (bytes: Buffer, path: string): IgnoreLines {
  // Preserve the bytes that are invalid in UTF-8, as is done for file names.
  if (!bytes.includes(0) && !/^(?:fffe|feff)/.test(bytes.toString('hex', 0, 2))) {
    return { lines: linesOf(nameOfBytes(bytes)) }
  }
  try {
    const text = decodeText(bytes, path)
    const isMixed = hasSingleBytes(bytes, text)
    return { lines: linesOf(text), ...isMixed && { problem: `${path}: is only partly in UTF-16: save it as UTF-8` } }
  } catch (error) {
    return { lines: linesOf(nameOfBytes(bytes.filter((byte) => byte !== 0 && byte < 0xfe))), problem: errorText(error) }
  }
}
