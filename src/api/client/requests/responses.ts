/** Parses API responses: JSON values, line streams and errors. */
import { errorText } from '../../../base/component.ts'
import type { Json, JsonObject } from '../../../base/encoding/go/json.ts'
import { asInteger, asList, asObject, asText, parseJson } from '../../../base/encoding/go/json.ts'
import { parseErrorCode } from '../../../base/error-codes.ts'
import type { Candidates } from '../../../base/errors.ts'
import { DecodeError } from '../../../base/errors.ts'
import { codeOfText } from '../../../base/foreign-errors.ts'
import type { ExistingPin } from '../../../content/adder/adder.ts'
import { ApiError } from '../../errors.ts'
import { hasStatusLine, streamErrorsIn } from '../../http/stream.ts'
import type { ClientResponse } from './transport.ts'

const maxLine = 64 * 2 ** 20

export async function textOf (body: AsyncIterable<Uint8Array>): Promise<string> {
  const decoder = new TextDecoder()
  let text = ''
  for await (const chunk of body) text += decoder.decode(chunk, { stream: true })
  return text + decoder.decode()
}

const candidatesOf = (value: Json | undefined): readonly Candidates[] | undefined =>
  value === undefined ? undefined : asList(value, 'candidates').map((item) => {
    const { reason, count, peers } = asObject(item, 'candidates')
    const named = asList(peers, 'peers').map((each) => asObject(each, 'peers'))
    return {
      reason: asText(reason, 'reason'),
      count: asInteger(count, 'count'),
      peers: named.map(({ id, peername }) => ({ id: asText(id, 'id'), peername: asText(peername, 'peername') }))
    }
  })

export function existingFromJson (value: Json): ExistingPin {
  const {
    cid,
    name,
    shared,
    sharded,
    kept_owner: keptOwner,
    kept_expiry: keptExpiry,
    ended_expiry: endedExpiry,
    was_lost: wasLost
  } = asObject(value, 'existing')
  return {
    cid: asText(cid, 'cid'),
    name: asText(name, 'name'),
    shared: shared === true,
    sharded: sharded === true,
    ...keptOwner === true && { keptOwner },
    ...keptExpiry === true && { keptExpiry },
    ...endedExpiry === true && { endedExpiry },
    ...wasLost === true && { wasLost }
  }
}

function errorOf ({ code, message, error_code: errorCode, candidates }: JsonObject): ApiError {
  const text = asText(message, 'message')
  return new ApiError(asInteger(code, 'code'), text, {
    candidates: candidatesOf(candidates),
    errorCode: parseErrorCode(errorCode) ?? codeOfText(text)
  })
}

/**
 * Converts an error response to an ApiError. If the body is not an API error (for example, a proxy's error page), its
 * text becomes the message.
 */
async function failureOf ({ status, body }: ClientResponse): Promise<ApiError> {
  const text = await textOf(body)
  try {
    const error = errorOf({ code: status, ...asObject(parseJson(text), 'error') })
    if (error.message !== '') return error
  } catch { /* The body is not an API error. Its raw text becomes the error message below. */ }
  return new ApiError(status, text.trim() === '' ? `HTTP status ${status}` : text.trim().slice(0, 2000))
}

/** Returns the response if its status is 2xx or equals `also`. Throws an ApiError for any other status. */
export async function checked (response: ClientResponse, also?: number): Promise<ClientResponse> {
  if ((response.status >= 200 && response.status < 300) || response.status === also) return response
  throw await failureOf(response)
}

/** Parses the response body as one JSON value. Returns undefined if the body is empty. */
export async function valueOf (response: ClientResponse, also?: number): Promise<Json | undefined> {
  const text = await textOf((await checked(response, also)).body)
  if (text === '') return undefined
  try {
    return parseJson(text)
  } catch (cause) {
    throw new ApiError(response.status, errorText(cause), { cause })
  }
}

/** Splits the body into non-empty lines. */
export async function* textLines (body: AsyncIterable<Uint8Array>): AsyncGenerator<string> {
  const decoder = new TextDecoder()
  let rest = ''
  for await (const chunk of body) {
    rest += decoder.decode(chunk, { stream: true })
    let from = 0
    for (let at = rest.indexOf('\n'); at >= 0; at = rest.indexOf('\n', from)) {
      if (at > from) yield rest.slice(from, at)
      from = at + 1
    }
    rest = rest.slice(from)
    if (rest.length > maxLine) throw new DecodeError('a response line exceeds the size limit')
  }
  rest += decoder.decode()
  if (rest !== '') yield rest
}

/**
 * Yields the JSON lines of a streaming response. Throws at the end if the server reported a failure or the stream was
 * truncated.
 */
export async function* linesOf (response: ClientResponse): AsyncGenerator<Json> {
  await checked(response)
  if (response.status === 204) return
  const closing = hasStatusLine(response.header('content-type'))
  for await (const line of textLines(response.body)) {
    const value = parseJson(line)
    if (closing && typeof value === 'object' && value !== null && 'stream_status' in value) {
      if (value['stream_status'] === 'complete') return
      throw errorOf(value as JsonObject)
    }
    yield value
  }
  if (closing) throw new ApiError(0, 'the response was truncated')
  const failures = streamErrorsIn(await response.trailers ?? [])
  if (failures.length > 0) throw errorOf({ code: 500, message: failures.join('; ') })
}
