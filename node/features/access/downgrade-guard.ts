/**
 * Keeps `trusted_peers` safe for a downgrade to an earlier release, which would otherwise trust revoked peers again.
 * Unless the cluster is in open mode, it replaces `*` and any non-members in that setting with the managers.
 */
import { onAbort } from '../../../src/base/async/signals.ts'
import { TaskGroup } from '../../../src/base/async/task-group.ts'
import type { Logger, Startable } from '../../../src/base/component.ts'
import { withTrusted } from '../../../src/config/joined.ts'
import type { MemberList } from '../../../src/features/access/member-list.ts'
import type { SignerOptions } from './open-signer.ts'

export function downgradeGuard ({ config, file }: SignerOptions, list: MemberList, log: Logger): Startable {
  const tasks = new TaskGroup({ log }, 'warn')
  const check = (): void => {
    const trusted = [config().consensus.crdt.trustedPeers].flat().map(String)
    const members = trusted.filter((id) => list.isMember(id))
    if (list.mode === 'open' || members.length === trusted.length) return
    const next = [...new Set([...members, ...list.managers().map(({ id }) => id)])]
    tasks.spawn('updating trusted_peers', async () => {
      await file.edit(['consensus.crdt.trusted_peers'], (document) => withTrusted(document, next))
    })
  }
  return {
    start: async () => {
      onAbort(tasks.signal, list.onChange(check))
      check()
    },
    stop: async () => await tasks.stop()
  }
}
