/** The names of the cluster and of the machine that the dashboard shows. */
import { clientOf } from '../../src/api/client/client-of.ts'
import { settingsApi } from '../../src/api/definitions/settings.ts'
import type { Session } from './session/session.ts'
import { useInterval, useLoaded, useMembers, valueOf } from './ui/hooks.ts'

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
