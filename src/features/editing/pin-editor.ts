/** Edits pins, publishes names, and restores or erases removed pins. Browser tabs do not include this service. */
import { TaskGroup } from '../../base/async/task-group.ts'
import type { PinEditorFactory } from '../../cluster/components.ts'
import { timingFor } from '../../cluster/holders/timing.ts'
import { clockLead } from '../../cluster/members/clock-skew.ts'
import { maxLostPaths } from '../../network/rpc/method-schemas.ts'
import { ImportPlacement } from '../publishing/import-placement.ts'
import { PlaintextWatch } from '../publishing/plaintext-watch.ts'
import { VersionPruner } from '../publishing/pruner.ts'
import { nameHandlers } from '../publishing/rpc-handlers.ts'
import { nameService } from '../publishing/service.ts'
import { unfinishedPrefix, UploadRecords } from '../publishing/unfinished/upload-records.ts'
import { UploadQuotas } from '../publishing/upload-quota.ts'
import { repairHere } from './copy-repair.ts'
import { eraseHere } from './erase-here.ts'
import { erasePins } from './erase.ts'
import { OpenErasures } from './open-erasures.ts'
import { orphanedPins } from './orphans.ts'
import { importPin } from './pin-import.ts'
import { setPins } from './pin-set.ts'
import { recovery } from './recovery.ts'
import { RemovalLog, type RemovalLogOptions } from './removal-log.ts'
import { removedPins, restorePins } from './restore.ts'
import { removedPinJson, withPinJson } from './result-json.ts'
import { localContent } from './stored-content.ts'
import { unpinJournal } from './unpin-journal.ts'
import { completeUnshare } from './unshare.ts'
import { MarkSweeper, sweepInterval } from './voided-marks.ts'

const expiryInterval = 3_600_000

export interface PinEditorOptions extends RemovalLogOptions {
  /**
   * Receives the CID of a version, and returns true to exempt that version from removal by the retention settings.
   * @default no version is exempt
   */
  readonly keepsVersion?: ((cid: string) => boolean) | undefined
  /** Called after each erasure, even a failed one, so that caches can forget the content. @internal */
  readonly onErased?: (() => void) | undefined
}

/** Returns the `pinEditor` component of a peer. */
export const pinEditor = (editorOptions: PinEditorOptions = {}): PinEditorFactory => (given) => {
  const { keepsVersion, onErased, ...options } = editorOptions
  const peer = { ...given, ...given.guards }
  const { clock, connector, upload } = peer
  const removals = new RemovalLog(peer, options)
  const components = { ...peer, removals }
  const journal = unpinJournal(components)
  const pruner = new VersionPruner(peer, keepsVersion)
  const plaintext = new PlaintextWatch(peer.consensus.log.pinset)
  const quotas = new UploadQuotas(peer)
  const makeRoom = pruner.makeRoom.bind(pruner)
  const unfinished = new UploadRecords(peer)
  const names = upload && nameService({ ...peer, upload, makeRoom }, quotas, unfinished, completeUnshare)
  const placement = new ImportPlacement(peer)
  const tasks = new TaskGroup(peer, 'warn')
  const erasures = new OpenErasures(components, tasks)

  return {
    start: async () => {
      tasks.repeat('expiring the records of removed pins', expiryInterval, async () => {
        // Subtract this clock's lead over the other peers, so that records do not expire early.
        const ahead = clockLead(peer)
        if (ahead !== undefined) await removals.expire(clock.now() - ahead)
      })
      tasks.repeat(
        'expiring the daily counts of uploads',
        expiryInterval,
        async (abort) => await quotas.expire(abort)
      )
      tasks.repeat(
        'expiring unfinished uploads',
        expiryInterval,
        async (abort) => void await unfinished.load(unfinishedPrefix, abort)
      )
      const { scan } = timingFor(peer.options.replicationGracePeriod)
      tasks.repeat(
        'removing old versions',
        scan,
        async (abort) => await pruner.run(abort, plaintext.visit.bind(plaintext))
      )
      const sweeper = new MarkSweeper(peer)
      tasks.repeat('removing voided share marks', sweepInterval, async (abort) => await sweeper.run(abort))
      await erasures.start()
      await journal.start()
    },
    stop: async () => {
      await Promise.all([tasks.stop(), journal.stop()])
      await removals.flush()
    },
    unpinned: (pin) => {
      pruner.unpinned(pin.cid)
      removals.add(pin)
    },
    retentionProblem: () => pruner.problem(),
    plaintextProblem: async (abort) => await plaintext.problem(abort),
    hasContent: async (roots, abort) => await localContent(peer, roots, abort),
    handlers: {
      ...names && nameHandlers(peer, names),
      'Removals.List': async function* (limits, { signal }) {
        for await (const limit of limits) {
          for await (const each of removedPins(components, { limit, signal })) {
            yield JSON.stringify(removedPinJson(each))
          }
        }
      },
      'Removals.Restore': async function* (lists, { signal }) {
        for await (const cids of lists) {
          for await (const each of restorePins(components, cids, { signal })) yield JSON.stringify(withPinJson(each))
        }
      },
      'IPFSConnector.KeepUnfinished': async ([keep = [], release = []]) => {
        connector.keepUnfinished(keep, release)
        return await Promise.resolve({})
      },
      'IPFSConnector.Erase': async (targets, call) => {
        try {
          return await eraseHere(components, targets, call).finally(onErased)
        } finally {
          // Any unfinished upload may have a part of that content.
          await unfinished.drop(await unfinished.load(unfinishedPrefix))
        }
      },
      'IPFSConnector.Repair': (dags, call) => repairHere(peer, dags, call),
      'IPFSConnector.SpaceWithout': async (cids, call) => await connector.spaceWithout(cids, call),
      'IPFSConnector.AcceptLoss': async (cid, call) => (await connector.acceptLoss(cid, call)).slice(0, maxLostPaths)
    },
    backup: upload && {
      block: async (root, cid, abort) => await connector.blockGet(cid, { ...abort, root }),
      pinImport: async (request, abort) => await importPin({ ...peer, upload, placement }, request, abort)
    },
    names,
    recovery: recovery(components),
    pinErase: (cids, abort) => erasePins({ ...components, erasures }, cids, abort),
    openErasures: (abort) => erasures.list(abort),
    orphanedPins: (orphanOptions) => orphanedPins(components, orphanOptions),
    pinSet: (pins, edit, editOptions) => setPins(components, pins, edit, editOptions),
    removedPins: (selection) => removedPins(components, selection),
    pinRestore: (pins, restoreOptions) => restorePins(components, pins, restoreOptions)
  }
}
