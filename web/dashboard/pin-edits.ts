/** Edits individual options of existing pins, leaving their remaining options unchanged. */
import type { ClusterClient, PinRequest } from '../../src/api/client.ts'
import { mapConcurrently } from '../../src/base/async/concurrently.ts'
import type { PinEdit } from '../../src/model/pin/editing.ts'
import type { Pin } from '../../src/model/pin/pin.ts'
import { httpStatus } from './problem.ts'

const concurrency = 8

/** Returns the edit that turns one set of options into another. It is empty if they are equal. */
export function editBetween (before: PinRequest, after: PinRequest): PinEdit {
  const { name, replicationFactorMin, replicationFactorMax, expireAt } = after
  const [old, wanted] = [new Map(Object.entries(before.metadata ?? {})), new Map(Object.entries(after.metadata ?? {}))]
  const keys = [...old.keys(), ...wanted.keys()].filter((key) => old.get(key) !== wanted.get(key))
  const hasSameCopies = replicationFactorMin === before.replicationFactorMin
    && replicationFactorMax === before.replicationFactorMax
  return {
    ...name !== before.name && { name },
    ...!hasSameCopies && { replicationFactorMin, replicationFactorMax },
    ...expireAt !== before.expireAt && { expireAt: expireAt ?? null },
    ...keys.length > 0 && { metadata: Object.fromEntries(keys.map((key) => [key, wanted.get(key) ?? null])) }
  }
}

/** Returns the request that recreates this pin, with the same options apart from `edit`. */
export function requestOf (pin: Pin, edit: PinEdit = {}): PinRequest {
  const { name = pin.name, expireAt = pin.expireAt } = edit
  const metadata = Object.entries({ ...pin.metadata, ...edit.metadata })
  return {
    name,
    mode: pin.mode,
    replicationFactorMin: edit.replicationFactorMin ?? pin.replicationFactorMin,
    replicationFactorMax: edit.replicationFactorMax ?? pin.replicationFactorMax,
    userAllocations: edit.replicationFactorMin === undefined ? pin.allocations : [],
    expireAt: expireAt ?? undefined,
    metadata: Object.fromEntries(metadata.filter((entry): entry is [string, string] => entry[1] !== null)),
    origins: pin.origins
  }
}

/** Applies an edit, and returns one error for each pin that failed. */
export async function editPins (
  client: ClusterClient,
  cids: readonly string[],
  edit: PinEdit
): Promise<readonly unknown[]> {
  const failures: unknown[] = []
  try {
    for await (const { outcome, error } of client.pinSet(cids, edit)) {
      if (outcome === 'failed') failures.push(new Error(error))
    }
  } catch (error) {
    if (httpStatus(error) !== 404) throw error
    // Tabs, Go peers and older releases cannot edit a pin. Replace each pin instead, which resets its date.
    const replace = async (cid: string): Promise<Pin> =>
      await client.pin(cid, requestOf(await client.pinGet(cid), edit))
    for await (const outcome of mapConcurrently(cids, concurrency, replace)) {
      if ('error' in outcome) failures.push(outcome.error)
    }
  }
  return failures
}
