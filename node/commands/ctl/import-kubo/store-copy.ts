/** Copies the pins of a kubo into an embedded store that no server has open. */
import { type AbortOptions, asError } from '../../../../src/base/component.ts'
import type { HeliaConfig } from '../../../../src/config/sections/helia.ts'
import { checkDag } from '../../../../src/content/ipfs/dag/check-dag.ts'
import { localBlock } from '../../../../src/content/ipfs/embedded/block-storage.ts'
import { PinRecords } from '../../../../src/content/ipfs/embedded/pins/pin-records.ts'
import { walkPin } from '../../../../src/features/backup/archive.ts'
import type { Pin } from '../../../../src/model/pin/pin.ts'
import type { Folder } from '../../../folder/folder.ts'
import { type OpenStore, openStore } from '../../../ipfs/store/open-store.ts'
import { Reserves } from '../../../ipfs/store/reserves.ts'
import { idFileName, WrongDiskError } from '../../../ipfs/store/store-id.ts'
import { loggerFromEnvironment } from '../../../observations/logger.ts'
import { UsageError } from '../command.ts'
import { humanBytes } from '../format/humanize.ts'
import type { ImportContext } from './context.ts'
import type { ImportRun } from './import-run.ts'
import type { KuboInfo } from './kubo-source.ts'

/** Opens the store that the configuration describes, or creates it. */
export async function openTarget (
  { environment }: ImportContext,
  folder: Folder,
  helia: HeliaConfig
): Promise<OpenStore> {
  const folders = { peer: folder.path, store: folder.at(helia.folder) }
  const log = loggerFromEnvironment({ loglevel: 'warn' }, environment).forComponent('helia')
  return await openStore(
    { folders, reserves: new Reserves(folders.store), log, lose: asError },
    { storageMax: BigInt(helia.storageMax), format: helia.format }
  ).catch((cause: unknown) => {
    if (!(cause instanceof WrongDiskError)) throw cause
    throw new UsageError(
      `${folders.store} is not the store that an earlier run has filled. Pass the same --store, and mount its disk. `
        + `To start over with another store, delete ${folder.at(idFileName)}`,
      { cause }
    )
  })
}

/** Copies the pins of which the store has no intact copy. Returns the number of pins that were copied. */
export async function fillStore (
  run: ImportRun,
  { blocks, records: database }: OpenStore,
  pins: readonly Pin[],
  kubo: KuboInfo,
  force: boolean
): Promise<number> {
  const records = new PinRecords(database)
  const missing: Pin[] = []
  await run.each('Hashing the store', pins, async (pin, options) => {
    const { maxDepth, fault } = await records.get(pin.cid)
    const isRecorded = maxDepth === pin.maxDepth && fault === undefined
    if (!isRecorded || await checkDag(pin, { get: async (cid) => await blocks.get(cid) }, options) !== undefined) {
      missing.push(pin)
    }
  })
  await run.measure(missing)
  const [stored, onDisk = Infinity] = [Number(await blocks.size()), await blocks.diskFree()]
  const belowLimit = Number(blocks.storageMax) - stored
  if (belowLimit < 0) {
    throw new UsageError(`the store already has ${humanBytes(stored)}, which exceeds its limit. Pass --storage-limit`)
  }
  const remedy = belowLimit < onDisk ? 'Raise the limit with --storage-limit' : 'Choose a larger disk with --store'
  const free = Math.min(belowLimit, Number(onDisk))
  if (!force) run.requireSpace(missing, { free, bound: kubo.size - stored, remedy })

  const copy = async (pin: Pin, options: AbortOptions): Promise<void> => {
    const sync = blocks.beginWrites()
    await walkPin(pin, async (cid, abort) => {
      const local = await localBlock(blocks, cid)
      if (local !== undefined) {
        await blocks.reuse(cid)
        return local
      }
      const bytes = await run.kubo.block(cid, abort)
      await blocks.put({ cid, bytes })
      return bytes
    }, options)
    // The record says that the pin is complete, so it must not reach the disk before the blocks.
    await sync()
    await records.put(pin.cid, pin.maxDepth, null)
  }
  await run.each('Copying', missing, copy)
  return missing.length - run.failed.size
}
