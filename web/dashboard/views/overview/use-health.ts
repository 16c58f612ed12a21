/** Loads the state of files and machines, which every page shows in short and the overview in full. */
import { useCallback, useEffect, useRef, useState } from 'preact/hooks'
import { clientOf } from '../../../../src/api/client/client-of.ts'
import { jobsApi } from '../../../../src/api/definitions/jobs.ts'
import { type Headline, headlineOf, type Knowledge, withCaveat } from '../../../../src/api/overview/headline.ts'
import { withJobs } from '../../../../src/api/overview/jobs.ts'
import { type Machine, machinesOf, type Space, spacesOf } from '../../../../src/api/overview/machines.ts'
import { files } from '../../../../src/api/overview/phrases.ts'
import { type Situation, situationHeadline, situationOf } from '../../../../src/api/overview/situation.ts'
import type { ConnectionState } from '../../../../src/cluster/types.ts'
import type { JobView } from '../../../../src/features/jobs/views.ts'
import type { Inventory } from '../../../../src/features/repair/inventory/report.ts'
import { subscribeTo } from '../../listeners.ts'
import { problemText } from '../../problem.ts'
import { inventoryOf } from '../../session/inventory.ts'
import { membersOf } from '../../session/members.ts'
import { unlessNotFound } from '../../session/optional-route.ts'
import type { Session } from '../../session/session.ts'
import { waitingFilesOf } from '../../session/waiting-files.ts'
import { useChanges, useInterval, useLiveState, useLoaded, useMembers, valueOf } from '../../ui/index.ts'

export interface Health {
  readonly headline: Headline
  /** Set if the machine is revoked, or reaches nobody. */
  readonly situation: Situation | undefined
  /** Undefined unless it is current. */
  readonly inventory: Inventory | undefined
  /** Empty while the dashboard is offline or its machine is revoked, because their state is then unknown. */
  readonly machines: readonly Machine[]
  /** Empty in a tab, and while the dashboard is offline. */
  readonly jobs: readonly JobView[]
}

/** The time in ms after which an inventory is outdated. A hung peer keeps its event stream open, so nothing else tells. */
const maxAge = 40_000
const tick = 3_000
/** The interval in ms at which the free space is polled while no pin changes. */
const spaceInterval = 30_000
const jobInterval = 15_000

const connecting: Headline = { tone: 'idle', sentence: 'Connecting to the cluster…', short: 'Connecting…', notes: [] }

function useKnowledge (session: Session): Knowledge {
  const watch = inventoryOf(session)
  const [knowledge, setKnowledge] = useState<Knowledge>(watch.state)
  const updatedAt = useRef(Date.now())
  useEffect(() =>
    watch.onChange(() => {
      updatedAt.current = Date.now()
      setKnowledge(watch.state)
    }), [watch])
  const expire = useCallback(() => {
    if (watch.state.kind === 'loaded' && Date.now() - updatedAt.current > maxAge) setKnowledge({ kind: 'outdated' })
  }, [watch])
  useInterval(expire, tick)
  return knowledge
}

async function loadSpaces (session: Session, signal: AbortSignal): Promise<ReadonlyMap<string, Space>> {
  const [{ client }, members] = [session, membersOf(session)]
  await members.known()
  // `peerStorage` sends a request to every member.
  const loading = members.isLarge
    ? client.storage({ signal }).then((own) => [[members.self, own] as const])
    : client.peerStorage({ signal })
  const [metrics, stats] = await Promise.all([
    client.metrics('freespace', { signal }),
    // The request fails while this peer's own IPFS node is down. The metrics then still show the free space of others.
    loading.catch(() => undefined)
  ])
  return spacesOf(metrics, stats)
}

const spaceListeners = new Set<() => void>()

/** Reloads the storage figures without waiting for the next poll. */
export function refreshSpaces (): void {
  for (const listener of spaceListeners) listener()
}

/** Free space emits no events, so it is polled: slowly, and in a small cluster at the next tick after a pin has changed. */
function useSpaces (session: Session): ReadonlyMap<string, Space> {
  const [loaded, reload] = useLoaded(session, 'spaces', async (signal) => await loadSpaces(session, signal), [
    'member:changed'
  ])
  useEffect(() => subscribeTo(spaceListeners)(reload), [reload])
  const hasChanged = useRef(false)
  useEffect(() =>
    session.live.subscribe(['pin:added', 'pin:removed', 'status:changed'], () => {
      hasChanged.current = true
    }), [session])
  const reloadIfChanged = useCallback(() => {
    if (hasChanged.current && !membersOf(session).isLarge) reload()
    hasChanged.current = false
  }, [session, reload])
  useInterval(reloadIfChanged, tick)
  useInterval(reload, spaceInterval)
  return valueOf(loaded) ?? new Map()
}

/** Returns whether the session's peer reaches its cluster, or undefined if that is unknown. */
function useConnection (session: Session): ConnectionState | undefined {
  const { peer, client } = session
  const [loaded, reload] = useLoaded(
    session,
    'connection',
    async (signal) => peer?.connection ?? await unlessNotFound(client.connection({ signal })),
    ['connection:changed']
  )
  // The event stream of a tab counts as interrupted while the tab has no connection.
  useEffect(() => {
    peer?.addEventListener('connection:changed', reload)
    return () => peer?.removeEventListener('connection:changed', reload)
  }, [peer, reload])
  return peer?.role === 'stopped' ? undefined : valueOf(loaded)
}

/** Jobs emit no events, so they are polled. */
function useJobs (session: Session): readonly JobView[] {
  const [loaded, reload] = useLoaded(
    session,
    'jobs',
    async (signal) =>
      session.mode === 'tab'
        ? undefined
        : await unlessNotFound(clientOf(jobsApi, session.client.json, { signal }).jobs())
  )
  useInterval(reload, jobInterval)
  return valueOf(loaded) ?? []
}

export function useHealth (session: Session): Health {
  const [known, spaces, { self, all: members }] = [useKnowledge(session), useSpaces(session), useMembers(session)]
  const isOffline = useLiveState(session.live) === 'offline'
  const knowledge: Knowledge = isOffline ? { kind: 'outdated' } : known
  const inventory = knowledge.kind === 'loaded' ? knowledge.inventory : undefined
  const connection = useConnection(session)
  const lastJobs = useJobs(session)
  const jobs = knowledge.kind === 'outdated' ? [] : lastJobs
  const isTab = session.mode === 'tab'
  const situation = isOffline && !isTab
    ? undefined
    : situationOf({ self: session.peer?.peerId.toString() ?? self, isTab, connection, inventory })
  const knowsOthers = knowledge.kind !== 'outdated'
    && (situation === undefined || (situation.kind === 'isolated' && !isTab))
  const machines = knowsOthers ? machinesOf({ self, members, inventory, spaces }) : []
  const headline = isTab && knowledge.kind === 'loading'
    ? connecting
    : headlineOf(knowledge, machines, { describe: problemText })
  const ofCluster = withJobs(situation === undefined ? headline : situationHeadline(situation, headline), jobs)
  const { size: waiting } = useChanges(waitingFilesOf(session)).files
  return {
    headline: waiting === 0 ? ofCluster : withCaveat(ofCluster, `${files(waiting, 'is', 'are')} only in this browser`),
    situation,
    inventory,
    machines,
    jobs
  }
}
