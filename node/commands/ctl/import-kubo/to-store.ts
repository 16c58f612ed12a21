/**
 * Switches a peer from kubo to the embedded store. The store is filled before the peer first uses it, so that the peer
 * has all of its copies from its first start. The pinset is neither read nor changed, because it may be a Go peer's.
 */
import { type AbortOptions, asError, silentLogger } from '../../../../src/base/component.ts'
import { plural } from '../../../../src/base/encoding/counts.ts'
import { withSection } from '../../../../src/config/document.ts'
import { configText } from '../../../../src/config/encode.ts'
import type { JsonObject } from '../../../../src/config/json.ts'
import { newStoreKeys } from '../../../../src/config/sections/helia.ts'
import { sourceOf } from '../../../../src/config/source.ts'
import { checkDag } from '../../../../src/content/ipfs/dag/check-dag.ts'
import { existenceReader, linksOnly, localBlock } from '../../../../src/content/ipfs/embedded/block-storage.ts'
import { PinRecords } from '../../../../src/content/ipfs/embedded/pins/pin-records.ts'
import { walkPin } from '../../../../src/features/backup/archive.ts'
import type { Pin } from '../../../../src/model/pin/pin.ts'
import { defaultFolder, type Folder, folderAt, loadFolder } from '../../../folder/folder.ts'
import { refuseForeign } from '../../../folder/foreign-store.ts'
import { FolderLockedError, lockFolder } from '../../../folder/lock.ts'
import { type OpenStore, openStore } from '../../../ipfs/store/open-store.ts'
import { Reserves } from '../../../ipfs/store/reserves.ts'
import { idFileName, WrongDiskError } from '../../../ipfs/store/store-id.ts'
import { loggerFromEnvironment } from '../../../observations/logger.ts'
import { writeAtomic } from '../../../system/files.ts'
import { UsageError } from '../command.ts'
import { humanBytes } from '../format/humanize.ts'
import { wrapped } from '../format/table.ts'
import { PartlyFailedError } from '../many.ts'
import { type ImportContext, withKubo } from './context.ts'
import type { ImportRun } from './import-run.ts'
import type { KuboInfo } from './kubo-source.ts'
import { prepareNote, requireComplete, switchNotes } from './report.ts'

const quietLog = silentLogger.forComponent('config')

/** Copies the pins that the store lacks. Returns the number of pins that were copied. */
async function fill (
  run: ImportRun,
  { blocks, records: database }: OpenStore,
  pins: readonly Pin[],
  kubo: KuboInfo,
  force: boolean
): Promise<number> {
  const records = new PinRecords(database)
  const missing: Pin[] = []
  await run.each('Checking the store', pins, async (pin, options) => {
    const { maxDepth, fault } = await records.get(pin.cid)
    const isRecorded = maxDepth === pin.maxDepth && fault === undefined
    if (!isRecorded || await checkDag(pin, existenceReader(linksOnly(blocks)), options) !== undefined) missing.push(pin)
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

/** Runs `use` while no server can start in the folder. */
async function whileStopped (folder: Folder, use: () => Promise<void>): Promise<void> {
  const lock = await lockFolder(folder.path).catch((cause: unknown) => {
    if (!(cause instanceof FolderLockedError) || cause.cause !== undefined) throw cause
    throw new UsageError(
      `a server is running in ${folder.path}. Stop it, but not its kubo. To copy while it runs, use --prepare`,
      { cause }
    )
  })
  try {
    await use()
  } finally {
    await lock.release()
  }
}

async function copyAndSwitch (context: ImportContext, folder: Folder): Promise<void> {
  const { flags, environment, out, err } = context
  const { config, config: { ipfsConnector: ipfs }, document } = await loadFolder(folder, environment, quietLog)
  if (ipfs.kind === 'helia') {
    return err(wrapped(
      `Nothing to do: the server in ${folder.path} is already configured for the embedded store.`,
      'While it runs, `pinswarm import-kubo` copies what it lacks, and `pinswarm settings set` changes its limit.'
    ))
  }
  if (flags.switch && sourceOf(document) !== undefined) {
    throw new UsageError(
      'service.json refers to a remote configuration ("source"). Use --prepare, and then select the embedded store there, or with `--ipfs helia` for a follower'
    )
  }
  const { nodeMultiaddress: address, nodeAuthorization: secret } = ipfs.ipfshttp
  const remedy = 'Check that kubo is running, and the section ipfs_connector.ipfshttp'
  await withKubo(context, { address, secret, remedy }, async (run) => {
    const kubo = await run.kubo.info()
    const helia = { ...newStoreKeys, folder: flags.store, storage_max: flags.storageLimit ?? kubo.storageMax }
    const adjust = (given: JsonObject): JsonObject =>
      withSection(given, ['ipfs_connector'], { ipfshttp: undefined, helia })
    // Load the new configuration as the server will, because environment variables can override it.
    const { ipfsConnector: next } = (await loadFolder(folder, environment, quietLog, { adjust })).config
    if (next.kind !== 'helia') throw new Error('the new configuration has no embedded store')
    const { storageMax, format } = next.helia

    const pins = await run.kubo.pins()
    const folders = { peer: folder.path, store: folder.at(next.helia.folder) }
    const log = loggerFromEnvironment({ loglevel: 'warn' }, environment).forComponent('helia')
    const store = await openStore(
      { folders, reserves: new Reserves(folders.store), log, lose: asError },
      { storageMax: BigInt(storageMax), format }
    ).catch((cause: unknown) => {
      if (!(cause instanceof WrongDiskError)) throw cause
      throw new UsageError(
        `${folders.store} is not the store that an earlier run has filled. Pass the same --store, and mount its disk. `
          + `To start over with another store, delete ${folder.at(idFileName)}`,
        { cause }
      )
    })
    let copied: number
    try {
      copied = await fill(run, store, pins, kubo, flags.force)
    } finally {
      await store.close()
    }
    const failed = run.failed.size
    const switched = flags.switch && (failed === 0 || flags.force)
    if (switched) await writeAtomic(folder.config, configText(adjust(document)), 0o600)

    run.progress.clear()
    await out.value({ pins: pins.length, copied, failed, switched }, () =>
      wrapped(
        `Copied ${plural(copied, 'pin')}. ${folders.store} has ${
          plural(pins.length - failed, 'complete pin')
        } of kubo.`,
        ...switched
          ? [`The server is now configured to use this store, with a storage limit of ${humanBytes(storageMax)}.`]
          : []
      ))
    const isGoPeer = await refuseForeign(folder, config).then(() => false, () => true)
    err(wrapped(...flags.prepare ? [prepareNote(context)] : switched ? switchNotes(context, isGoPeer) : []))
    if (switched && failed > 0) {
      throw new PartlyFailedError(`the server must fetch ${plural(failed, 'incomplete pin')} from other machines`)
    }
    requireComplete(run, flags.switch ? 'The server still uses kubo. --force switches it anyway' : '')
  })
}

export async function importToStore (context: ImportContext): Promise<void> {
  if (context.configFolder === undefined) {
    throw new UsageError('--prepare and --switch work on the folder of a server, and cannot be combined with --host')
  }
  const folder = folderAt(context.configFolder || defaultFolder(context.environment))
  if (context.flags.switch) await whileStopped(folder, async () => await copyAndSwitch(context, folder))
  else await copyAndSwitch(context, folder)
}
