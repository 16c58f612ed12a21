/**
 * Switches a peer from kubo to the embedded store. The store is filled before the peer first uses it, so that the peer
 * has all of its copies from its first start. The pinset is neither read nor changed, because it may be a Go peer's.
 */
import { silentLogger } from '../../../../src/base/component.ts'
import { withSection } from '../../../../src/config/document.ts'
import { configText } from '../../../../src/config/encode.ts'
import type { JsonObject } from '../../../../src/config/json.ts'
import { newStoreKeys } from '../../../../src/config/sections/helia.ts'
import { sourceOf } from '../../../../src/config/source.ts'
import { originOf } from '../../../../src/content/ipfs/kubo/kubo.ts'
import { defaultFolder, type Folder, folderAt, type Loaded, loadFolder } from '../../../folder/folder.ts'
import { findForeign } from '../../../folder/foreign-store.ts'
import { isLockTaken, lockFolder, whileHolding } from '../../../folder/lock.ts'
import { writeAtomic } from '../../../system/files.ts'
import { UsageError } from '../command.ts'
import { wrapped } from '../format/table.ts'
import { type ImportContext, withKubo } from './context.ts'
import type { ImportRun } from './import-run.ts'
import { reportStoreImport, type StoreImport } from './report.ts'
import { fillStore, openTarget } from './store-copy.ts'

const quietLog = silentLogger.forComponent('config')

async function copyAndSwitch (
  context: ImportContext,
  run: ImportRun,
  folder: Folder,
  { config, document }: Loaded
): Promise<StoreImport> {
  const { flags, environment } = context
  const kubo = await run.kubo.info()
  const helia = { ...newStoreKeys, folder: flags.store, storage_max: flags.storageLimit ?? kubo.storageMax }
  const adjust = (given: JsonObject): JsonObject =>
    withSection(given, ['ipfs_connector'], { ipfshttp: undefined, helia })
  // Load the new configuration as the server will, because environment variables can override it.
  const { ipfsConnector: next } = (await loadFolder(folder, environment, quietLog, { adjust })).config
  if (next.kind !== 'helia') throw new Error('the new configuration has no embedded store')

  const pins = await run.kubo.pins()
  const store = await openTarget(context, folder, next.helia)
  let copied: number
  try {
    copied = await fillStore(run, store, pins, kubo, flags.force)
  } finally {
    await store.close()
  }
  const result = { pins: pins.length, copied, store: folder.at(next.helia.folder) }
  if (!flags.switch || (run.failed.size > 0 && !flags.force)) return { ...result, switched: undefined }

  const isGoPeer = await findForeign(folder, config) !== undefined
  await writeAtomic(folder.config, configText(adjust(document)), 0o600)
  return { ...result, switched: { storageMax: next.helia.storageMax, isGoPeer } }
}

async function importInto (context: ImportContext, folder: Folder): Promise<void> {
  const { flags, environment, err } = context
  const loaded = await loadFolder(folder, environment, quietLog)
  const { ipfsConnector: ipfs } = loaded.config
  if (ipfs.kind === 'helia') {
    return err(wrapped(
      `Nothing to do: the server in ${folder.path} is already configured for the embedded store.`,
      'To copy more pins, start the server and run `pinswarm import-kubo`.',
      'To change the storage limit, use `pinswarm settings set`.'
    ))
  }
  if (flags.switch && sourceOf(loaded.document) !== undefined) {
    throw new UsageError(
      'service.json refers to a remote configuration ("source"). Use --prepare, and then select the embedded store there, or with `--ipfs helia` for a follower'
    )
  }
  const { nodeMultiaddress: address, nodeAuthorization: secret } = ipfs.ipfshttp
  const remedy = 'Check that kubo is running, and the section ipfs_connector.ipfshttp'
  await withKubo(context, { origin: originOf(address), address: address.toString(), secret, remedy }, async (run) => {
    await reportStoreImport(context, run, await copyAndSwitch(context, run, folder, loaded))
  })
}

export async function importToStore (context: ImportContext): Promise<void> {
  if (context.configFolder === undefined) {
    throw new UsageError('--prepare and --switch work on the folder of a server, and cannot be combined with --host')
  }
  const folder = folderAt(context.configFolder || defaultFolder(context.environment))
  if (context.flags.prepare) return await importInto(context, folder)
  const lock = await lockFolder(folder.path).catch((cause: unknown) => {
    if (!isLockTaken(cause)) throw cause
    throw new UsageError(
      `a server is running in ${folder.path}. Stop it, but not its kubo. To copy while it runs, use --prepare`,
      { cause }
    )
  })
  await whileHolding(lock, async () => await importInto(context, folder))
}
