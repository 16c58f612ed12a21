/**
 * Replaces configured ports that are in use with free ports, and saves the configuration. Used for `--randomports` and
 * for a second peer on the same machine.
 */
import { errorText } from '../../../src/base/component.ts'
import { InvalidConfigError } from '../../../src/base/errors.ts'
import { listenFailureIn } from '../../../src/base/foreign-errors.ts'
import type { Config } from '../../../src/config/config.ts'
import { decodeConfig } from '../../../src/config/decode.ts'
import { sourceOf } from '../../../src/config/source.ts'
import { defaultPeerName, readDocument, saveConfig } from '../../folder/folder.ts'
import { takenAddresses, withoutTakenPorts } from '../../folder/ports.ts'
import type { ServiceContext } from './context.ts'
import { CommandError, doing } from './context.ts'
import { withLock } from './folder-access.ts'

/** Rewrites `service.json` if it lists ports that another program is using. */
export async function takeFreePorts ({ folder, err }: Pick<ServiceContext, 'folder' | 'err'>): Promise<void> {
  // Lock the folder first. Locking fails if this folder's peer is running, which prevents replacing the ports that this
  // same peer is using.
  await withLock(folder, async () => {
    await doing('looking for free ports', async () => {
      const document = await readDocument(folder)
      if (sourceOf(document) !== undefined) return
      const config = decodeConfig(document, { peername: defaultPeerName(), warn: () => {} })
      const taken = await takenAddresses(config)
      if (taken.length === 0) return
      const changed = await withoutTakenPorts(config)
      await saveConfig(folder, changed, document)
      err(
        `Ports in use by another program: ${
          taken.map(([, address]) => address).join(', ')
        }. Saved free ports in the configuration of this server (${changed.cluster.peername}).\n`
      )
    })
  })
}

const isTaken = (error: unknown): error is InvalidConfigError =>
  error instanceof InvalidConfigError && listenFailureIn(errorText(error.cause)).isTaken

/**
 * Finds the configured ports that are in use, and returns a function that names them in a startup error. This is needed
 * because some libraries do not name the port in their errors. Call `startErrors` before starting the peer, so that the
 * peer's own ports are not reported.
 */
export async function startErrors (
  config: Config,
  command: string | undefined
): Promise<(error: unknown) => CommandError> {
  const taken = await takenAddresses(config).catch(() => [])
  const ports = taken.map(([key, address]) => `${address} (${key})`).join(', ')
  const remedy = command === undefined ? '' : `. To switch this server to free ports, run: ${command} --randomports`
  return (error) => {
    const failure = new CommandError('starting cluster', error)
    if (taken.length === 0) return failure
    const isListed = isTaken(error) && taken.some(([key]) => key === error.key)
    const opening = isListed ? `${failure.doing}: already` : `${failure.message}. Already`
    failure.message = `${opening} in use by another program: ${ports}${remedy}`
    return failure
  }
}
