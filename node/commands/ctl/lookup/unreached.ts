/** Names the servers that have not heard of an unshare or a removal, and on which that matters. */
import { clientOf } from '../../../../src/api/client/client-of.ts'
import { unshareNotes } from '../../../../src/api/client/sharing/share-links.ts'
import { sharingApi } from '../../../../src/api/definitions/sharing.ts'
import { shortList } from '../../../../src/base/format-list.ts'
import { note } from '../../../client/notes.ts'
import type { CtlContext } from '../command.ts'

interface Ended {
  /** True if a public link has ended, and the servers that may still serve it have not been named yet. */
  readonly wasPublic: boolean
  /** True if a job may publish the name again. */
  readonly isName: boolean
  /** True if the private links were to end too. @default false */
  readonly endsLinks?: boolean
}

export async function mentionUnreached (
  context: CtlContext,
  { wasPublic, isName, endsLinks = false }: Ended
): Promise<void> {
  const { client, signal } = context
  if (!wasPublic && !isName && !endsLinks) return
  // Go peers and earlier releases lack the route, and an upload token may not use it.
  const { servers = [] } =
    await clientOf(sharingApi, client, { signal }).unreached().catch(() => signal.throwIfAborted()) ?? {}
  const withJobs = servers.flatMap(({ name, has_jobs }) => isName && has_jobs ? name : [])
  note(context, ...unshareNotes(servers.flatMap(({ name, may_serve }) => wasPublic && may_serve ? name : [])))
  if (endsLinks && servers.length > 0) {
    note(
      context,
      `Any private link that ${
        shortList(servers.map(({ name }) => name))
      } created while out of reach is not revoked. To check later, run: ${context.program} share --links`
    )
  }
  if (withJobs.length === 0) return
  note(
    context,
    `This has not reached ${
      shortList(withJobs)
    } yet. Until it does, a job there may publish the name again. Its versions are private once the machines have met.`
  )
}
