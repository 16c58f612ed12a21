/**
 * Completes the unpins that were pending when a tab closed. This is the small form of `UnpinJournal`: it keeps its
 * entries until the next start, and only for the few pins that a tab stores.
 */
import type { Startable } from '../../component.ts'
import { keyToCid } from '../../pin/keys.ts'
import type { StoredPinset } from '../../pinset/stored-pinset.ts'
import { prefixRange } from '../../store/store.ts'
import type { PeerContext } from '../components.ts'
import { unpinNow } from './local-unpin.ts'

/** Call this before the peer starts, and start the result after the peer. */
export function tabUnpins (context: PeerContext): Startable {
  const { consensus: { log: { pinset } }, connector, log } = context
  // Both kinds of consensus store their pinset this way.
  const { records } = pinset as StoredPinset
  const prefix = `${records.layout.indexes}u`
  records.journal = (changes, batch) => {
    for (const { key, removed } of changes) {
      if (removed && connector.mayHold?.(removed.cid) === true) {
        batch.push({ type: 'put', key: prefix + key, value: new Uint8Array(0) })
      }
    }
  }
  const replay = async (): Promise<void> => {
    for await (const keys of records.store.keys(prefixRange(prefix))) {
      for (const key of keys) await unpinNow(context, keyToCid(key.slice(prefix.length)), {})
      await records.store.batch(keys.map((key) => ({ type: 'del', key })))
    }
  }
  let running: Promise<void> | undefined
  return {
    start: async () => {
      running = replay().catch((error: unknown) => log.warn('failed to unpin removed pins: %s', error))
    },
    stop: async () => await running
  }
}
