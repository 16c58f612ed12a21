/**
 * Updates `trusted_peers`, so that a downgrade to an earlier release does not make the server trust revoked peers
 * again. If the setting contains `*` or non-members, those entries are replaced with the managers. Does nothing while
 * the cluster is in open mode.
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
