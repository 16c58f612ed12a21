/** Endpoints of the Pinning Service API. */
import { toArray } from '../../base/async/to-array.ts'
import { ApiResponse, json, jsonType, noContent } from '../http/response.ts'
import type { RequestParts, Route } from '../routes/route.ts'
import { readPin } from './body.ts'
import { Newest } from './newest.ts'
import { listOptions } from './query.ts'
import { pinNotFound, type PinService } from './service.ts'
import { checked, type Inventory, type PinView, statuses, statusToJson } from './status.ts'

/** The context passed to Pinning Service API handlers. */
export interface PinsvcContext extends RequestParts {
  readonly pins: PinService
  readonly inventory: Inventory | undefined
}
export type PinsvcRoute = Route<PinsvcContext>
type Handler = PinsvcRoute[2]

const list: Handler = async ({ pins, inventory, query, request }) => {
  const options = listOptions(query)
  async function* matching (): AsyncGenerator<PinView> {
    for await (const view of pins.list(options)) if (options.matches(view)) yield view
  }
  const newest = new Newest<PinView>(options.limit)
  // Without a filter for the status, only the holders of the pins on the page are asked.
  if (options.statuses.size === statuses.length) { for await (const view of matching()) newest.add(view) }
  else {
    for await (const view of checked(matching(), inventory, request)) {
      if (options.statuses.has(view.progress.status)) newest.add(view)
    }
  }
  const page = await toArray(checked(newest.page(), inventory, request))
  return json({ count: newest.count, results: page.map(statusToJson) })
}

const get: Handler = async ({ pins, inventory, param, request }) => {
  const [view] = await toArray(checked([await pins.get(param('requestid')) ?? []].flat(), inventory, request))
  if (view === undefined) throw pinNotFound()
  return json(statusToJson(view))
}

/** A new pin is always reported as `queued`. Clients follow its progress through its status. */
const accepted = (view: PinView): ApiResponse => json(statusToJson({ ...view, progress: { status: 'queued' } }), 202)

const add: Handler = async ({ pins, request }) => accepted(await pins.add(await readPin(request)))

const replace: Handler = async ({ pins, param, request }) =>
  accepted(await pins.replace(param('requestid'), async () => await readPin(request)))

const remove: Handler = async ({ pins, param }) => {
  await pins.remove(param('requestid'))
  return new ApiResponse({ status: 202, headers: jsonType })
}

export const pinsvcRoutes: readonly PinsvcRoute[] = [
  ['GET', '/pins', list, ['read'], ['publish']],
  ['POST', '/pins', add, ['pin'], ['publish']],
  ['GET', '/pins/:requestid', get, ['read'], ['publish']],
  ['POST', '/pins/:requestid', replace, ['pin', 'unpin'], ['publish']],
  ['DELETE', '/pins/:requestid', remove, ['unpin'], ['publish']],
  ['GET', '/health', () => noContent(), [], ['publish']]
]
