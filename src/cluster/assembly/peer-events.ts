/** Converts notifications from a peer's components into public cluster events. */
import type { Startable } from '../../base/component.ts'
import type { PeerContext } from '../components.ts'
import type { ClusterEmitter } from '../events.ts'
import { PinTotals } from '../status/pin-totals.ts'
import { ProgressThrottle } from '../status/progress-throttle.ts'
import { syncState } from '../status/sync-state.ts'
import type { Background } from '../tasks/background.ts'

export interface EventSources {
  readonly context: PeerContext
  readonly background: Background
  readonly events: ClusterEmitter
}

/** Returns a service that emits cluster events while it runs. */
export function peerEvents ({ context, background, events }: EventSources): Startable {
  const { transport, tracker, monitor, freshness, connector, clock, options } = context
  const totals = new PinTotals({
    connector,
    spawn: (name, work) => {
      background.tasks.spawn(name, work)
    }
  })
  const progress = new ProgressThrottle(clock, () => {
    events.emit('sync:progressed', syncState(context))
  })
  const undo: Array<() => void> = []
  return {
    start: async () => {
      undo.push(
        transport.onConnect((peer) => {
          events.emit('peer:connected', peer)
        }),
        transport.onDisconnect((peer) => {
          events.emit('peer:disconnected', peer)
        }),
        tracker.onChange((info, fetched) => {
          if (fetched !== undefined) {
            events.emit('pin:progressed', totals.complete(fetched))
            return
          }
          if (info.status !== 'pinning') totals.forget(info.cid)
          events.emit('status:changed', info)
          progress.changed()
        }),
        freshness.onChange(() => {
          progress.changed()
        }),
        () => {
          progress.stop()
        },
        monitor.onAlert((alert) => {
          if (!options.followerMode || alert.name === 'audit') events.emit('alert:raised', alert)
        })
      )
    },
    stop: async () => {
      for (const unsubscribe of undo.splice(0)) unsubscribe()
    }
  }
}
