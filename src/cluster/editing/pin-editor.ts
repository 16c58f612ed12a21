/** Edits pins, remembers removed pins and restores them. Browser tabs do not include this service. */
import type { AbortOptions } from '../../component.ts'
import { errorText } from '../../component.ts'
import type { PinEditorFactory } from '../components.ts'
import { clockLead } from '../members/clock-skew.ts'
import { InitialSync } from './initial-sync.ts'
import { setPins } from './pin-set.ts'
import { RemovalLog, type RemovalLogOptions } from './removal-log.ts'
import { removedPins, restorePins } from './restore.ts'
import { localContent } from './stored-content.ts'

const expiryInterval = 3_600_000

/** Returns the `pinEditor` component of a peer. */
export const pinEditor = (options?: RemovalLogOptions): PinEditorFactory => (peer) => {
  const { clock, log } = peer
  const removals = new RemovalLog(peer, options)
  const initialSync = new InitialSync(peer)
  const components = { ...peer, removals }
  const stopped = new AbortController()
  let running: Promise<unknown> = Promise.resolve()

  const warn = (error: unknown): void => {
    if (!stopped.signal.aborted) log.warn('failed to update the records of removed pins:', errorText(error))
  }
  const expire = async (abort: AbortOptions): Promise<never> => {
    for (;;) {
      await clock.sleep(expiryInterval, abort)
      // Subtract this clock's lead over the other peers, so that records do not expire early.
      const ahead = clockLead(peer)
      if (ahead !== undefined) await removals.expire(clock.now() - ahead).catch(warn)
    }
  }

  return {
    start: async () => {
      await initialSync.load().catch(warn)
      running = Promise.all([initialSync.finish(stopped).catch(warn), expire(stopped).catch(warn)])
    },
    stop: async () => {
      stopped.abort(new Error('the peer is stopping'))
      await running
      await removals.flush()
    },
    unpinned: (pin) => {
      if (!initialSync.isReplayed(pin)) removals.add(pin)
    },
    hasContent: async (roots, abort) => await localContent(peer, roots, abort),
    pinSet: (pins, edit, editOptions) => setPins(components, pins, edit, editOptions),
    removedPins: (selection) => removedPins(components, selection),
    pinRestore: (pins, restoreOptions) => restorePins(components, pins, restoreOptions)
  }
}
