/**
 * Finds pins whose content has disappeared. Browsers evict data and users clear it, so a pin record proves only that
 * the content was once stored.
 *
 * The search first checks that every root exists. It then slowly reads back whole pins, resuming where the previous run
 * stopped. A pin with a missing block is marked as incomplete, so that its status is accurate and `onLost` can pin it
 * again. The search never removes a pin, even one that is not in the pinset, because the browser may have evicted the
 * pinset too.
 */
import type { CID } from 'multiformats/cid'
import { TaskGroup } from '../../../../base/async/task-group.ts'
import type { Clock, ComponentLogger, Startable } from '../../../../base/component.ts'
import { errorText, systemClock, timeSince } from '../../../../base/component.ts'
import type { Store } from '../../../../base/store/store.ts'
import { inlineBlock } from '../../../../model/blocks/block.ts'
import { BlockNotFoundError } from '../../../../model/blocks/errors.ts'
import { checkDag } from '../../dag/check-dag.ts'
import type { BlockStorage } from '../block-storage.ts'
import { pinPass } from './pin-pass.ts'
import type { PinRecord } from './pin-records.ts'
import { PinRecords } from './pin-records.ts'

export interface LostPinSearchComponents {
  readonly storage: Pick<BlockStorage, 'get' | 'has'>
  /** The database of the embedded IPFS node. The search for lost pins also saves its progress there. */
  readonly store: Store
  /** Called for a pin that lacks a block, after it has been marked as incomplete. */
  readonly onLost: (cid: CID) => Promise<unknown>
  readonly logger: ComponentLogger
  readonly clock?: Clock | undefined
}

export interface LostPinSearchOptions {
  /** Read rate in bytes per second. @default 20 MiB */
  readonly rate?: number | undefined
  /**
   * Delay in ms between the two phases of the search: checking the root blocks, and reading all blocks of each pin.
   * @default 30_000
   */
  readonly delay?: number | undefined
}

export interface LostPinSearch extends Startable {
  /** Resolves with the number of lost pins when the search has finished or been stopped. */
  readonly done: () => Promise<number>
}

/** Store key of the last pin that was read back. Do not rename it, because existing stores use it. */
const cursorKey = 'audit/after'
/** Number of roots checked concurrently, and number of blocks of one pin read concurrently. */
const rootBatchSize = 64
const readConcurrency = 4

/** Creates a background search for pins with missing blocks. Call `start` only once `onLost` is ready to be called. */
export function lostPinSearch (
  { storage, store, onLost, logger, clock = systemClock }: LostPinSearchComponents,
  { rate = 20 * 1024 * 1024, delay = 30_000 }: LostPinSearchOptions = {}
): LostPinSearch {
  const [records, log] = [new PinRecords(store), logger.forComponent('lost-pins')]
  const tasks = new TaskGroup({ log }, 'warn')
  const { signal } = tasks
  const pass = pinPass({ store, records, log, signal }, cursorKey)
  let lost = 0

  /** Marks the pin `cid` as incomplete if `block` is missing from the storage, unless the pin has been removed. */
  const requireBlock = async (cid: CID, block: CID): Promise<void> => {
    if (await storage.has(block) || (await records.get(cid)).maxDepth === undefined) return
    log.warn('pin %s is incomplete: block %s is missing', cid, block)
    await records.markIncomplete(cid, new BlockNotFoundError(block).message)
    lost++
    await onLost(cid).catch((error: unknown) => log.warn('failed to recover %s: %s', cid, errorText(error)))
  }

  const checkRoot = async ({ cid }: PinRecord): Promise<void> => {
    if (inlineBlock(cid) === undefined) await requireBlock(cid, cid)
  }

  /** Reads all blocks of each pin, at the configured rate. */
  const readBack = async (): Promise<void> => {
    let [bytes, startedAt] = [0, 0]
    const read = async (record: PinRecord): Promise<void> => {
      bytes = 0
      startedAt = clock.now()
      if (record.isIncomplete) return
      const damage = await checkDag(
        record,
        { get: async (cid) => await storage.get(cid) },
        { signal, concurrency: readConcurrency, onBlock: (_, block) => void (bytes += block.length) }
      )
      if (damage !== undefined) await requireBlock(record.cid, damage.block)
    }
    for await (const position of pass.run(await pass.position(), 1, read)) {
      await pass.save(position)
      const pause = bytes * 1000 / rate - timeSince(clock, startedAt)
      if (pause > 0) await clock.sleep(pause, { signal })
    }
    await pass.save('')
  }

  const search = async (): Promise<void> => {
    // Check all roots from the beginning. This step is quick, so its position is not saved.
    for await (const _position of pass.run('', rootBatchSize, checkRoot));
    await clock.sleep(delay, { signal })
    await readBack()
    log.info('pin check finished: %d pins are incomplete', lost)
  }

  return {
    start: async () => tasks.spawn('checking the stored pins', search),
    stop: async () => await tasks.stop(),
    done: async () => await tasks.idle().then(() => lost)
  }
}
