/** Builds responses in the format of kubo's RPC API. */
import { errorText } from '../../base/component.ts'
import type { Json } from '../../base/encoding/go/json.ts'
import { encodeJson } from '../../base/encoding/go/json.ts'
import type { Problem } from '../http/problem.ts'
import type { HeaderList } from '../http/response.ts'
import { ApiResponse, jsonType } from '../http/response.ts'
import { UploadResponse } from '../http/upload-response.ts'

export const kuboJson = (value: Json, status = 200): ApiResponse => new ApiResponse({ status, body: encodeJson(value) })
export const kuboError = (message: string, status = 500): ApiResponse =>
  kuboJson({ Message: message, Code: 0, Type: 'error' }, status)

export const kuboProblem: Problem = (status, message, headers = []) =>
  kuboError(message, status).with([...jsonType, ...headers])

/** An error with a specific HTTP status. */
export class KuboApiError extends Error {
  override name = 'KuboApiError'
  readonly status: number
  constructor (status: number, message: string, options?: ErrorOptions) {
    super(message, options)
    this.status = status
  }
}

export const kuboFailure = (error: unknown): ApiResponse =>
  kuboError(errorText(error), error instanceof KuboApiError ? error.status : 500)

export interface LineSettings {
  readonly headers?: HeaderList
  /**
   * Called after the last line, to get the errors that did not stop the stream. Each error is sent as an HTTP trailer.
   */
  readonly failures?: () => readonly string[]
  /** If true, the response starts while the upload is still in progress. @default false */
  readonly isEarly?: boolean
}

/** Creates a streaming 200 response from text fragments. Errors during streaming are reported in trailers. */
export function kuboLines (
  pieces: AsyncIterable<string>,
  { headers = [], failures = () => [], isEarly = false }: LineSettings = {}
): ApiResponse {
  const encoder = new TextEncoder()
  const { promise: trailers, resolve } = Promise.withResolvers<HeaderList>()
  let fatal: readonly string[] = []
  const body = async function* (): AsyncGenerator<Uint8Array> {
    try {
      for await (const piece of pieces) yield encoder.encode(piece)
    } catch (error) {
      fatal = [errorText(error)]
    } finally {
      resolve([...failures(), ...fatal].map((text) => ['X-Stream-Error', text] as const))
    }
  }
  return new UploadResponse({
    response: new ApiResponse({
      status: 200,
      headers: [['Trailer', 'X-Stream-Error'], ...headers],
      body: body(),
      trailers
    }),
    isEarly,
    errorResponse: (error) =>
      error === undefined && fatal[0] === undefined ? undefined : kuboError(fatal[0] ?? errorText(error))
  })
}

/**
 * Like `kuboLines`, but waits for the first fragment, and rejects if that fails. The client then gets an error status
 * instead of a trailer, which `kubo-rpc-client` does not read.
 */
export async function startedLines (pieces: AsyncGenerator<string>, settings?: LineSettings): Promise<ApiResponse> {
  const first = await pieces.next()
  const all = async function* (): AsyncGenerator<string> {
    try {
      if (first.done !== true) yield first.value
      yield* pieces
    } finally {
      await pieces.return(undefined)
    }
  }
  return kuboLines(all(), settings)
}

/** Creates the 501 error for a kubo feature that the embedded IPFS store lacks. */
export const notSupported = (feature: string, remedy: string): KuboApiError =>
  new KuboApiError(501, `${feature} is not supported by the embedded IPFS store. ${remedy}`)
