/** The names of the cluster and of the machines that the dashboard shows. */
import { clientOf } from '../../src/api/client/client-of.ts'
import { settingsApi } from '../../src/api/definitions/settings.ts'
import { machineName } from '../../src/cluster/members/machine-name.ts'
import { inventoryOf } from './session/inventory.ts'
import type { Session } from './session/session.ts'
import { useChanges, useInterval, useLoaded, useMembers, valueOf } from './ui/hooks.ts'

export interface Names {
  /** The cluster's name. Undefined with Raft, Go peers and older releases. */
  readonly cluster: string | undefined
  readonly machine: string
}

/** In ms. */
const renameInterval = 10_000

export function useNames (session: Session): Names {
  const { client, peer, title } = session
  const members = useMembers(session)
  const [cluster] = useLoaded(
    session,
    'cluster name',
    async (signal) =>
      peer?.joined.clusterName ?? (await clientOf(settingsApi, client.json, { signal }).settings()).cluster_name
  )
  useInterval(members.checkOwnName, peer === undefined ? renameInterval : undefined)
  return {
    cluster: valueOf(cluster),
    machine: members.nameOf(members.self) || (peer === undefined ? title : 'This browser')
  }
}

/**
 * Returns a function that names a machine by its peer ID. A peer that has joined recently knows no names of offline
 * machines, but the inventory of a server does.
 */
export function useMachineName (session: Session): (peer: string) => string {
  const members = useMembers(session)
  const { state } = useChanges(inventoryOf(session))
  const peers = state.kind === 'loaded' ? state.inventory.peers : []
  const reported = new Map(peers.map(({ id, peername }) => [id, peername]))
  return (peer) => machineName(peer, members.nameOf(peer) || reported.get(peer))
}
