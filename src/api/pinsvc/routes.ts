/** Endpoints of the Pinning Service API. The request ID of a pin is its CID. */
import type { CID } from 'multiformats/cid'
import { errorText } from '../../base/component.ts'
import { decodeCid } from '../../base/encoding/content-name.ts'
import { parseJson } from '../../base/encoding/go/json.ts'
import { formatGoTime } from '../../base/encoding/go/time.ts'
import type { Cluster } from '../../cluster/cluster.ts'
import type { Pin } from '../../model/pin/pin.ts'
import { ApiError, badRequest } from '../errors.ts'
import { ApiResponse, json, jsonType, noContent } from '../http/response.ts'
import { globalPinInfoToJson } from '../json/status.ts'
import { merged } from '../merge.ts'
import type { RequestParts, Route } from '../routes/route.ts'
import type { PinBody } from './body.ts'
import { readPin } from './body.ts'
import { createdOf } from './created.ts'
import { delegatesOf } from './delegates.ts'
import { Newest } from './newest.ts'
import type { ListOptions } from './query.ts'
import { listOptions } from './query.ts'
import type { PinView } from './status.ts'
import { statusToJson, trackerFilter, viewOf } from './status.ts'

/** The context passed to Pinning Service API handlers. */
export interface PinsvcContext extends RequestParts {
  readonly cluster: Cluster
}
export type PinsvcRoute = Route<PinsvcContext>
type Handler = PinsvcRoute[2]

const concurrentStatus = 16

function requestId (param: PinsvcContext['param']): CID {
  const text = param('requestid')
  try {
    return decodeCid(text)
  } catch (error) {
    throw badRequest(`error decoding requestID: ${errorText(error)}`, error)
  }
}

const viewOne = async ({ cluster, request }: PinsvcContext, cid: CID): Promise<PinView> =>
  viewOf(globalPinInfoToJson(await cluster.status(cid, request)))

async function* views (context: PinsvcContext, { cids, statuses, conditions }: ListOptions): AsyncGenerator<PinView> {
  if (cids.length > 0) {
    yield* merged(cids, async (cid) => await viewOne(context, cid), concurrentStatus)
    return
  }
  for await (const lines of context.cluster.statusLines(trackerFilter(statuses), {
    ...conditions,
    signal: context.request.signal
  })) for (const line of lines) yield viewOf(parseJson(line))
}

const list: Handler = async (context) => {
  const options = listOptions(context.query)
  const newest = new Newest<PinView & { readonly key: string }>(options.limit)
  for await (const view of views(context, options)) if (options.matches(view)) newest.add({ ...view, key: view.cid })
  return json({ count: newest.count, results: newest.page().map(statusToJson) })
}

const get: Handler = async (context) => {
  const view = await viewOne(context, requestId(context.param))
  if (view.status === undefined) throw new ApiError(404, 'pin not found')
  return json(statusToJson(view))
}

/**
 * Builds the 202 response for a new pin. It always reports `queued`; clients follow progress through the pin status.
 */
function accepted ({ cluster, clock }: PinsvcContext, pin: Pin): ApiResponse {
  const cid = pin.cid.toString()
  const created = createdOf(formatGoTime(pin.timestamp ?? clock.now()), cid)
  return json(
    statusToJson({
      cid,
      created,
      status: 'queued',
      name: pin.name,
      origins: pin.origins.map(String),
      meta: pin.metadata,
      delegates: delegatesOf(cluster, pin)
    }),
    202
  )
}

const add: Handler = async (context) => {
  const { cid, options } = await readPin(context.request)
  return accepted(context, await context.cluster.pin(cid, options, context.request))
}

/**
 * Handles a replace request in which the new CID is the same as the old one. Options given in the request override
 * those of the existing pin. The pin keeps all its other options.
 */
async function renew ({ cluster, request }: PinsvcContext, old: Pin, { cid, options }: PinBody): Promise<Pin> {
  const { replicationFactorMin, replicationFactorMax, mode, expireAt } = old
  return await cluster.pin(cid, {
    replicationFactorMin,
    replicationFactorMax,
    mode,
    expireAt,
    name: options.name === '' ? old.name : options.name,
    origins: options.origins.length === 0 ? old.origins : options.origins,
    metadata: Object.keys(options.metadata).length === 0 ? old.metadata : options.metadata
  }, request)
}

const replace: Handler = async (context) => {
  const { cluster, request, param } = context
  const from = requestId(param)
  const body = await readPin(request)
  const old = await cluster.pinGet(from, request)
  if (body.cid.equals(from)) return accepted(context, await renew(context, old, body))
  const pin = await cluster.pin(body.cid, { ...body.options, pinUpdate: from }, request)
  // Do not pass the request's abort signal, because the old CID must be unpinned even if the client disconnects now.
  await cluster.unpin(from)
  return accepted(context, pin)
}

const remove: Handler = async ({ cluster, request, param }) => {
  await cluster.unpin(requestId(param), request)
  return new ApiResponse({ status: 202, headers: jsonType })
}

export const pinsvcRoutes: readonly PinsvcRoute[] = [
  ['GET', '/pins', list, ['read']],
  ['POST', '/pins', add, ['pin']],
  ['GET', '/pins/:requestid', get, ['read']],
  ['POST', '/pins/:requestid', replace, ['pin', 'unpin']],
  ['DELETE', '/pins/:requestid', remove, ['unpin']],
  ['GET', '/health', () => noContent(), []]
]
