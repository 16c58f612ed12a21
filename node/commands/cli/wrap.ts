/** Wraps text for a terminal. Words are never split, so that CIDs, addresses and links can be copied. */

/** The width of help texts, and of a terminal that does not report its size. */
export const defaultColumns = 80

/** Matches a word with the spaces before it. A short quoted text, such as a command, counts as one word. */
const word = / *(?:\(?(?:"[^"]{1,60}"|`[^`]{1,40}`)\S*|[^ ]+)/g
/** Matches the part of a line that sets its hanging indent: leading spaces, plus a list marker or a first column. */
const lead = /^ *(?:(?:-|\d+\.) |\S.{0,22}? {2,}(?=\S))?/

/** Fills lines with `parts`, which start with their separating spaces. Later lines are indented by `indent`. */
function fill (parts: readonly string[], width: number, indent: number): string[] {
  const lines = ['']
  for (const part of parts) {
    const last = lines.pop() ?? ''
    if (last.length <= indent || last.length + part.length <= width) lines.push(last + part)
    else lines.push(last, ' '.repeat(indent) + part.trimStart())
  }
  return lines
}

/**
 * Wraps one line between words. By default, continuation lines are indented to align with the text of a list item, or
 * with the second column of a two-column row.
 */
export const wrapLine = (line: string, width: number, indent = lead.exec(line)?.[0].length ?? 0): readonly string[] =>
  line.length <= width ? [line] : fill(line.match(word) ?? [], width, indent)

/** Wraps every line of `text`. Table rows, with ` | ` between their cells, are wrapped between cells if possible. */
export const wrap = (text: string, width: number): string =>
  text.split('\n').flatMap((line) => {
    if (line.length <= width || !line.includes(' | ')) return wrapLine(line, width)
    const indent = line.search(/\S/) + 2
    return fill(line.split(/(?= \| )/), width, indent).flatMap((part) => wrapLine(part.trimEnd(), width, indent + 2))
  }).join('\n')
