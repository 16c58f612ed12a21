/** Edits pins, remembers removed pins, and restores or erases them. Browser tabs do not include this service. */
import type { AbortOptions } from '../../component.ts'
import { errorText } from '../../component.ts'
import { StoredPinset } from '../../pinset/stored-pinset.ts'
import type { PinEditorFactory } from '../components.ts'
import { clockLead } from '../members/clock-skew.ts'
import { eraseHere } from './erase-here.ts'
import { erasePins } from './erase.ts'
import { InitialSync } from './initial-sync.ts'
import { orphanedPins } from './orphans.ts'
import { setPins } from './pin-set.ts'
import { RemovalLog, type RemovalLogOptions } from './removal-log.ts'
import { removedPins, restorePins } from './restore.ts'
import { localContent } from './stored-content.ts'
import { UnpinJournal } from './unpin-journal.ts'

const expiryInterval = 3_600_000

/** Returns the `pinEditor` component of a peer. */
export const pinEditor = (options?: RemovalLogOptions): PinEditorFactory => (peer) => {
  const { clock, log } = peer
  const removals = new RemovalLog(peer, options)
  const initialSync = new InitialSync(peer)
  const components = { ...peer, removals }
  const { pinset } = peer.consensus.log
  const journal = pinset instanceof StoredPinset
    ? new UnpinJournal({ ...components, initialSync, records: pinset.records })
    : undefined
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
      running = Promise.all([
        initialSync.finish(stopped).catch(warn),
        expire(stopped).catch(warn),
        journal?.run(stopped).catch(warn)
      ])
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
    handlers: { 'IPFSConnector.Erase': async (targets, call) => await eraseHere(components, targets, call) },
    pinErase: (cids, abort) => erasePins(components, cids, abort),
    orphanedPins: (orphanOptions) => orphanedPins(components, orphanOptions),
    pinSet: (pins, edit, editOptions) => setPins(components, pins, edit, editOptions),
    removedPins: (selection) => removedPins(components, selection),
    pinRestore: (pins, restoreOptions) => restorePins(components, pins, restoreOptions)
  }
}
