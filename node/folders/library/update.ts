/** `updateFolder`, which `pinswarm get --update` calls. */
import { basename, resolve } from 'node:path'
import { nameNotFound } from '../../../src/content/versions/names.ts'
import type { ClientContext } from '../../client/context.ts'
import { useIdentities } from '../../client/name-keys.ts'
import { isEncrypted, publishedPin, storedPath } from '../../client/named-pins.ts'
import { findName } from '../../client/send-version.ts'
import { nameReader, usesUploadToken } from '../../client/upload-token.ts'
import { UsageError } from '../../system/usage-error.ts'
import { updatedPath, updateInPlace, type UpdateRequest, type UpdateResult } from '../receive/update.ts'
import type { UpdaterOptions } from '../receive/updater.ts'
import { besideSync } from '../record/synced-names.ts'
import { contextOf, listOf, nameOf } from './calls.ts'
import { emptyPlan, sortedByPath } from './plans.ts'
import type { FolderCallOptions, FolderChange, FolderCluster, FolderResult } from './types.ts'

export interface UpdateFolderOptions extends FolderCallOptions {
  readonly name: string
  /** The paths of the age key files of an encrypted name. */
  readonly identity?: readonly string[] | undefined
  /** Also replaces the local files that match no stored version. @default false */
  readonly overwrite?: boolean | undefined
  /** Deletes everything in the trash first. @default false */
  readonly emptyTrash?: boolean | undefined
  /** Replaces the other options for a command, whose target can also be a path, a CID or a backup. @internal */
  readonly command?: {
    readonly request: UpdateRequest,
    readonly onPath: (path: string) => void,
    readonly onOutcome: UpdaterOptions['onOutcome'],
    readonly onBytes: UpdaterOptions['onBytes'],
    readonly onUpdated: (result: UpdateResult) => void
  } | undefined
}

async function requestOf (
  context: ClientContext,
  folder: string,
  options: UpdateFolderOptions
): Promise<UpdateRequest> {
  const { identity = [], overwrite = false, dryRun = false, emptyTrash = false } = options
  const name = nameOf(options)
  const published = await findName(context, name)
  if (published === undefined) throw nameNotFound(name)
  const pin = publishedPin(published)
  if (isEncrypted(pin) && identity.length === 0) {
    throw new UsageError(`${JSON.stringify(name)} is encrypted. Give the path of a key file as the option identity`)
  }
  const reader = await usesUploadToken(context, name) ? nameReader(context.client, pin) : undefined
  return {
    target: { path: storedPath(pin), pin, reader },
    output: resolve(folder),
    isExact: true,
    name: basename(resolve(folder)),
    origin: `${name}/`,
    overwrite,
    dryRun,
    emptyTrash,
    timeout: undefined,
    decryption: isEncrypted(pin)
      ? await (await import('../disk/encryption.ts')).decryptionWith(listOf(identity))
      : undefined
  }
}

/**
 * Brings a local folder or file to the current version of a name, as `pinswarm get --update` does. It sends nothing, and
 * removes no local file.
 *
 * @example
 * ```ts
 * import { ClusterClient } from 'pinswarm/client'
 * import { updateFolder } from 'pinswarm/node'
 *
 * const { problems } = await updateFolder(new ClusterClient(), './photos', { name: 'photos' })
 * for (const { path, reason } of problems) console.warn(`${path} differs: ${reason}`)
 * ```
 */
export async function updateFolder (
  cluster: FolderCluster,
  folder: string,
  options: UpdateFolderOptions
): Promise<FolderResult> {
  const [context, { command }] = [contextOf(cluster, options), options]
  const request = command?.request ?? await requestOf(context, folder, options)
  useIdentities(context, request.decryption)
  const [path, { pin }] = [await updatedPath(context, request), request.target]
  command?.onPath(path)
  const [incoming, bar] = [[] as FolderChange[], command ? undefined : context.progress?.(undefined, 'receiving')]
  let received = 0
  const result = await besideSync(context, path, async () =>
    await updateInPlace(
      context,
      path,
      request,
      command ?? {
        onBytes: (bytes) => bar?.update(received += bytes),
        onOutcome: async (outcome, relative, isFolder) => {
          if (outcome === 'unchanged' || outcome === 'kept') return
          incoming.push({ change: outcome === 'added' ? outcome : 'changed', path: relative, isFolder })
        }
      }
    ))
  command?.onUpdated(result)
  return {
    ...emptyPlan({ name: options.name, recipients: request.decryption?.recipients }),
    incoming: sortedByPath(incoming),
    version: pin?.version,
    changed: false,
    problems: result.deviations.map(({ entry, reason }) => ({ path: entry, reason }))
  }
}
