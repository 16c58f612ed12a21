/** Parses kubo's small HTTP/1.1 responses. The parser is strict, so that a response is never matched to the wrong request. */
import { DecodeError } from '../../src/errors.ts'

/** Maximum size of a response with its headers, in bytes. */
const maxSize = 80 * 1024

export interface ParsedReply {
  readonly status: number
  readonly body: string
  /** The offset after the response. */
  readonly end: number
}

const invalid = (what: string): DecodeError => new DecodeError(`IPFS response has an invalid ${what}`)

/**
 * Parses the response at the start of `text`, which has one character per byte. Returns undefined if it is incomplete.
 * `isEnded` is true if the server has closed the connection. Throws DecodeError.
 */
export function parseReply (text: string, isEnded: boolean): ParsedReply | undefined {
  const reply = parse(text, isEnded)
  if ((reply?.end ?? text.length) > maxSize) {
    throw new DecodeError(`IPFS response exceeds the limit of ${maxSize} bytes`)
  }
  return reply
}

function parse (text: string, isEnded: boolean): ParsedReply | undefined {
  const headEnd = text.indexOf('\r\n\r\n')
  if (headEnd < 0) return undefined
  const head = text.slice(0, headEnd + 2)
  const start = headEnd + 4
  const status = Number(/^HTTP\/1\.[01] ([2-5]\d\d)[ \r]/.exec(head)?.[1])
  if (Number.isNaN(status)) throw invalid('status line')
  if (status === 204 || status === 304) return { status, body: '', end: start }
  const encoding = /\ntransfer-encoding:(.*)/i.exec(head)?.[1]
  if (encoding !== undefined) {
    if (encoding.trim().toLowerCase() !== 'chunked') throw invalid('transfer encoding')
    return parseChunks(status, text, start)
  }
  const length = /\ncontent-length:(.*)/i.exec(head)?.[1]
  if (length === undefined) return isEnded ? { status, body: text.slice(start), end: text.length } : undefined
  if (!/^\s*\d+\s*$/.test(length)) throw invalid('length')
  const end = start + Number(length)
  return end > text.length ? undefined : { status, body: text.slice(start, end), end }
}

function parseChunks (status: number, text: string, start: number): ParsedReply | undefined {
  for (let at = start, body = '';;) {
    const lineEnd = text.indexOf('\r\n', at)
    if (lineEnd < 0) return undefined
    const size = Number.parseInt(/^([0-9a-f]{1,8})(?:;|$)/i.exec(text.slice(at, lineEnd))?.[1] ?? '', 16)
    if (Number.isNaN(size)) throw invalid('chunk size')
    if (size === 0) {
      const trailersEnd = text.indexOf('\r\n\r\n', lineEnd)
      return trailersEnd < 0 ? undefined : { status, body, end: trailersEnd + 4 }
    }
    at = lineEnd + size + 4
    if (at > text.length) return undefined
    if (!text.startsWith('\r\n', at - 2)) throw invalid('chunk end')
    body += text.slice(lineEnd + 2, at - 2)
  }
}
