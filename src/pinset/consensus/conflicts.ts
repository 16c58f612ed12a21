/** Detects user changes that lost against a concurrent reconciler write in the CRDT. */
import type { AbortOptions } from '../../base/component.ts'
import type { PinJson } from '../../model/pin/pin-json.ts'
import type { PinElement } from './consensus.ts'

export type Conflict =
  /** A user's edit was overwritten. Writing `restored` brings it back. Until then, the pin must not expire. */
  | { readonly kind: 'overwritten', readonly restored: PinJson }
  /** The pin was probably removed. It is only reported, because a lost CRDT block looks the same. */
  | { readonly kind: 'reappeared' }

const optionsOf = (pin: PinJson): string => JSON.stringify({ ...pin, allocations: null, timestamp: '' })

/** Examines the live elements of a key, which are ordered winner first. */
export function conflictOf (elements: readonly PinElement[]): Conflict | undefined {
  const [winner] = elements
  if (winner?.marked !== true) return undefined
  const edit = elements.find(({ marked }) => !marked)?.pin
  if (edit === undefined) return { kind: 'reappeared' }
  if (optionsOf(edit) === optionsOf(winner.pin)) return undefined
  const holders = new Set([...winner.pin.allocations ?? [], ...edit.allocations ?? []])
  return {
    kind: 'overwritten',
    restored: { ...edit, allocations: edit.replication_factor_min < 0 ? [] : [...holders] }
  }
}

export interface ConflictedPin {
  readonly cid: string
  readonly kind: Conflict['kind']
}

export interface ConflictSource {
  /** Returns the live elements of a key in the order of the CRDT, winner first. With Raft, there is at most one. */
  elements: (cid: string, options: AbortOptions) => Promise<readonly PinElement[]>
  /** Lists at least the CIDs for which `conflictOf` finds a conflict. Listing every marked winner is also correct. */
  contested: (options: AbortOptions) => AsyncIterable<string>
}

export async function* conflictedPins (host: ConflictSource, options: AbortOptions): AsyncGenerator<ConflictedPin> {
  for await (const cid of host.contested(options)) {
    const kind = conflictOf(await host.elements(cid, options))?.kind
    if (kind !== undefined) yield { cid, kind }
  }
}
