/** Computes the usage of all customers. A customer is the owner of upload tokens, or of the names that they reach. */
import type { AbortOptions } from '../../base/component.ts'
import { readNames } from '../../content/versions/reader.ts'
import { ownerOfName, usersPrefix } from '../../content/versions/syntax.ts'
import type { PinsetReader } from '../../pinset/reader/pinset.ts'
import type { AccountSettings } from '../publishing/account-limits.ts'
import { addUsage, noUsage, type Usage } from '../publishing/usage.ts'
import type { Customer } from './views.ts'

/** The owner and the quota of a valid upload token. */
export interface TokenQuota {
  readonly owner: string
  readonly maxBytes: number
}

/** Returns the usage of each customer who has names. Reads no pins outside `users/`. */
export async function usageByOwner (
  pinset: Pick<PinsetReader, 'listed'>,
  { signal }: AbortOptions = {}
): Promise<ReadonlyMap<string, Usage>> {
  const usage = new Map<string, Usage>()
  for await (const state of readNames(pinset, { prefix: usersPrefix, signal })) {
    const owner = ownerOfName(state.name)
    if (owner !== undefined) usage.set(owner, addUsage(usage.get(owner) ?? noUsage, state))
  }
  return usage
}

export const customerOf = (
  owner: string,
  usage: Usage,
  tokens: readonly TokenQuota[],
  settings: AccountSettings,
  isSuspended: boolean
): Customer => ({
  owner,
  ...usage,
  maxBytes: settings.maxBytes ?? (tokens.reduce((most, { maxBytes }) => Math.max(most, maxBytes), 0) || undefined),
  tokens: tokens.length,
  settings: Object.values(settings).some((limit) => limit !== undefined) ? settings : undefined,
  suspended: isSuspended || undefined
})

/** Returns everyone who has names, tokens or settings, or is suspended, sorted by owner. */
export function customersOf (
  usage: ReadonlyMap<string, Usage>,
  tokens: readonly TokenQuota[],
  settings: ReadonlyMap<string, AccountSettings>,
  suspended: ReadonlySet<string>
): readonly Customer[] {
  const quotas = Map.groupBy(tokens, ({ owner }) => owner)
  return [...new Set([...usage.keys(), ...quotas.keys(), ...settings.keys(), ...suspended])].sort().map((owner) =>
    customerOf(
      owner,
      usage.get(owner) ?? noUsage,
      quotas.get(owner) ?? [],
      settings.get(owner) ?? {},
      suspended.has(owner)
    )
  )
}
