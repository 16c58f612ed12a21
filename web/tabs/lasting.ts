/**
 * Calls that survive the end of the tab that runs the peer. Uploads, downloads and events continue with the next one
 * where they stopped.
 */
import type { ClientRequest, ClientResponse, Transport } from '../../src/api/client/transport.ts'
import type { HeaderList } from '../../src/api/http/response.ts'
import { encodeSentEvent } from '../../src/api/http/sse.ts'
import { LeaderGoneError } from '../errors.ts'
import { plainBody } from './client.ts'

/** An answer in pieces. */
interface Pieces {
  /** What of this may be passed on now. */
  readonly take: (chunk: Uint8Array) => Uint8Array | undefined
  /** What is left at the end. */
  readonly end?: () => Uint8Array | undefined
  /** Asks for the rest, or for all of it again. */
  readonly ask?: (request: ClientRequest) => ClientRequest
  /** The next answer begins; what comes before it. */
  readonly begin: (response: ClientResponse) => Uint8Array | undefined
  /** The answer ends only with the peer. */
  readonly isEndless?: boolean
}

/** Content never changes, so the next answer begins where the last one ended, or is read up to there. */
function content (): Pieces {
  let read = 0
  let skip = 0
  return {
    take: (chunk) => {
      const known = Math.min(skip, chunk.length)
      skip -= known
      read += chunk.length - known
      return chunk.subarray(known)
    },
    ask: (request) => {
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

/** Passes on whole records only, which end with `mark`. */
function records (
  mark: string,
  begin: () => Uint8Array | undefined,
  isWanted: (record: string) => boolean,
  isEndless = false
): Pieces {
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

/** Nobody knows what happened in between. */
const events = (): Pieces =>
  records('\n\n', () => encodeSentEvent({ type: 'events:dropped', data: '0' }), () => true, true)

/** The same files are added again, so lines that were already reported are left out. */
function added (): Pieces {
  const told = new Set<string>()
  let before: ReadonlySet<string> = new Set()
  return records('\n', () => {
    before = new Set(told)
    return undefined
  }, (line) => {
    if (line !== '') told.add(line)
    return !before.has(line)
  })
}

function piecesOf ({ method, url }: ClientRequest): Pieces | undefined {
  const { pathname } = new URL(url)
  if (method === 'POST') return pathname === '/add' ? added() : undefined
  if (method !== 'GET') return undefined
  return pathname === '/events' ? events() : /^\/ip[fnl][sd]\//.test(pathname) ? content() : undefined
}

export interface LastingOptions {
  readonly send: Transport
  /** Whether this tab runs the peer: what it reads from a stream is not collected first, and cannot be sent again. */
  readonly isHere: () => boolean
  /** There will be no next one. */
  readonly isOver: () => boolean
}

export const lasting = ({ send, isHere, isOver }: LastingOptions): Transport => async (given) => {
  const pieces = piecesOf(given)
  const isOnce = typeof given.body === 'object' && !(given.body instanceof Blob)
  if (pieces === undefined || (isOnce && isHere())) return await send(given)
  const request = { ...given, body: await plainBody(given.body) }
  const ask = async (wanted: ClientRequest): Promise<ClientResponse> => {
    for (;;) {
      try {
        return await send(wanted)
      } catch (error) {
        if (!(error instanceof LeaderGoneError)) throw error
      }
    }
  }
  const first = await ask(request)
  if (first.status >= 300) return first
  const trailers = Promise.withResolvers<HeaderList>()
  trailers.promise.catch(() => {})
  const body = async function* (): AsyncGenerator<Uint8Array> {
    try {
      for (let response = first;;) {
        try {
          for await (const chunk of response.body) {
            const part = pieces.take(chunk)
            if (part !== undefined && part.length > 0) yield part
          }
          if (pieces.isEndless !== true || isOver() || request.signal.aborted) {
            const last = pieces.end?.()
            if (last !== undefined && last.length > 0) yield last
            trailers.resolve(await response.trailers ?? [])
            return
          }
        } catch (error) {
          if (!(error instanceof LeaderGoneError)) throw error
        }
        response = await ask(pieces.ask?.(request) ?? request)
        if (response.status >= 300) throw new LeaderGoneError()
        const before = pieces.begin(response)
        if (before !== undefined) yield before
      }
    } catch (error) {
      trailers.reject(error)
      throw error
    }
  }
  return { ...first, body: body(), trailers: trailers.promise }
}
