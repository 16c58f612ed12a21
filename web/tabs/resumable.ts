/**
 * A client transport that survives a change of leader tab. Uploads, downloads and event streams resume with the new
 * leader.
 */
import type { ClientRequest, ClientResponse, Transport } from '../../src/api/client/requests/transport.ts'
import type { HeaderList } from '../../src/api/http/response.ts'
import { encodeSentEvent } from '../../src/api/http/sse.ts'
import { LeaderGoneError } from '../errors.ts'
import { plainBody } from './client.ts'

/** A strategy for resuming one kind of streamed response. */
interface Resumer {
  /** Returns the part of the chunk that can be forwarded now. */
  readonly take: (chunk: Uint8Array) => Uint8Array | undefined
  /** Returns the buffered remainder at the end of the stream. */
  readonly end?: () => Uint8Array | undefined
  /**
   * Returns the request that fetches the remainder of the response. This method is optional: by default, the original
   * request is repeated.
   */
  readonly nextRequest?: (request: ClientRequest) => ClientRequest
  /** Called when a resumed response starts. Returns any bytes to emit before the body of that response. */
  readonly begin: (response: ClientResponse) => Uint8Array | undefined
  /** True if the stream ends only when the peer stops. */
  readonly isEndless?: boolean
}

/**
 * Returns a Resumer for downloads. It resumes a download by requesting the remaining byte range, which is safe because
 * content is immutable. If the server ignores the range, it skips the bytes that were already received.
 */
function content (): Resumer {
  let read = 0
  let skip = 0
  return {
    take: (chunk) => {
      const known = Math.min(skip, chunk.length)
      skip -= known
      read += chunk.length - known
      return chunk.subarray(known)
    },
    nextRequest: (request) => {
      const range = /^bytes=(\d+)-$/.exec(request.headers['Range'] ?? 'bytes=0-')
      return range === null
        ? request
        : { ...request, headers: { ...request.headers, Range: `bytes=${Number(range[1]) + read}-` } }
    },
    begin: ({ status }) => {
      skip = status === 206 ? 0 : read
      return undefined
    }
  }
}

const encoder = new TextEncoder()

/** Returns a Resumer that forwards only complete records, each terminated by `mark`. */
function records (
  mark: string,
  begin: () => Uint8Array | undefined,
  isWanted: (record: string) => boolean,
  isEndless = false
): Resumer {
  let decoder = new TextDecoder()
  let rest = ''
  const passed = (text: string): Uint8Array => encoder.encode(text.split(mark).filter(isWanted).join(mark))
  return {
    isEndless,
    take: (chunk) => {
      rest += decoder.decode(chunk, { stream: true })
      const end = rest.lastIndexOf(mark) + mark.length
      if (end < mark.length) return undefined
      const whole = rest.slice(0, end)
      rest = rest.slice(end)
      return passed(whole)
    },
    end: () => passed(rest),
    begin: () => {
      rest = ''
      decoder = new TextDecoder()
      return begin()
    }
  }
}

/**
 * Returns a Resumer for event streams. It emits `events:dropped` first, because events may have been missed while the
 * leader changed.
 */
const events = (): Resumer =>
  records('\n\n', () => encodeSentEvent({ type: 'events:dropped', data: '0' }), () => true, true)

/**
 * Returns a Resumer for uploads. It resumes an upload by sending all the files again, and omits the response lines that
 * the caller has already received.
 */
function added (): Resumer {
  const reported = new Set<string>()
  let before: ReadonlySet<string> = new Set()
  return records('\n', () => {
    before = new Set(reported)
    return undefined
  }, (line) => {
    if (line !== '') reported.add(line)
    return !before.has(line)
  })
}

function resumerFor ({ method, url }: ClientRequest): Resumer | undefined {
  const { pathname } = new URL(url)
  if (method === 'POST') return pathname === '/add' ? added() : undefined
  if (method !== 'GET') return undefined
  return pathname === '/events' ? events() : /^\/ip[fnl][sd]\//.test(pathname) ? content() : undefined
}

export interface ResumableOptions {
  readonly send: Transport
  /**
   * Returns true if this tab runs the peer. In that case, streamed request bodies are not buffered and cannot be
   * resent.
   */
  readonly isHere: () => boolean
  /** Returns true if this tab's session has ended, in which case there will be no new leader to resume with. */
  readonly isOver: () => boolean
}

export const resumable = ({ send, isHere, isOver }: ResumableOptions): Transport => async (given) => {
  const resumer = resumerFor(given)
  const isStreamed = typeof given.body === 'object' && !(given.body instanceof Blob)
  if (resumer === undefined || (isStreamed && isHere())) return await send(given)
  const request = { ...given, body: await plainBody(given.body) }
  const sendWithRetry = async (wanted: ClientRequest): Promise<ClientResponse> => {
    for (;;) {
      try {
        return await send(wanted)
      } catch (error) {
        if (!(error instanceof LeaderGoneError)) throw error
      }
    }
  }
  const first = await sendWithRetry(request)
  if (first.status >= 300) return first
  const trailers = Promise.withResolvers<HeaderList>()
  // Ignore this rejection, because the caller gets the same error from reading the response body.
  trailers.promise.catch(() => {})
  const body = async function* (): AsyncGenerator<Uint8Array> {
    try {
      for (let response = first;;) {
        try {
          for await (const chunk of response.body) {
            const part = resumer.take(chunk)
            if (part !== undefined && part.length > 0) yield part
          }
          if (resumer.isEndless !== true || isOver() || request.signal.aborted) {
            const last = resumer.end?.()
            if (last !== undefined && last.length > 0) yield last
            trailers.resolve(await response.trailers ?? [])
            return
          }
        } catch (error) {
          if (!(error instanceof LeaderGoneError)) throw error
        }
        response = await sendWithRetry(resumer.nextRequest?.(request) ?? request)
        if (response.status >= 300) throw new LeaderGoneError()
        const before = resumer.begin(response)
        if (before !== undefined) yield before
      }
    } catch (error) {
      trailers.reject(error)
      throw error
    }
  }
  return { ...first, body: body(), trailers: trailers.promise }
}
