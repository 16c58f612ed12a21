/** Loads the state of files and machines, and summarizes it with `src/api/overview`, which the dashboard also uses. */
import { clientOf } from '../../../src/api/client/client-of.ts'
import { healthApi } from '../../../src/api/definitions/health.ts'
import { historyApi } from '../../../src/api/definitions/history.ts'
import { peersApi } from '../../../src/api/definitions/peers.ts'
import { replicationApi } from '../../../src/api/definitions/replication.ts'
import { ApiError } from '../../../src/api/errors.ts'
import { activitiesOf } from '../../../src/api/overview/activities.ts'
import { type Headline, headlineOf } from '../../../src/api/overview/headline.ts'
import { type Machine, machinesOf, type Member, spacesOf } from '../../../src/api/overview/machines.ts'
import type { Noun } from '../../../src/api/overview/phrases.ts'
import { tasksOf } from '../../../src/api/overview/tasks.ts'
import { asObject, asText } from '../../../src/base/encoding/go/json.ts'
import type { Inventory } from '../../../src/features/repair/inventory/report.ts'
import type { Problem } from '../../../src/model/problem.ts'
import type { CtlContext } from './command.ts'

type Context = Pick<CtlContext, 'client' | 'signal'>

export interface Summary {
  readonly headline: Headline
  readonly machines: readonly Machine[]
  readonly activities: readonly string[]
  readonly tasks: readonly Problem[]
}

/** Resolves to undefined if the peer lacks the route, or the token may not use it. */
export const unlessUnsupported = async <T>(call: Promise<T>): Promise<T | undefined> =>
  await call.catch((error: unknown) => {
    if (error instanceof ApiError && [403, 404].includes(error.code)) return undefined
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

/** Loads the machines of the cluster with their storage space. Returns undefined if the contacted peer is a Go peer. */
export async function loadMachines (
  context: Context,
  inventory: Inventory | undefined
): Promise<readonly Machine[] | undefined> {
  const { client, signal } = context
  const [members, metrics, storage] = await Promise.all([
    loadMembers(context),
    client.metrics('freespace', { signal }),
    // Ignore errors: this request fails while the peer's own IPFS node is down, but the `freespace` metrics still show
    // the free space of the other machines.
    clientOf(healthApi, client, { signal }).storage({ peers: true }).catch(() => undefined)
  ])
  const spaces = spacesOf(
    metrics.map((each) => asObject(each, 'metric'))
      .map(({ peer, value }) => ({ peer: asText(peer, 'peer'), value: asText(value, 'value') })),
    storage?.peers?.map(({ peer, ...stat }) => [peer, stat])
  )
  return members && machinesOf({ self: members[0]?.id ?? '', members, inventory, spaces })
}

/** Loads the summary of the cluster. Returns undefined if the peer cannot count copies. */
export async function loadSummary (context: Context, noun: Noun): Promise<Summary | undefined> {
  const inventory = await loadInventory(context)
  if (inventory === undefined) return undefined
  const { client, signal } = context
  const [machines = [], report, alerts = [], raft] = await Promise.all([
    loadMachines(context, inventory),
    unlessUnsupported(clientOf(replicationApi, client, { signal }).replication()),
    unlessUnsupported(clientOf(historyApi, client, { signal }).activeAlerts()),
    unlessUnsupported(client.raft({ signal }))
  ])
  return {
    headline: headlineOf({ kind: 'loaded', inventory }, machines, { noun }),
    machines,
    activities: activitiesOf(inventory, report, noun),
    tasks: tasksOf({ machines, inventory, report, alerts, raft }, noun)
  }
}
