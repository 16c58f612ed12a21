/** One HTTP exchange of Node's server as the API sees it. */
import type { IncomingMessage, ServerResponse } from 'node:http'
import type { Writable } from 'node:stream'
import { setImmediate as turn } from 'node:timers/promises'
import type { ApiRequest, ApiResponse, HeaderList } from '../../src/api/http/response.ts'
import { hasStatusLine } from '../../src/api/http/stream.ts'
import type { Turns } from './turns.ts'
import { Upload } from './upload.ts'

/** Headers or trailers as they came. Node decodes their values as Latin-1, but they may be UTF-8. */
export const pairsOf = (raw: readonly string[]): HeaderList =>
  Array.from(
    { length: raw.length / 2 },
    (_, index) => [raw[2 * index] ?? '', Buffer.from(raw[2 * index + 1] ?? '', 'latin1').toString()] as const
  )

/**
 * The request. It is a class because of memory: for an object literal with a getter, V8 keeps a shape that holds the
 * whole request until the next full garbage collection.
 */
export class NodeRequest implements ApiRequest {
  readonly method: string
  readonly url: string
  readonly headers: ApiRequest['headers']
  readonly body: Upload | null
  readonly remoteAddress: string | undefined
  readonly signal: AbortSignal
  readonly #incoming: IncomingMessage

  /** `invite` tells a client that waits for it to send the body. */
  constructor (incoming: IncomingMessage, signal: AbortSignal, invite?: () => void) {
    const { method = 'GET', url = '', headers } = incoming
    const hasBody = headers['transfer-encoding'] !== undefined || (headers['content-length'] ?? '0') !== '0'
    this.method = method
    this.url = `http://localhost${url.startsWith('/') ? url : url.replace(/^(?:https?:\/\/[^/?]*)?\/?/i, '/')}`
    this.headers = {
      get: (name) => {
        const value = headers[name]
        return value === undefined ? null : Array.isArray(value) ? value.join(', ') : value
      }
    }
    this.body = hasBody ? new Upload(incoming, invite) : null
    this.remoteAddress = incoming.socket.remoteAddress
    this.signal = signal
    this.#incoming = incoming
  }

  get headerList (): HeaderList {
    return pairsOf(this.#incoming.rawHeaders)
  }
}

/** What may stand in a header as it is. */
const plainText = /^[\x20-\x7e]*$/
/** Text for a header or trailer: UTF-8 bytes as Node wants them, no control characters. */
export const headerText = (text: string): string =>
  // eslint-disable-next-line no-control-regex -- they are what is removed
  plainText.test(text) ? text : Buffer.from(text.replaceAll(/[\u0000-\u001f\u007f]+/g, ' ')).toString('latin1')

/** Resolves when more can be written, or never will be. */
export const drained = async (outgoing: Writable): Promise<void> =>
  await new Promise((resolve) => {
    const done = (): void => {
      outgoing.off('drain', done)
      outgoing.off('close', done)
      resolve()
    }
    outgoing.on('drain', done)
    outgoing.on('close', done)
  })

const maxBatch = 65_536

/** Joins small chunks of one turn of the loop into one write. */
class Batch {
  readonly #outgoing: ServerResponse
  #chunks: Uint8Array[] = []
  #size = 0
  #isScheduled = false

  constructor (outgoing: ServerResponse) {
    this.#outgoing = outgoing
  }

  /** False when the socket has enough for now. */
  push (chunk: Uint8Array): boolean {
    this.#chunks.push(chunk)
    this.#size += chunk.length
    if (this.#size >= maxBatch) return this.flush()
    if (!this.#isScheduled) {
      this.#isScheduled = true
      setImmediate(() => {
        this.#isScheduled = false
        this.flush()
      })
    }
    return true
  }

  flush (): boolean {
    const chunks = this.#chunks
    if (chunks.length === 0 || this.#outgoing.destroyed) return true
    this.#chunks = []
    this.#size = 0
    return this.#outgoing.write(chunks.length === 1 ? chunks[0] : Buffer.concat(chunks))
  }
}

/** Bytes of a long answer after which the event loop gets a turn, so that new requests are answered. */
const pieceSize = 16_384
/** Bytes of a long answer after which it also waits for requests that take longer than one turn. */
const patientSize = 49_152

async function sendBody (outgoing: ServerResponse, body: AsyncIterable<Uint8Array>, turns: Turns): Promise<number> {
  const batch = new Batch(outgoing)
  let [sent, turned, waited] = [0, 0, 0]
  for await (const chunk of body) {
    if (outgoing.destroyed) break
    sent += chunk.length
    if (!batch.push(chunk) || outgoing.writableNeedDrain) await drained(outgoing)
    if (sent - turned < pieceSize) continue
    turned = sent
    if (sent - waited < patientSize) {
      await turn()
      continue
    }
    waited = sent
    await turns.next()
  }
  batch.flush()
  return sent
}

/**
 * Sends the answer and returns the number of bytes of its body. Between the pieces of a long one, other requests have
 * their `turns`. `beforeEnd` runs when all but the end of the answer is sent.
 *
 * Rejects when a body fails after its headers were sent. The connection must then be cut, or the client takes the
 * answer for complete.
 */
export async function send (
  outgoing: ServerResponse,
  answer: ApiResponse,
  turns: Turns,
  beforeEnd: () => Promise<void>
): Promise<number> {
  const grouped = new Map<string, string | string[]>()
  for (const [name, value] of answer.headers) {
    const before = grouped.get(name)
    grouped.set(name, before === undefined ? headerText(value) : [before, headerText(value)].flat())
  }
  const { body } = answer
  // Node throws when an answer that is not chunked announces trailers. HTTP/1.0, which nginx speaks by default, has no
  // chunks.
  const isChunked = outgoing.req.httpVersion !== '1.0'
  if (!isChunked || body === undefined || typeof body === 'string' || body instanceof Uint8Array) {
    grouped.delete('Trailer')
  }
  for (const [name, value] of grouped) outgoing.setHeader(name, value)
  outgoing.statusCode = answer.status
  if (body === undefined) {
    // The headers of a HEAD response describe the body that GET would send.
    const isEmpty = answer.status !== 204 && answer.status !== 304 && outgoing.req.method !== 'HEAD'
    if (isEmpty) outgoing.setHeader('Content-Length', 0)
    if (!outgoing.req.complete) outgoing.flushHeaders()
    await beforeEnd()
    outgoing.end()
    return 0
  } else if (typeof body === 'string' || body instanceof Uint8Array) {
    const length = Buffer.byteLength(body)
    outgoing.setHeader('Content-Length', length)
    if (outgoing.req.complete) {
      outgoing.end(body)
      return length
    }
    outgoing.write(body)
    await beforeEnd()
    outgoing.end()
    return length
  } else {
    outgoing.flushHeaders()
    const length = await sendBody(outgoing, body, turns)
    if (outgoing.destroyed) return length
    await beforeEnd()
    const trailers = await answer.trailers ?? []
    const failed = trailers.find(([name, value]) => name.toLowerCase() === 'x-stream-error' && value !== '')
    if (isChunked) outgoing.addTrailers(trailers.map(([name, value]) => [name, headerText(value)] as [string, string]))
    // Without trailers, only a cut connection shows the failure, unless the last line of the body has told it.
    else if (failed !== undefined && !hasStatusLine(String(outgoing.getHeader('content-type')))) {
      throw new Error(failed[1])
    }
    outgoing.end()
    return length
  }
}
