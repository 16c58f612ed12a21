/** Encodes and decodes the subset of server-sent events (HTML standard, section 9.2) that the API uses. */
import { DecodeError } from '../../base/errors.ts'

export interface SentEvent {
  readonly type: string
  readonly data: string
}

/** Maximum size of a received event, in characters. */
const maxEvent = 16 * 2 ** 20
const lineEnds = /\r\n|\n|\r/g
const encoder = new TextEncoder()

/** Encodes one event. The data must not contain line breaks, which holds for compact JSON. */
export const encodeSentEvent = ({ type, data }: SentEvent): Uint8Array =>
  encoder.encode(`event: ${type}\ndata: ${data}\n\n`)
/** Encodes a comment line, which an `EventSource` ignores. */
export const encodeComment = (text: string): Uint8Array => encoder.encode(`: ${text}\n\n`)

/** The `type` with which `sentEvents` yields a comment. No event has an empty type. */
export const commentType = ''

/** Yields events and comments as they arrive. Throws DecodeError if an event exceeds the size limit. */
export async function* sentEvents (body: AsyncIterable<Uint8Array>): AsyncGenerator<SentEvent> {
  const decoder = new TextDecoder()
  /**
   * The chunks of the current, unfinished line. They are joined only when the line ends, which avoids copying a long
   * line once per chunk.
   */
  let held: string[] = []
  let length = 0
  let type = ''
  let data: string[] = []
  let size = 0
  for await (const chunk of body) {
    const text = decoder.decode(chunk, { stream: true })
    // A trailing carriage return may be the first half of a CRLF.
    const endsWithCr = held.at(-1)?.endsWith('\r') === true
    held.push(text)
    length += text.length
    if (size + length > maxEvent) throw new DecodeError('a server-sent event exceeds the size limit')
    if (!endsWithCr && !/[\r\n]/.test(text)) continue
    const rest = held.join('')
    let from = 0
    for (let match = lineEnd(rest, from); match !== undefined; match = lineEnd(rest, from)) {
      const line = rest.slice(from, match.at)
      from = match.next
      if (line === '') {
        if (data.length > 0) yield { type: type === '' ? 'message' : type, data: data.join('\n') }
        ;[type, data, size] = ['', [], 0]
        continue
      }
      size += line.length
      const colon = line.indexOf(':')
      const [field, value] = colon < 0 ? [line, ''] : [line.slice(0, colon), line.slice(colon + 1).replace(/^ /, '')]
      if (field === '') yield { type: commentType, data: value }
      else if (field === 'event') type = value
      else if (field === 'data') data.push(value)
    }
    held = [rest.slice(from)]
    length = rest.length - from
  }
}

function lineEnd (text: string, from: number): { readonly at: number, readonly next: number } | undefined {
  lineEnds.lastIndex = from
  const match = lineEnds.exec(text)
  if (match === null || (match[0] === '\r' && match.index + 1 === text.length)) return undefined
  return { at: match.index, next: match.index + match[0].length }
}
