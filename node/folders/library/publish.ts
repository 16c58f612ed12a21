/** `publishFolder`, which `pinswarm publish` calls. */
import { explainUnsupported } from '../../client/send-version.ts'
import { besideSync } from '../record/synced-names.ts'
import { requireWithinAccount } from '../send/account-check.ts'
import { type OpenFolder, openFolder, subjectOf } from '../send/open-folder.ts'
import {
  type PlannedPublish,
  planPublish,
  type PublishEvents,
  requireAcceptable,
  sendFolder
} from '../send/publish-folder.ts'
import { readBefore, rememberWithoutName } from '../send/settings.ts'
import { contextOf, deciderOf, folderOptionsOf, nameOf } from './calls.ts'
import { describePlan } from './plans.ts'
import type { FolderCluster, FolderResult, SendFolderOptions } from './types.ts'

export interface PublishFolderOptions extends SendFolderOptions {
  readonly name: string
  readonly merge?: boolean | undefined
  readonly full?: boolean | undefined
  readonly changeRecipients?: boolean | undefined
  /** @internal */
  readonly events?:
    | Omit<PublishEvents, 'decide'> & {
      /** Receives the plan of a dry run. */
      readonly onPreview: (folder: OpenFolder, plan: PlannedPublish) => Promise<void>
    }
    | undefined
}

/**
 * Stores a local folder or file as the new version of a name, as `pinswarm publish` does.
 *
 * @example
 * ```ts
 * import { ClusterClient } from 'pinswarm/client'
 * import { publishFolder } from 'pinswarm/node'
 *
 * const { outgoing } = await publishFolder(new ClusterClient(), './photos', { name: 'photos' })
 * for (const { change, path } of outgoing) console.log(change, path)
 * ```
 */
export async function publishFolder (
  cluster: FolderCluster,
  path: string,
  options: PublishFolderOptions
): Promise<FolderResult> {
  const [context, name, decide] = [contextOf(cluster, options), nameOf(options), deciderOf(options)]
  const { merge, full = false, changeRecipients = false, dryRun = false, events } = options
  return await besideSync(context, path, async () => {
    const before = await readBefore(context, name, options.share).catch(async (error: unknown) => {
      if (!dryRun) await rememberWithoutName(context, name, path, folderOptionsOf(options, undefined))
      throw error
    })
    const settings = { ...folderOptionsOf(options, before.state), merge, full, changeRecipients }
    const folder = await openFolder(context, path, before, settings, decide)
    await options.onOpened?.(folder)
    const resultOf = (plan: PlannedPublish) => ({
      ...describePlan(subjectOf(folder), plan),
      problems: [
        ...plan.withheld.map((each) => ({ path: each, reason: 'someone may have removed or replaced it in the name' })),
        ...Array.from(folder.content.held, ([each, reason]) => ({ path: each, reason }))
      ]
    })
    if (dryRun) {
      // A first upload needs no CIDs, but reading the files shows whether it would succeed.
      await folder.local.hash()
      const plan = await planPublish(context, folder, before.isReadable ? before.state : undefined)
      await events?.onPreview(folder, plan)
      if (plan.decisions.length === 0) await requireAcceptable(folder, plan)
      await requireWithinAccount(context, folder, plan)
      return { ...resultOf(plan), version: before.state?.current, changed: false }
    }
    const { plan, version, changed } = await sendFolder(context, folder, { ...events, decide }).catch(
      explainUnsupported
    )
    return { ...resultOf(plan), version, changed }
  })
}
