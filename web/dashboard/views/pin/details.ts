/** Tracks the live state of one pin: its options, its status on every peer, and the connected peer's progress. */
import { useEffect, useRef, useState } from 'preact/hooks'
import { codeOfStatus } from '../../../../src/base/foreign-errors.ts'
import type { PinProgress } from '../../../../src/cluster/tracker/tracker.ts'
import type { PinInfoShort } from '../../../../src/model/pin/pin-info.ts'
import { isEverywhere, type Pin } from '../../../../src/model/pin/pin.ts'
import { httpStatus } from '../../problem.ts'
import type { Session } from '../../session/session.ts'
import type { Loaded } from '../../ui/hooks.ts'
import { useLoaded, useMembers, valueOf } from '../../ui/hooks.ts'
import { toneOf } from '../../ui/status.tsx'

export type Statuses = ReadonlyMap<string, PinInfoShort>

export interface PinDetails {
  readonly pin: Loaded<Pin>
  readonly isGone: boolean
  readonly statuses: Loaded<Statuses>
  /** The pinning progress of the connected peer. */
  readonly progress: PinProgress | undefined
  readonly reload: () => void
  /** Set if all machines of a large cluster hold the pin. `statuses` covers the others only after this call. */
  readonly queryAll: (() => void) | undefined
}

/**
 * Backoff delays in ms for polling the status while any peer is still working on the pin. Polling is needed because
 * work on other peers emits no local events.
 */
const pollDelays = [700, 1_500, 3_000, 6_000, 12_000] as const

/** How long the first request waits for other peers, in ms, so that a hung one does not hide the rest. */
const firstTimeout = 3_000

/**
 * Returns true if a peer is still working on the pin, has not responded, or reports `unpinned` because it has not
 * received the pin yet.
 */
const isUnsettled = (statuses: Statuses): boolean =>
  [...statuses.values()].some(({ status }) =>
    toneOf(status) === 'busy' || status === 'unpinned' || status === 'cluster_error'
  )

export function usePinDetails (session: Session, cid: string): PinDetails {
  const { client, live } = session
  const [round, setRound] = useState(0)
  const [isGone, setIsGone] = useState(false)
  const [pin, reloadPin] = useLoaded(session, cid, async (signal) => {
    try {
      const found = await client.pinGet(cid, { signal })
      setIsGone(false)
      return found
    } catch (error) {
      // A 404 means that the CID is no longer pinned. The event for that may have been missed while the event stream
      // was down.
      if (httpStatus(error) === 404) setIsGone(true)
      throw error
    }
  })
  const members = useMembers(session)
  // The status of a pin that is stored everywhere takes a request to every member. In a large cluster, only the user
  // starts that. Later loads update the status of the connected peer in its result.
  const everyone = useRef<{ readonly cid: string, readonly statuses?: Statuses }>(undefined)
  const [statuses, reloadStatuses] = useLoaded(session, cid, async (signal): Promise<Statuses> => {
    await members.known()
    if (!members.isLarge || !await client.pinGet(cid, { signal }).then(isEverywhere, () => true)) {
      return (await client.status(cid, { signal, timeout: round === 0 ? firstTimeout : undefined })).peerMap
    }
    const requested = everyone.current?.cid === cid ? everyone.current : undefined
    const local = requested === undefined || requested.statuses !== undefined
    const { peerMap } = await client.status(cid, { signal, local })
    if (!local) everyone.current = { cid, statuses: peerMap }
    return new Map([...requested?.statuses ?? [], ...peerMap])
  })
  const current = valueOf(pin)
  const isPartial = members.isLarge && current !== undefined && isEverywhere(current)
  const queryAll = (): void => {
    everyone.current = { cid }
    reloadStatuses()
  }
  const [progress, setProgress] = useState<PinProgress>()
  const [changed, setChanged] = useState<Statuses>(new Map())
  useEffect(() => live.subscribe(['pin:added', 'pin:removed', 'status:changed', 'pin:progressed'], (event) => {
    switch (event.type) {
      case 'pin:added':
        if (event.data.cid.toString() !== cid) return undefined
        setIsGone(false)
        setRound(0)
        reloadPin()
        return reloadStatuses()
      case 'pin:removed':
        if (event.data !== cid) return undefined
        setIsGone(true)
        // Reload the pin, because a pending response may describe it as it was before the removal.
        return reloadPin()
      case 'pin:progressed':
        return event.data.cid.toString() === cid ? setProgress(event.data) : undefined
      case 'status:changed': {
        const { data } = event
        if (data.cid.toString() !== cid) return undefined
        setChanged((last) => new Map(last).set(data.peer.toString(), data))
        if (toneOf(data.status) !== 'busy') setProgress(undefined)
        return setRound(0)
      }
    }
  }), [session, cid])
  // Reloads the statuses when peers join or leave, because the peerset determines which peers are queried.
  useEffect(() => members.onChange(reloadStatuses), [members, reloadStatuses])
  useEffect(() => {
    setChanged(new Map())
  }, [statuses])
  const merged: Loaded<Statuses> = statuses.kind === 'loaded'
    ? { kind: 'loaded', value: new Map([...statuses.value, ...changed]) }
    : statuses
  const shouldPoll = !isPartial && merged.kind === 'loaded' && isUnsettled(merged.value)
  useEffect(() => {
    if (!shouldPoll) return undefined
    const timer = setTimeout(() => {
      setRound(round + 1)
      reloadStatuses()
    }, pollDelays[Math.min(round, pollDelays.length - 1)])
    return () => {
      clearTimeout(timer)
    }
  }, [shouldPoll, round, statuses])
  return {
    pin,
    isGone,
    statuses: merged,
    progress,
    queryAll: isPartial ? queryAll : undefined,
    reload: () => {
      reloadPin()
      reloadStatuses()
    }
  }
}

/**
 * Returns true if a copy failed with an error that a retry can fix. Lack of space does not count, because the machine
 * retries by itself when it has more.
 */
export const hasRetryableError = ({ statuses }: PinDetails): boolean =>
  statuses.kind === 'loaded'
  && [...statuses.value.values()].some((info) =>
    toneOf(info.status) === 'bad' && info.status !== 'cluster_error' && codeOfStatus(info) !== 'out_of_space'
  )
