/** Loads the state of files and machines, in the form that `src/api/overview` takes. */
import { clientOf } from '../../../src/api/client/client-of.ts'
import { healthApi } from '../../../src/api/definitions/health.ts'
import { peersApi } from '../../../src/api/definitions/peers.ts'
import { replicationApi } from '../../../src/api/definitions/replication.ts'
import { hasStatus } from '../../../src/api/errors.ts'
import { type Machine, machinesOf, type Member, spacesOf } from '../../../src/api/overview/machines.ts'
import { isLarge } from '../../../src/api/overview/triage.ts'
import { asObject, asText } from '../../../src/base/encoding/go/json.ts'
import type { Inventory } from '../../../src/features/repair/inventory/report.ts'
import type { CtlContext } from './command.ts'

type Context = Pick<CtlContext, 'client' | 'signal'>

/** Resolves to undefined if the peer lacks the route, or the token may not use it. */
export const unlessUnsupported = async <T>(call: Promise<T>): Promise<T | undefined> =>
  await call.catch((error: unknown) => {
    if (hasStatus(error, 403, 404)) return undefined
    throw error
  })

export const loadInventory = async ({ client, signal }: Context): Promise<Inventory | undefined> =>
  await unlessUnsupported(clientOf(replicationApi, client, { signal }).inventory())

/** Lists the members, including unresponsive ones, with the contacted peer first. Returns undefined for a Go peer. */
export async function loadMembers ({ client, signal }: Context): Promise<readonly Member[] | undefined> {
  const members = await unlessUnsupported(clientOf(peersApi, client, { signal }).members())
  return members?.flatMap(({ state, kind, ...rest }) =>
    state === 'gone' ? [] : { ...rest, state, isTab: kind === 'tab' }
  )
}

/** Returns the number of members, or 0 if the contacted peer cannot list them. */
export const loadSize = async (context: Context): Promise<number> => (await loadMembers(context))?.length ?? 0

/** Loads the machines of the cluster with their storage space. Returns undefined if the contacted peer is a Go peer. */
export async function loadMachines (
  context: Context,
  inventory: Inventory | undefined
): Promise<readonly Machine[] | undefined> {
  const { client, signal } = context
  const members = await loadMembers(context)
  if (members === undefined) return undefined
  const self = members[0]?.id ?? ''
  const [metrics, storage] = await Promise.all([
    client.metrics('freespace', { signal }),
    // Ignore errors: this request fails while the peer's own IPFS node is down, but the `freespace` metrics still show
    // the free space of the other machines. In a large cluster, they replace a request to every member.
    clientOf(healthApi, client, { signal }).storage({ peers: !isLarge(members.length) }).catch(() => undefined)
  ])
  const spaces = spacesOf(
    metrics.map((each) => asObject(each, 'metric'))
      .map(({ peer, value }) => ({ peer: asText(peer, 'peer'), value: asText(value, 'value') })),
    storage && (storage.peers?.map(({ peer, ...stat }) => [peer, stat]) ?? [[self, storage]])
  )
  return machinesOf({ self, members, inventory, spaces })
}
