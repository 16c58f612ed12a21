/** A template tag for HTML that escapes every interpolated string. */
import { escapeHtml } from '../../../../../src/base/encoding/html.ts'

export class Html {
  readonly text: string

  constructor (text: string) {
    this.text = text
  }
}

type Part = string | false | Html | readonly Html[]

function textOf (part: Part): string {
  if (part === false) return ''
  if (typeof part === 'string') return escapeHtml(part)
  return part instanceof Html ? part.text : part.map(textOf).join('\n')
}

export const html = (strings: TemplateStringsArray, ...parts: readonly Part[]): Html =>
  new Html(strings.map((text, index) => text + textOf(parts[index] ?? false)).join(''))
