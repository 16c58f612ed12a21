/** Implements `pin/ls` on the cluster's pinset. */
import type { JsonObject } from '../../base/encoding/go/json.ts'
import { encodeJson } from '../../base/encoding/go/json.ts'
import type { Pin, PinMode } from '../../model/pin/pin.ts'
import { allPinTypes } from '../../model/pin/pin.ts'
import { ApiResponse } from '../http/response.ts'
import { continued } from '../http/stream.ts'
import { resolved, target } from './arguments.ts'
import type { ProxyContext, ProxyHandler } from './context.ts'
import { nameIn } from './options.ts'
import { KuboApiError, kuboJson, kuboLines } from './responses.ts'

/** The filter and output format of a `pin/ls` request. */
interface Listing {
  readonly isListed: (pin: Pin) => boolean
  /** The requested pin type, or undefined for all types. */
  readonly mode: PinMode | undefined
  readonly withNames: boolean
  readonly isStream: boolean
}

function listingOf (query: URLSearchParams): Listing {
  const type = query.get('type') ?? ''
  const part = nameIn(query, 'name')
  if (type === 'indirect') {
    throw new KuboApiError(500, 'the cluster does not track indirect pins. Query kubo directly to list them')
  }
  if (type !== '' && type !== 'all' && type !== 'direct' && type !== 'recursive') {
    throw new KuboApiError(
      500,
      `invalid type '${type.slice(0, 64)}', must be one of {direct, indirect, recursive, all}`
    )
  }
  const mode = type === 'direct' || type === 'recursive' ? type : undefined
  return {
    mode,
    isListed: (pin) => (mode === undefined || pin.mode === mode) && pin.name.includes(part),
    withNames: part !== '' || query.get('names') === 'true',
    isStream: query.get('stream') === 'true'
  }
}

/** Builds a list entry. Like kubo, includes `Name` only if names were requested. */
const entryOf = ({ mode, name }: Pin, { withNames }: Listing): JsonObject => ({
  Type: mode,
  Name: withNames && name !== '' ? name : undefined
})

/** Size of each response chunk, in characters. */
const pieceLength = 16_384

/** Joins short strings into larger chunks. */
async function* pieces (texts: AsyncIterable<string>): AsyncGenerator<string> {
  let piece = ''
  for await (const text of texts) {
    piece += text
    if (piece.length < pieceLength) continue
    yield piece
    piece = ''
  }
  if (piece !== '') yield piece
}

async function* keys (pins: AsyncIterable<Pin>, listing: Listing): AsyncGenerator<string> {
  let before = '{"Keys":{'
  for await (const pin of pins) {
    yield `${before}"${pin.cid.toString()}":${encodeJson(entryOf(pin, listing))}`
    before = ','
  }
  yield before === ',' ? '}}' : `${before}}}`
}

const line = (pin: Pin, listing: Listing): string => encodeJson({ Cid: pin.cid.toString(), ...entryOf(pin, listing) })

async function* lines (pins: AsyncIterable<Pin>, listing: Listing): AsyncGenerator<string> {
  for await (const pin of pins) yield `${line(pin, listing)}\n`
}

async function* allListed ({ cluster, request }: ProxyContext, { isListed }: Listing): AsyncGenerator<Pin> {
  for await (const pin of cluster.pins({ types: allPinTypes, signal: request.signal })) if (isListed(pin)) yield pin
}

/**
 * Returns the pins that the command's arguments refer to, without duplicates. Throws if an argument is not pinned with
 * the requested pin type. As in kubo, these pins are not filtered by name.
 */
async function named (context: ProxyContext, args: readonly string[], { mode }: Listing): Promise<readonly Pin[]> {
  const pins = new Map<string, Pin>()
  for (const arg of args) {
    const cid = await resolved(context, target(arg))
    const pin = await context.cluster.pinGet(cid, context.request).catch((cause: unknown) => {
      throw notPinned(arg, cause)
    })
    if (mode !== undefined && pin.mode !== mode) throw notPinned(arg)
    pins.set(pin.cid.toString(), pin)
  }
  return [...pins.values()]
}

const notPinned = (arg: string, cause?: unknown): KuboApiError =>
  new KuboApiError(500, `Error: path '${arg}' is not pinned`, { cause })

/**
 * Builds a response that streams the given text. If producing the first chunk fails, the client gets an error response.
 * If a later chunk fails, the connection is closed.
 */
async function whole (texts: AsyncGenerator<string>): Promise<ApiResponse> {
  const encoder = new TextEncoder()
  const first = await texts.next()
  const body = async function* (): AsyncGenerator<Uint8Array> {
    if (first.done !== true) { for await (const text of continued(first.value, texts)) yield encoder.encode(text) }
  }
  return new ApiResponse({ status: 200, body: body() })
}

export const pinList: ProxyHandler = async (context) => {
  const listing = listingOf(context.query)
  const args = context.query.getAll('arg').filter((arg) => arg !== '')
  if (args.length > 0) {
    const pins = await named(context, args, listing)
    // No trailing newline, as in the Go implementation.
    return listing.isStream
      ? new ApiResponse({ status: 200, body: pins.map((pin) => line(pin, listing)).join('\n') })
      : kuboJson({ Keys: Object.fromEntries(pins.map((pin) => [pin.cid.toString(), entryOf(pin, listing)])) })
  }
  const pins = allListed(context, listing)
  return listing.isStream ? kuboLines(pieces(lines(pins, listing))) : await whole(pieces(keys(pins, listing)))
}
