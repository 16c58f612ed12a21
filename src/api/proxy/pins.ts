/** Implements `pin/add`, `pin/rm` and `pin/update` on the cluster's pinset. */
import type { CID } from 'multiformats/cid'
import type { Pin, PinOptions } from '../../model/pin/pin.ts'
import type { ApiResponse } from '../http/response.ts'
import { resolved, target, targets } from './arguments.ts'
import type { ProxyContext, ProxyHandler } from './context.ts'
import { nameIn } from './options.ts'
import { KuboApiError, kuboError, kuboJson } from './responses.ts'
import type { Target } from './target.ts'

/**
 * Maximum number of pins or unpins to run concurrently. Changes that run at the same time are written to the pinset in
 * one commit.
 */
const concurrency = 64

/** Applies `change` to the items in concurrent batches, and returns the pins in input order. */
async function changeEach<T> (items: readonly T[], change: (item: T) => Promise<Pin>): Promise<readonly Pin[]> {
  const pins: Pin[] = []
  for (let start = 0; start < items.length; start += concurrency) {
    pins.push(...await Promise.all(items.slice(start, start + concurrency).map(change)))
  }
  return pins
}

const pinsResponse = (pins: readonly Pin[]): ApiResponse => kuboJson({ Pins: pins.map(({ cid }) => cid.toString()) })

function addOptions (query: URLSearchParams): Partial<PinOptions> {
  const type = query.get('type') ?? ''
  return {
    name: nameIn(query, 'name'),
    mode: type === 'direct' || (type === '' && query.get('recursive') === 'false') ? 'direct' : 'recursive'
  }
}

const pinTo = async ({ cluster, request }: ProxyContext, what: Target, options: Partial<PinOptions>): Promise<Pin> =>
  'cid' in what ? await cluster.pin(what.cid, options, request) : await cluster.pinPath(what.path, options, request)

export const pinAdd: ProxyHandler = async (context) => {
  const options = addOptions(context.query)
  return pinsResponse(await changeEach(await targets(context), async (what) => await pinTo(context, what, options)))
}

export const pinRemove: ProxyHandler = async (context) => {
  const { cluster, request, query } = context
  const cids: CID[] = []
  for (const what of await targets(context)) cids.push(await resolved(context, what))
  // `--recursive=false` may only remove direct pins.
  if (query.get('recursive') === 'false') {
    for (const cid of cids) {
      if ((await cluster.pinGet(cid, request)).mode === 'recursive') {
        throw new KuboApiError(500, `${cid.toString()} is pinned recursively`)
      }
    }
  }
  return pinsResponse(await changeEach(cids, async (cid) => await cluster.unpin(cid, request)))
}

export const pinUpdate: ProxyHandler = async (context) => {
  const { cluster, request, query } = context
  const [first, second] = query.getAll('arg')
  if (first === undefined) return kuboError('argument "from-path" is required', 400)
  if (second === undefined) return kuboError('argument "to-path" is required', 400)
  const [from, to] = [
    target(first, 'error parsing "from-path" argument'),
    target(second, 'error parsing "to-path" argument')
  ]
  const [old, cid] = [await resolved(context, from), await resolved(context, to)]
  // If the old and new CID are the same, only check that the pin exists. Pinning the CID again would discard the pin's
  // options.
  if (cid.equals(old)) await cluster.pinGet(old, request)
  else {
    await cluster.pin(cid, { pinUpdate: old }, request)
    // Do not pass the request's abort signal, because the old CID must be unpinned even if the client disconnects now.
    if (query.get('unpin') !== 'false') await cluster.unpin(old)
  }
  return kuboJson({ Pins: [old.toString(), cid.toString()] })
}
