/**
 * Filters the monitor's metrics and alerts to those of cluster members. It is used with a consensus that has a fixed
 * set of peers, such as Raft, and to hide the peers that the signed member list refuses.
 */
import { replacing } from '../../base/collections/override-methods.ts'
import type { Monitor } from '../../network/monitor/monitor.ts'
import type { Peerset } from '../../pinset/consensus/consensus.ts'
import { validMetric } from '../members/peer-profile.ts'

export const peersetMonitor = (monitor: Monitor, { has }: Pick<Peerset, 'has'>): Monitor =>
  has === undefined ? monitor : replacing(monitor, {
    latestValid: (name) => monitor.latestValid(name).filter(({ peer }) => has(peer)),
    validMetric: (name, peer) => has(peer) ? validMetric(monitor, name, peer) : undefined,
    alerts: () => monitor.alerts().filter(({ peer }) => has(peer)),
    onAlert: (listener) =>
      monitor.onAlert((alert) => {
        if (has(alert.peer)) listener(alert)
      })
  })
