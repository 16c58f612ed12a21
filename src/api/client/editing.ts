/** Builds the requests that edit and restore pins. */
import type { AbortOptions } from '../../base/component.ts'
import type { Json } from '../../base/encoding/go/json.ts'
import { formatGoTime } from '../../base/encoding/go/time.ts'
import type { PinEdit } from '../../model/pin/editing.ts'
import type { Identifier } from '../../model/pin/pin.ts'
import { editingApi } from '../definitions/editing.ts'
import type { SelectionRequest } from './requests/query.ts'
import { selectionQuery } from './requests/query.ts'
import { requestOf } from './requests/route-call.ts'

export interface RemovedRequest extends Omit<SelectionRequest, 'after'> {
  /** Match the pins removed since this time in Unix ms, or within this duration, such as `1h`, by the peer's clock. */
  readonly since?: number | string | undefined
}

export interface EditCallOptions extends AbortOptions {
  /** Report the results without changing the pinset. @default false */
  readonly dryRun?: boolean | undefined
}

export interface RestoreCallOptions extends EditCallOptions {
  /** Restore selected pins whose expiry has passed. Pins that are given by CID are always restored. @default false */
  readonly includeExpired?: boolean | undefined
}

const cidsPerRequest = 10_000

export const sinceOf = ({ since }: RemovedRequest): string | undefined =>
  typeof since === 'number' ? formatGoTime(since) : since

/** Yields one request for a selection, or as many as a list of CIDs needs. */
export function* editingCalls (
  route: typeof editingApi['pinSet' | 'pinRestore' | 'pinErase'],
  pins: readonly Identifier[] | (SelectionRequest & RemovedRequest),
  { dryRun, includeExpired, signal }: RestoreCallOptions,
  set: PinEdit = {}
): Generator<readonly [method: 'POST', path: string, options: AbortOptions & { readonly json: Json }]> {
  const selection = Symbol.iterator in pins ? {} : pins
  const [query, since] = [selectionQuery(selection), sinceOf(selection)]
  const all = selection === pins && query.size === 0 && since === undefined
  // Send every option, even one that the route does not support, so that the peer refuses the request. If `dry-run`
  // were dropped from a `pinErase` request, the peer would really erase the content.
  const withOptions = { ...route, query: editingApi.pinRestore.query }
  const request = requestOf(withOptions, { since, all, 'dry-run': dryRun, 'include-expired': includeExpired }, query)
  const call = (cids?: readonly Identifier[]) =>
    [...request, { signal, json: route.body.encode({ cids: cids?.map(String) as string[], set }) }] as const
  if (!(Symbol.iterator in pins)) yield call()
  else for (let at = 0; at < pins.length; at += cidsPerRequest) yield call(pins.slice(at, at + cidsPerRequest))
}
