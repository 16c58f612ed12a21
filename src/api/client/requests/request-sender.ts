/** Sends the requests of a REST client to one server, and decodes their JSON responses. */
import { type AbortOptions, errorText } from '../../../base/component.ts'
import { basicAuthHeader } from '../../../base/encoding/basic-auth.ts'
import { asList, asObject, type Json, type JsonObject } from '../../../base/encoding/go/json.ts'
import { ApiError } from '../../errors.ts'
import { hasStatusLine, statusLineType } from '../../http/stream.ts'
import { selectionQuery, type SelectionRequest } from './query.ts'
import { linesOf, valueOf } from './responses.ts'
import { selectLines } from './select.ts'
import { type ClientRequest, type ClientResponse, failingAs, type Transport, webTransport } from './transport.ts'

export interface ClientOptions {
  /** @default 'http://127.0.0.1:9094' */
  readonly url?: string | undefined
  /** Credentials for servers that require authentication. A token takes precedence over a password. @default none */
  readonly credentials?: { readonly user: string, readonly password: string } | { readonly token: string } | undefined
  /**
   * The transport that sends the requests. The default uses fetch. In Node, fetch times out if no response starts
   * within five minutes, and `repoGc` may take longer than that.
   */
  readonly transport?: Transport | undefined
}

export type Method = ClientRequest['method']
export interface Call extends AbortOptions {
  readonly query?: URLSearchParams | undefined
  readonly headers?: Readonly<Record<string, string>> | undefined
  readonly body?: ClientRequest['body']
  /** A JSON body. */
  readonly json?: Json | undefined
}
/** A list request with an optional filter and page selection. */
interface ListingCall extends Call {
  readonly selection?: SelectionRequest | undefined
}

/**
 * Chooses the error to throw when a response stream fails. An abort reason or an ApiError is returned unchanged. Any
 * other error is wrapped in an ApiError.
 */
export function unreadable (cause: unknown, path: string, signal: AbortSignal | undefined): unknown {
  if (signal?.aborted === true) return signal.reason
  return cause instanceof Error && cause.name === 'ApiError'
    ? cause
    : new ApiError(0, `${path}: ${errorText(cause)}`, { cause })
}

export class RequestSender {
  readonly #url: string
  readonly #headers: Readonly<Record<string, string>>
  readonly #transport: Transport

  constructor ({ url = 'http://127.0.0.1:9094', credentials, transport = webTransport() }: ClientOptions) {
    this.#url = url.replace(/\/+$/, '')
    this.#headers = credentials === undefined
      ? {}
      : {
        Authorization: 'token' in credentials
          ? `Bearer ${credentials.token}`
          : basicAuthHeader(credentials.user, credentials.password)
      }
    this.#transport = transport
  }

  /** Sends a request, and returns the response whatever its status is. */
  async send (
    method: Method,
    path: string,
    {
      query,
      headers,
      json,
      body = json === undefined ? undefined : JSON.stringify(json),
      signal = new AbortController().signal
    }: Call
  ): Promise<ClientResponse> {
    signal.throwIfAborted()
    const url = `${this.#url}${path}${query === undefined || query.size === 0 ? '' : `?${query.toString()}`}`
    const toError = (cause: unknown): unknown => {
      const inner = cause instanceof Error && cause.cause !== undefined ? `: ${errorText(cause.cause)}` : ''
      return signal.aborted
        ? signal.reason
        : new ApiError(0, `${method} ${JSON.stringify(url)}: ${errorText(cause)}${inner}`, { cause })
    }
    try {
      const response = await this.#transport({
        method,
        url,
        headers: { ...this.#headers, ...json !== undefined && { 'Content-Type': 'application/json' }, ...headers },
        body,
        signal
      })
      return {
        status: response.status,
        header: (name) => response.header(name),
        body: failingAs(response.body, toError),
        trailers: response.trailers
      }
    } catch (cause) {
      throw toError(cause)
    }
  }

  /** Returns the JSON object in the response. */
  async value (method: Method, path: string, call: Call = {}): Promise<JsonObject> {
    return asObject(await valueOf(await this.send(method, path, call)), path)
  }

  /** Returns the JSON array in the response. */
  async list (method: Method, path: string, call: Call = {}): Promise<readonly Json[]> {
    return asList(await valueOf(await this.send(method, path, call)), path)
  }

  /** Yields the JSON object on each line of the response. */
  async *stream (
    method: Method,
    path: string,
    { selection = {}, ...call }: ListingCall = {}
  ): AsyncGenerator<JsonObject> {
    const selecting = selectionQuery(selection)
    const query = selecting.size === 0 ? call.query : new URLSearchParams([...call.query ?? [], ...selecting])
    const response = await this.send(method, path, {
      ...call,
      query,
      headers: { Accept: statusLineType, ...call.headers }
    })
    // Check whether the server has already filtered and paged the list. Go peers ignore those parameters, so the client
    // must then apply them. A Go peer's content type lacks the `status=line` parameter.
    const isSelected = selecting.size === 0 || hasStatusLine(response.header('content-type'))
    try {
      const lines = isSelected ? linesOf(response) : selectLines(linesOf(response), selection)
      for await (const line of lines) yield asObject(line, path)
    } catch (cause) {
      throw unreadable(cause, path, call.signal)
    }
  }
}
