/** Implements `member-list new`, and creates the member list when `invite` first runs in a new cluster. */
import { networkInterfaces } from 'node:os'
import { clientOf } from '../../../../src/api/client/client-of.ts'
import { memberListApi } from '../../../../src/api/definitions/member-list.ts'
import { ApiError } from '../../../../src/api/errors.ts'
import { managerBackupNote } from '../../../../src/api/overview/access.ts'
import type { Config } from '../../../../src/config/config.ts'
import { modes } from '../../../../src/features/access/records.ts'
import { joinAddresses } from '../../../apis/invitation.ts'
import { localApi } from '../../../apis/local-api.ts'
import { createList, mayCreateList } from '../../../features/access/new-list.ts'
import type { SignerOptions } from '../../../features/access/open-signer.ts'
import type { Loaded } from '../../../folder/folder.ts'
import { findForeign } from '../../../folder/foreign-store.ts'
import { listsInFolder } from '../../../folder/member-list.ts'
import { ConfigFile } from '../../../settings/config-file.ts'
import { CommandError, doing, type ServiceContext } from '../context.ts'
import { loadConfig, withLock } from '../folder-access.ts'
import { runningClient } from './running-peer.ts'

const creating = 'creating the member list'

const optionsOf = ({ folder, environment }: ServiceContext, config: Config): SignerOptions => ({
  folder,
  config: () => config,
  file: new ConfigFile({ folder, environment, apply: () => {}, waiting: () => [] })
})

export async function newMemberList (context: ServiceContext, flags: { readonly mode: string }): Promise<void> {
  const { folder, out, err } = context
  const mode = modes.find((each) => each === flags.mode)
  if (mode === undefined) throw new CommandError(creating, `--mode must be one of ${modes.join(', ')}`)
  await withLock(folder, async () => {
    const { config, identity } = await loadConfig(context)
    const { cluster: { memberListKey, followerMode }, consensus: { raft } } = config
    if (raft !== undefined) throw new CommandError(creating, 'a Raft cluster has no member list')
    if (followerMode) {
      throw new CommandError(creating, 'this machine is a reader. Start it, and run `pinswarm peers manage`')
    }
    if (memberListKey !== '' && await listsInFolder(folder).read(memberListKey) !== undefined) {
      throw new CommandError(
        creating,
        'this server has a list. To take it over, start it, and run `pinswarm peers manage`'
      )
    }
    out(`${await doing(creating, async () => await createList(optionsOf(context, config), identity.peerId, mode))}\n`)
  })
  err(`This machine is the manager of a new, ${mode} member list.\n${managerBackupNote}\n`)
  err('Start it, and invite each other machine with `pinswarm invite`.\n')
}

/** Asks the running peer to create the list, and returns true if it did. Returns undefined if no peer is running. */
async function createWhileRunning (context: ServiceContext, config: Config): Promise<boolean | undefined> {
  if (await localApi(context.folder, config.api) === undefined) return undefined
  const calls = clientOf(memberListApi, (await runningClient(context, config, 'admin')).json)
  const status = await calls.memberList().catch((error: unknown) => {
    // Treat a failed connection as "no peer is running", because a crashed peer leaves its API address in the folder.
    if (!(error instanceof ApiError) || error.code !== 0) throw error
  })
  if (status === undefined) return undefined
  // Another `invite` may have created the list in the meantime. `if-new` prevents replacing the key of that list.
  return status.isNew === true && (await calls.memberKey({ 'if-new': true })).key !== undefined
}

/** Creates a member list in open mode if this server has never met another server. Returns true if it created one. */
export async function createListIfNew (
  context: ServiceContext,
  { config, identity: { peerId } }: Loaded
): Promise<boolean> {
  const options = optionsOf(context, config)
  const canInvite = joinAddresses(config, peerId.toString(), networkInterfaces()).length > 0
  if (!canInvite || !await mayCreateList(options, peerId)) return false
  // A Go peer would never serve the list to the invited machine.
  if (await findForeign(context.folder, config) !== undefined) return false
  const isCreated = await doing(creating, async () => {
    const result = await createWhileRunning(context, config)
    // Write the list without locking the folder. The lock would stop a daemon that a script has just started.
    if (result === undefined) await createList(options, peerId, 'open')
    return result ?? true
  })
  if (isCreated) context.err(`Created the member list. This machine is its manager.\n${managerBackupNote}\n\n`)
  return isCreated
}
