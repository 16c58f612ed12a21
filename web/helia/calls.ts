/**
 * Encodes the calls of Helia's store operations between tabs. A call is a POST to `/helia/<operation>`, and both bodies
 * are dag-cbor. The route exists only between the tabs of a browser profile.
 */
import * as dagCbor from '@ipld/dag-cbor'
import type { Transport } from '../../src/api/client/requests/transport.ts'
import { type ApiRequest, ApiResponse } from '../../src/api/http/response.ts'
import type { AbortOptions } from '../../src/base/component.ts'
import { asError, errorText } from '../../src/base/component.ts'
import { type CodedError, errorCodeOf } from '../../src/base/error-codes.ts'
import type { HeliaBackend } from '../../src/content/ipfs/embedded/backend.ts'
import { joined } from '../../src/content/ipfs/helia/local-blockstore.ts'
import { LeaderGoneError } from '../errors.ts'
import { LeadershipLostError } from '../store/database.ts'

export type OperationName = keyof HeliaBackend

/** `/helia/` is not a route of the REST API. The origin is a placeholder, because requests never leave the browser. */
const route = 'http://tab.invalid/helia/'

type Reply = { readonly value: unknown } | { readonly error: Pick<CodedError, 'name' | 'message' | 'errorCode'> }

/** Runs an operation on the store of this tab. Reads a listing to its end, so that a failed call can be repeated. */
export async function callLocal (
  backend: HeliaBackend,
  name: OperationName,
  input: unknown,
  options: AbortOptions
): Promise<unknown> {
  // Both ends of a call are typed by HeliaBackend. An operation rejects input of another type.
  const value: unknown = await backend[name](input as never, options)
  if (typeof value !== 'object' || value === null || !(Symbol.asyncIterator in value)) return value
  const items: unknown[] = []
  for await (const item of value as AsyncIterable<unknown>) items.push(item)
  return items
}

/** Runs an operation in the tab that runs the peer. */
export async function callLeader (
  send: Transport,
  name: OperationName,
  input: unknown,
  { signal = new AbortController().signal }: AbortOptions
): Promise<unknown> {
  const body = new Blob([new Uint8Array(dagCbor.encode(input))])
  const response = await send({ method: 'POST', url: route + name, headers: {}, body, signal })
  const bytes = await joined(response.body)
  if (response.status !== 200) {
    throw new Error(
      'a tab with an older pinswarm version runs the peer, and has no Helia node. Reload or close that tab'
    )
  }
  const reply = dagCbor.decode<Reply>(bytes)
  if ('value' in reply) return reply.value
  const { error } = reply
  throw error.name === 'LeaderGoneError' ? new LeaderGoneError() : Object.assign(new Error(error.message), error)
}

/** Handles a call from another tab. Returns undefined if the request is not such a call. */
export function serveCall (backend: HeliaBackend, { url, body, signal }: ApiRequest): Promise<ApiResponse> | undefined {
  const name = url.slice(route.length)
  if (!url.startsWith(route) || body === null || !Object.hasOwn(backend, name)) return undefined
  const run = async (): Promise<Reply> => {
    try {
      const input = dagCbor.decode(await joined(body))
      return { value: await callLocal(backend, name as OperationName, input, { signal }) ?? null }
    } catch (cause) {
      const error = cause instanceof LeadershipLostError ? new LeaderGoneError() : cause
      const errorCode = errorCodeOf(error)
      // Omit `errorCode` if there is none, because dag-cbor cannot encode undefined.
      return { error: { name: asError(error).name, message: errorText(error), ...errorCode && { errorCode } } }
    }
  }
  return run().then((reply) => new ApiResponse({ status: 200, body: dagCbor.encode(reply) }))
}
