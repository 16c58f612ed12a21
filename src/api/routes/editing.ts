/** Routes that edit pins, and that list, restore and erase removed pins. They are not bundled for browser tabs. */
import type { CID } from 'multiformats/cid'
import { mapped } from '../../base/async/mapped.ts'
import { parseDuration } from '../../base/encoding/go/duration.ts'
import { parseGoTime } from '../../base/encoding/go/time.ts'
import { removedPinJson, withPinJson } from '../../features/editing/result-json.ts'
import type { Recovery, RemovedSelection } from '../../model/pin/editing.ts'
import { editingApi } from '../definitions/editing.ts'
import { ApiError, badRequest, orBadRequest } from '../errors.ts'
import { cidOf, withCidText } from '../json/ids.ts'
import { pinSelection } from '../query.ts'
import type { Input } from './handle.ts'
import { handle } from './handle.ts'
import type { RestRoute, RouteContext } from './route.ts'
import { slowListing } from './slow-listing.ts'

const unsupported = (): ApiError => new ApiError(404, 'this machine does not support editing and restoring files')
const cidsOf = (cids: readonly string[]): readonly CID[] =>
  orBadRequest(() => cids.map((cid) => cidOf(cid, 'cids')), (reason) => reason)

/** Returns the CIDs of the body, or else the selection. Selecting every pin takes `all=true`. */
function targetOf<T extends object> (
  { all, body: { cids } }: Input<typeof editingApi.pinRestore>,
  selection: T | undefined
): readonly CID[] | Partial<T> {
  const isSelected = selection !== undefined || all === true
  if (isSelected === (cids !== undefined)) throw badRequest('give either cids in the body, or a filter or all=true')
  return cids === undefined ? selection ?? {} : cidsOf(cids)
}

function removedSelection ({ query, clock }: RouteContext, text = ''): RemovedSelection | undefined {
  const selection = pinSelection(query)
  if (selection?.after !== undefined) throw badRequest('parameter after is not supported for removed files')
  if (text === '') return selection
  const since = orBadRequest(
    () => text.includes(':') ? parseGoTime(text) : clock.now() - parseDuration(text),
    () => 'parameter since must be a duration, such as 90m, or an RFC 3339 time'
  )
  return { ...selection, since }
}

function recoveryOf ({ cluster: { recovery } }: RouteContext): Recovery {
  if (recovery === undefined) throw unsupported()
  return recovery
}

export const editingRoutes: readonly RestRoute[] = [
  handle(editingApi.pinSet, ({ cluster, request: { signal }, query, clock }, input) => {
    if (cluster.pinSet === undefined) throw unsupported()
    const { metadata = {}, ...options } = input.body.set
    if ('' in metadata) throw badRequest('metadata: a key is empty')
    const edit = Object.keys(metadata).length === 0 ? options : { ...options, metadata }
    if (Object.keys(edit).length === 0) throw badRequest('set names no option to change')
    if ((edit.expireAt ?? Infinity) <= clock.now()) throw badRequest('expire_at is in the past')
    const results = cluster.pinSet(targetOf(input, pinSelection(query)), edit, { dryRun: input['dry-run'], signal })
    return mapped(results, withPinJson)
  }),
  handle(editingApi.removedPins, (context, { since }) => {
    const { cluster, request: { signal } } = context
    if (cluster.removedPins === undefined) throw unsupported()
    const pins = cluster.removedPins({ ...removedSelection(context, since), signal })
    return mapped(pins, removedPinJson)
  }),
  handle(editingApi.pinRestore, (context, input) => {
    const { cluster, request: { signal } } = context
    if (cluster.pinRestore === undefined) throw unsupported()
    const options = { dryRun: input['dry-run'], includeExpired: input['include-expired'], signal }
    return mapped(cluster.pinRestore(targetOf(input, removedSelection(context, input.since)), options), withPinJson)
  }),
  handle(editingApi.pinErase, (context, { body: { cids } }) => {
    const { cluster, request: { signal }, query } = context
    if (cluster.pinErase === undefined) throw unsupported()
    // Refuse query parameters instead of ignoring them. The other editing routes accept `dry-run` and filters, so a
    // caller could pass those here and delete content by mistake.
    if (query.size > 0) throw badRequest('this route takes no parameters')
    if (cids.length === 0) throw badRequest('give cids in the body')
    const results = mapped(cluster.pinErase(cidsOf(cids), { signal }), withCidText)
    return slowListing(context, editingApi.pinErase.lines, results)
  }),
  handle(editingApi.orphans, (context, { drop }) => {
    const { cluster, request: { signal } } = context
    if (cluster.orphanedPins === undefined) throw unsupported()
    const results = mapped(cluster.orphanedPins({ drop, signal }), (cid) => ({ cid: cid.toString() }))
    return slowListing(context, editingApi.orphans.lines, results)
  }),
  handle(editingApi.unclaimed, (context) => {
    const roots = mapped(
      recoveryOf(context).unclaimed({ signal: context.request.signal }),
      ({ cid, size, isComplete }) => ({ cid: cid.toString(), size, complete: isComplete })
    )
    return slowListing(context, editingApi.unclaimed.lines, roots)
  }),
  handle(editingApi.releaseUnclaimed, async (context, { force }) => {
    await recoveryOf(context).releaseUnclaimed({ force, signal: context.request.signal })
  }),
  handle(editingApi.acceptLoss, (context, { force, body }) => {
    const cid = orBadRequest(() => cidOf(body.cid, 'cid'), (reason) => reason)
    const results = recoveryOf(context).acceptLoss(cid, { force, signal: context.request.signal })
    return slowListing(context, editingApi.acceptLoss.lines, results)
  }),
  handle(editingApi.repairCopies, (context, { body }) => {
    const steps = recoveryOf(context)[body.hash === true ? 'hashCopies' : 'repairCopies'](
      cidsOf(body.cids),
      context.request
    )
    return slowListing(context, editingApi.repairCopies.lines, steps)
  })
]
