/** Builds the requests that edit and restore pins. */
import type { AbortOptions } from '../../component.ts'
import type { JsonObject } from '../../encoding/go/json.ts'
import { formatGoTime } from '../../encoding/go/time.ts'
import type { PinEdit } from '../../pin/editing.ts'
import type { Identifier } from '../../pin/pin.ts'
import type { SelectionRequest } from './query.ts'
import { selectionQuery } from './query.ts'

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

export function removedQuery ({ since, ...selection }: SelectionRequest & RemovedRequest): URLSearchParams {
  const query = selectionQuery(selection)
  if (since !== undefined) query.set('since', typeof since === 'string' ? since : formatGoTime(since))
  return query
}

export const editToJson = (edit: PinEdit): JsonObject => ({
  name: edit.name,
  replication_factor_min: edit.replicationFactorMin,
  replication_factor_max: edit.replicationFactorMax,
  expire_at: edit.expireAt == null ? edit.expireAt : formatGoTime(edit.expireAt),
  metadata: edit.metadata
})

/** Yields one request for a selection, or as many as a list of CIDs needs. */
export function* editingCalls (
  pins: readonly Identifier[] | (SelectionRequest & RemovedRequest),
  set: JsonObject | undefined,
  { dryRun = false, includeExpired = false, signal }: RestoreCallOptions
): Generator<AbortOptions & { query: URLSearchParams, headers: Record<string, string>, body: string }> {
  const query = Symbol.iterator in pins ? new URLSearchParams() : removedQuery(pins)
  if (!(Symbol.iterator in pins) && query.size === 0) query.set('all', 'true')
  if (dryRun) query.set('dry-run', 'true')
  if (includeExpired) query.set('include-expired', 'true')
  const call = (cids?: readonly Identifier[]) => ({
    signal,
    query,
    headers: { 'Content-Type': 'application/json' },
    body: JSON.stringify({ cids: cids?.map(String), set })
  })
  if (!(Symbol.iterator in pins)) yield call()
  else for (let at = 0; at < pins.length; at += cidsPerRequest) yield call(pins.slice(at, at + cidsPerRequest))
}
