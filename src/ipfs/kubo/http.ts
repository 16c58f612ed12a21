/** Requests to kubo's HTTP API: deadlines, error texts as Go gives them, and the brake after connection failures. */
import { forEachConcurrently } from '../../async/concurrently.ts'
import { abortWith } from '../../async/signals.ts'
import type { AbortOptions, Clock } from '../../component.ts'
import { systemClock } from '../../component.ts'
import { concat } from '../../encoding/bytes.ts'
import { DecodeError } from '../../errors.ts'

export interface KuboRequest {
  /** Parts that make one body. */
  readonly body?: readonly Uint8Array[] | undefined
  readonly contentType?: string | undefined
  /** The header, where kubo asks for a login. */
  readonly authorization?: string | undefined
  readonly signal: AbortSignal
}

export interface KuboResponse {
  readonly status: number
  readonly body: AsyncIterable<Uint8Array>
  /**
   * Why an answer was cut off. Kubo says it in a trailer, which is known once the body is read.
   * @default unknown (`fetch` has no trailers)
   */
  readonly streamError?: (() => string | undefined) | undefined
}

/** Posts to a URL. `fetch` is enough; a home whose `fetch` gives up on slow answers brings its own. */
export type KuboPost = (url: string, request: KuboRequest) => Promise<KuboResponse>

/** What kubo said to a short question. */
export interface KuboShortAnswer {
  readonly status: number
  readonly body: Uint8Array
}

/**
 * Posts several short requests to one host. They must be safe to repeat. Gives the answers in their order, or the first
 * failure.
 */
export type KuboAsk = (
  urls: readonly string[],
  request: Pick<KuboRequest, 'authorization' | 'signal'>
) => Promise<readonly KuboShortAnswer[]>

/** The value, or why kubo refused it. */
export type KuboAnswer = { readonly value: unknown, readonly refused?: undefined } | {
  readonly refused: string,
  readonly status: number
}

/** Kubo answered with an error. */
export class IpfsError extends Error {
  override name = 'IpfsError'
  /** What kubo said. */
  readonly reason: string
  readonly code: number
  constructor (path: string, code: number, reason: string) {
    super(`IPFS error (${path}). Code: ${code}. Message: ${reason}`)
    this.reason = reason
    this.code = code
  }
}

/** Kubo could not be reached, or the connection broke. */
export class IpfsUnreachableError extends Error {
  override name = 'IpfsUnreachableError'
}

/** Kubo did not answer, or stopped answering, for too long. */
export class IpfsTimeoutError extends Error {
  override name = 'IpfsTimeoutError'
  /** `timeout` in ms. */
  constructor (path: string, timeout: number) {
    super(`IPFS request (${path}) timed out: no answer within ${timeout / 1000} s`)
  }
}

/** Of URLs whose host is the path of a Unix socket, escaped. */
export const unixProtocol = 'http+unix:'

const endless: AsyncIterable<Uint8Array> = { async *[Symbol.asyncIterator] () {} }

/** Headers of a request to kubo. */
export const headersOf = ({ contentType, authorization }: KuboRequest): Record<string, string> => ({
  ...(contentType === undefined ? {} : { 'Content-Type': contentType }),
  ...(authorization === undefined ? {} : { Authorization: authorization })
})

export const fetchPost: KuboPost = async (url, request) => {
  const { body, signal } = request
  const response = await fetch(url, {
    method: 'POST',
    signal,
    headers: headersOf(request),
    ...(body === undefined ? {} : { body: concat(body) as Uint8Array<ArrayBuffer> })
  })
  return { status: response.status, body: response.body ?? endless }
}

/** Of one call. Several of these run at the same time, and each question takes a connection. */
const postedTogether = 4

const askBy = (post: KuboPost): KuboAsk => async (urls, request) => {
  const answers: KuboShortAnswer[] = []
  await forEachConcurrently(urls.entries(), postedTogether, async ([index, url]) => {
    const { status, body } = await post(url, request)
    answers[index] = { status, body: await collect(body, maxLine) }
  })
  return answers
}

export interface KuboHttpOptions {
  /** @default fetchPost */
  readonly post?: KuboPost | undefined
  /** @default a few posts at a time */
  readonly ask?: KuboAsk | undefined
  /** The `Authorization` header of each request. @default kubo asks for no login */
  readonly authorization?: string | undefined
  /** Consecutive connection failures after which there is one request each second. @default 10 */
  readonly failuresBeforeBrake?: number | undefined
  readonly clock?: Clock | undefined
}

export interface KuboCall extends AbortOptions {
  /** Longest wait for the answer, and between parts of it, in ms. */
  readonly timeout: number
  readonly body?: readonly Uint8Array[] | undefined
  readonly contentType?: string | undefined
}

/** Longest line and longest error text that kubo may send, in bytes. */
const maxLine = 1024 * 1024
const brakeInterval = 1000

export class KuboHttp {
  readonly #base: string
  readonly #post: KuboPost
  readonly #ask: KuboAsk
  readonly #authorization: string | undefined
  readonly #clock: Clock
  readonly #failuresBeforeBrake: number
  #failures = 0
  #nextTurn = 0

  /** `base` is the API's origin: `http://127.0.0.1:5001`. */
  constructor (base: string, options: KuboHttpOptions = {}) {
    this.#base = `${base}/api/v0/`
    this.#post = options.post ?? fetchPost
    this.#ask = options.ask ?? askBy(this.#post)
    this.#authorization = options.authorization
    this.#clock = options.clock ?? systemClock
    this.#failuresBeforeBrake = options.failuresBeforeBrake ?? 10
  }

  /** The answer's bytes as they come; IpfsError, IpfsUnreachableError, IpfsTimeoutError or the signal's reason. */
  async *bytes (path: string, call: KuboCall): AsyncGenerator<Uint8Array> {
    const deadline = new Deadline(path, call)
    try {
      await this.#brake(deadline.signal)
      const response = await this.#send(path, call, deadline)
      deadline.touch()
      if (response.status !== 200) {
        throw new IpfsError(
          path,
          response.status,
          this.#withLogin(response.status, reasonIn(await collect(response.body, maxLine)))
        )
      }
      for await (const chunk of response.body) {
        deadline.touch()
        yield chunk
        deadline.touch()
      }
      const reason = response.streamError?.() ?? ''
      if (reason !== '') throw new IpfsError(path, 500, reason)
    } catch (error) {
      throw deadline.reason
        ?? (error instanceof IpfsError || error instanceof IpfsUnreachableError || error instanceof DecodeError
          ? error
          : this.#unreachable(path, error))
    } finally {
      deadline.clear()
    }
  }

  /** The whole answer; DecodeError where it is longer than `limit` bytes. */
  async all (path: string, call: KuboCall, limit: number): Promise<Uint8Array> {
    return await collect(this.bytes(path, call), limit)
  }

  /** Each JSON value of the answer. An error that comes after the first of them is thrown too. */
  async *values (path: string, call: KuboCall): AsyncGenerator<unknown> {
    for await (const values of this.valueChunks(path, call)) yield* values
  }

  /** The same, as many at a time as came. */
  async *valueChunks (path: string, call: KuboCall): AsyncGenerator<readonly unknown[]> {
    for await (const lines of lineChunks(this.bytes(path, call))) {
      const values = lines.map(parse)
      const end = values.findIndex(isStreamError)
      if (end !== 0) yield end < 0 ? values : values.slice(0, end)
      const failed = values[end]
      if (isStreamError(failed)) throw new IpfsError(path, 500, failed.Message)
    }
  }

  /** The one JSON value of the answer. */
  async value (path: string, call: KuboCall): Promise<unknown> {
    const text = new TextDecoder().decode(await this.all(path, call, maxAnswer))
    return text.trim() === '' ? undefined : parse(text)
  }

  /** What kubo says to each of several short questions. The call's time is for all of them. */
  async answers (paths: readonly string[], call: KuboCall): Promise<readonly KuboAnswer[]> {
    const [first = ''] = paths
    const deadline = new Deadline(first, call)
    try {
      await this.#brake(deadline.signal)
      const answers = await this.#counted(
        this.#ask(paths.map((path) => this.#base + path), {
          authorization: this.#authorization,
          signal: deadline.signal
        }),
        deadline
      )
      return answers.map(({ status, body }) => {
        if (status !== 200) return { status, refused: this.#withLogin(status, reasonIn(body)) }
        const text = new TextDecoder().decode(body)
        return { value: text.trim() === '' ? undefined : parse(text) }
      })
    } catch (error) {
      throw deadline.reason ?? (error instanceof DecodeError ? error : this.#unreachable(first, error))
    } finally {
      deadline.clear()
    }
  }

  async #send (path: string, { body, contentType }: KuboCall, deadline: Deadline): Promise<KuboResponse> {
    return await this.#counted(
      this.#post(this.#base + path, { body, contentType, authorization: this.#authorization, signal: deadline.signal }),
      deadline
    )
  }

  /** Failures of connections apply the brake. */
  async #counted<Answer> (answering: Promise<Answer>, deadline: Deadline): Promise<Answer> {
    try {
      const answer = await answering
      this.#failures = 0
      return answer
    } catch (error) {
      if (deadline.reason === undefined) this.#failures++
      throw error
    }
  }

  /** What helps where kubo, or a proxy before it, lets nobody in. */
  #withLogin (status: number, reason: string): string {
    if (status !== 401 && status !== 403) return reason
    const key = 'ipfs_connector.ipfshttp.node_authorization'
    return `${reason.replace(/\.$/, '')}. `
      + (this.#authorization === undefined
        ? `Set ${key} to a login of its API.Authorizations`
        : `The login in ${key} is not one of them, or its AllowedPaths lack this call`)
  }

  #unreachable (path: string, error: unknown): IpfsUnreachableError {
    const url = this.#base + path
    return new IpfsUnreachableError(`Post "${url}": ${dialText(new URL(url), error)}`, { cause: error })
  }

  /** Nobody has a turn before it comes: those who leave meanwhile would take theirs with them. */
  async #brake (signal: AbortSignal): Promise<void> {
    while (this.#failures > this.#failuresBeforeBrake) {
      const now = this.#clock.now()
      // Further away than one interval: the clock was put back.
      if (now >= this.#nextTurn || this.#nextTurn - now > brakeInterval) {
        this.#nextTurn = now + brakeInterval
        return
      }
      await this.#clock.sleep(this.#nextTurn - now, { signal })
    }
  }
}

const maxAnswer = 64 * 1024 * 1024

/** Ends a request when nothing came for `timeout`, or when the caller's signal fires; `reason` says which. */
class Deadline {
  readonly signal: AbortSignal
  readonly #controller = new AbortController()
  readonly #path: string
  readonly #call: KuboCall
  readonly #part: () => void
  #timer: ReturnType<typeof setTimeout> | undefined

  constructor (path: string, call: KuboCall) {
    this.signal = this.#controller.signal
    this.#path = path
    this.#call = call
    this.#part = abortWith(this.#controller, call.signal)
    this.touch()
  }

  get reason (): unknown {
    return this.signal.aborted ? this.signal.reason : undefined
  }

  touch (): void {
    clearTimeout(this.#timer)
    // Timers hold 31 bits of ms; what is longer waits for ever.
    if (this.#call.timeout < 2 ** 31) {
      this.#timer = setTimeout(() => {
        this.#controller.abort(new IpfsTimeoutError(this.#path, this.#call.timeout))
      }, this.#call.timeout)
    }
  }

  clear (): void {
    clearTimeout(this.#timer)
    this.#part()
  }
}

/** What Go says of a failed dial; scripts look for it. */
function dialText ({ protocol, host }: URL, error: unknown): string {
  const cause = error instanceof Error && error.cause instanceof Error ? error.cause : error
  const code = typeof cause === 'object' && cause !== null && 'code' in cause ? cause.code : undefined
  const dial = protocol === unixProtocol ? `dial unix ${decodeURIComponent(host)}` : `dial tcp ${host}`
  if (code === 'ECONNREFUSED') return `${dial}: connect: connection refused`
  if (code === 'ENOENT') return `${dial}: connect: no such file or directory`
  if (code === 'EACCES') return `${dial}: connect: permission denied`
  if (code === 'ECONNRESET' || code === 'UND_ERR_SOCKET') return 'EOF'
  return cause instanceof Error && cause.message !== '' ? cause.message : String(code ?? cause)
}

async function collect (source: AsyncIterable<Uint8Array>, limit: number): Promise<Uint8Array> {
  const chunks: Uint8Array[] = []
  let length = 0
  for await (const chunk of source) {
    length += chunk.length
    if (length > limit) throw new DecodeError(`IPFS answered more than ${limit} bytes`)
    chunks.push(chunk)
  }
  return concat(chunks)
}

/** Lines of text, as many at a time as came; one that never ends is a DecodeError. */
export async function* lineChunks (source: AsyncIterable<Uint8Array>): AsyncGenerator<readonly string[]> {
  const decoder = new TextDecoder()
  let rest = ''
  for await (const chunk of source) {
    const lines = (rest + decoder.decode(chunk, { stream: true })).split('\n')
    rest = lines.pop() ?? ''
    if (rest.length > maxLine) throw new DecodeError(`IPFS sent a line of more than ${maxLine} characters`)
    const whole = lines.filter((line) => line !== '')
    if (whole.length > 0) yield whole
  }
  rest += decoder.decode()
  if (rest.trim() !== '') yield [rest]
}

function parse (text: string): unknown {
  try {
    return JSON.parse(text) as unknown
  } catch (error) {
    throw new DecodeError(`IPFS answered what is not JSON: ${text.slice(0, 100)}`, { cause: error })
  }
}

const isStreamError = (value: unknown): value is { readonly Message: string } =>
  typeof value === 'object' && value !== null && 'Type' in value && value.Type === 'error' && 'Message' in value
  && typeof value.Message === 'string'

/** Kubo's errors are `{"Message":…}`; what stands before it (a proxy) may say anything. */
function reasonIn (bytes: Uint8Array): string {
  const text = new TextDecoder().decode(bytes).trim()
  try {
    const value = JSON.parse(text) as unknown
    if (typeof value === 'object' && value !== null && 'Message' in value && typeof value.Message === 'string') {
      return value.Message
    }
  } catch { /* plain text, as it is */ }
  return text.slice(0, 1000)
}
