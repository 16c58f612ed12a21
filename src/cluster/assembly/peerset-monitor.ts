/** Where members are named, as with Raft, the metrics of everybody else do not count. */
import { replacing } from '../../collections/override-methods.ts'
import type { Peerset } from '../../consensus/consensus.ts'
import type { Monitor } from '../../monitor/monitor.ts'

export const peersetMonitor = (monitor: Monitor, { has }: Peerset): Monitor =>
  has === undefined ? monitor : replacing(monitor, {
    latestValid: (name) => monitor.latestValid(name).filter(({ peer }) => has(peer)),
    alerts: () => monitor.alerts().filter(({ peer }) => has(peer)),
    onAlert: (listener) =>
      monitor.onAlert((alert) => {
        if (has(alert.peer)) listener(alert)
      })
  })
