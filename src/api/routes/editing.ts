/** Routes that edit pins, and that list, restore and erase removed pins. They are not bundled for browser tabs. */
import type { CID } from 'multiformats/cid'
import { parseDuration } from '../../encoding/go/duration.ts'
import type { JsonObject } from '../../encoding/go/json.ts'
import { asList, asObject, parseJson } from '../../encoding/go/json.ts'
import { parseGoTime } from '../../encoding/go/time.ts'
import type { RemovedSelection } from '../../pin/editing.ts'
import { ApiError, badRequest, orBadRequest } from '../errors.ts'
import { bodyText } from '../http/body.ts'
import { withKeepAlive } from '../http/keep-alive.ts'
import type { ApiResponse } from '../http/response.ts'
import { linesOf, listing, streamed } from '../http/stream.ts'
import { editFromJson, rejectUnknown, removedToJson, resultToJson } from '../json/editing.ts'
import { cidOf } from '../json/ids.ts'
import { flag, pinSelection } from '../query.ts'
import type { Handler, RestRoute, RouteContext } from './route.ts'

const maxBody = 4 * 2 ** 20

const unsupported = (): ApiError => new ApiError(404, 'this peer does not support editing and restoring pins')
const fromBody = <T>(parse: () => T): T => orBadRequest(parse, (reason) => `invalid request body: ${reason}`)

async function bodyOf ({ request }: RouteContext, fields: readonly string[]): Promise<JsonObject> {
  const text = await bodyText(request, maxBody)
  return fromBody(() => {
    const body = text === '' ? {} : asObject(parseJson(text), 'body')
    rejectUnknown(body, fields)
    return body
  })
}

/** Returns the CIDs of the body, or else the selection. Selecting every pin takes `all=true`. */
function targetOf<T extends object> (
  { query }: RouteContext,
  { cids }: JsonObject,
  selection: T | undefined
): readonly CID[] | Partial<T> {
  const isSelected = selection !== undefined || flag(query, 'all') === true
  if (isSelected === (cids != null)) throw badRequest('give either cids in the body, or a filter or all=true')
  return cids == null ? selection ?? {} : fromBody(() => asList(cids, 'cids').map((cid) => cidOf(cid, 'cids')))
}

function removedSelection ({ query, clock }: RouteContext): RemovedSelection | undefined {
  const selection = pinSelection(query)
  if (selection?.after !== undefined) throw badRequest('parameter after is not supported for removed pins')
  const text = query.get('since') ?? ''
  if (text === '') return selection
  const since = orBadRequest(
    () => text.includes(':') ? parseGoTime(text) : clock.now() - parseDuration(text),
    () => 'parameter since must be a duration, such as 90m, or an RFC 3339 time'
  )
  return { ...selection, since }
}

const set: Handler = async (context) => {
  const { cluster, request, query, clock } = context
  if (cluster.pinSet === undefined) throw unsupported()
  const body = await bodyOf(context, ['cids', 'set'])
  const edit = fromBody(() => editFromJson(body['set']))
  if (Object.values(edit).every((value) => value === undefined)) throw badRequest('set names no option to change')
  if ((edit.expireAt ?? Infinity) <= clock.now()) throw badRequest('expire_at is in the past')
  const options = { dryRun: flag(query, 'dry-run'), signal: request.signal }
  const results = cluster.pinSet(targetOf(context, body, pinSelection(query)), edit, options)
  return await listing(request, linesOf(results, resultToJson))
}

const removed: Handler = async (context) => {
  const { cluster, request } = context
  if (cluster.removedPins === undefined) throw unsupported()
  const pins = cluster.removedPins({ ...removedSelection(context), signal: request.signal })
  return await listing(request, linesOf(pins, removedToJson))
}

const restore: Handler = async (context) => {
  const { cluster, request, query } = context
  if (cluster.pinRestore === undefined) throw unsupported()
  const results = cluster.pinRestore(targetOf(context, await bodyOf(context, ['cids']), removedSelection(context)), {
    dryRun: flag(query, 'dry-run'),
    includeExpired: flag(query, 'include-expired'),
    signal: request.signal
  })
  return await listing(request, linesOf(results, resultToJson))
}

/** Streams results that may take longer than a proxy's timeout. The response starts at once. */
function slowListing<T> (
  { request, clock }: RouteContext,
  results: AsyncIterable<T>,
  toJson: (result: T) => object
): ApiResponse {
  async function* lines (): AsyncGenerator<string> {
    for await (const result of results) yield `${JSON.stringify(toJson(result))}\n`
  }
  return streamed(request, withKeepAlive(lines(), clock))
}

const erase: Handler = async (context) => {
  const { cluster, request, query } = context
  if (cluster.pinErase === undefined) throw unsupported()
  // The neighboring routes have `dry-run` and filters. Ignoring one of them here would delete content.
  if (query.size > 0) throw badRequest('this route takes no parameters')
  const body = await bodyOf(context, ['cids'])
  const cids = fromBody(() => asList(body['cids'], 'cids').map((cid) => cidOf(cid, 'cids')))
  if (cids.length === 0) throw badRequest('give cids in the body')
  const results = cluster.pinErase(cids, { signal: request.signal })
  return slowListing(context, results, (result) => ({ ...result, cid: result.cid.toString() }))
}

const orphans: Handler = (context) => {
  const { cluster, request, query } = context
  if (cluster.orphanedPins === undefined) throw unsupported()
  const cids = cluster.orphanedPins({ drop: flag(query, 'drop'), signal: request.signal })
  return slowListing(context, cids, (cid) => ({ cid: cid.toString() }))
}

export const editingRoutes: readonly RestRoute[] = [
  ['POST', '/pinset/edit', set, 'pinSet'],
  ['GET', '/pinset/removed', removed, 'removedPins'],
  ['POST', '/pinset/restore', restore, 'pinRestore'],
  ['POST', '/pinset/erase', erase, 'pinErase'],
  ['POST', '/pinset/orphans', orphans, 'orphans']
]
