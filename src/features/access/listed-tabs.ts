/**
 * Remembers which listed peers are browser tabs. The member list does not record this, and a peer otherwise forgets a
 * tab as soon as the tab is closed.
 */
import { onAbort } from '../../base/async/signals.ts'
import { TaskGroup } from '../../base/async/task-group.ts'
import type { Startable } from '../../base/component.ts'
import { prefixRange, type Store } from '../../base/store/store.ts'
import type { ClusterPeer } from '../../cluster/peer.ts'
import type { Member } from '../../cluster/types.ts'
import type { MemberList } from './member-list.ts'

const prefix = '/listed-tab/'

export interface ListedTabs {
  readonly has: (id: string) => boolean
  /** Returns a service that records each listed tab that `peer` meets. */
  readonly watching: (peer: ClusterPeer) => Startable
}

export async function loadListedTabs (store: Store, list: MemberList): Promise<ListedTabs> {
  const tabs = new Set<string>()
  for await (const keys of store.keys(prefixRange(prefix))) for (const key of keys) tabs.add(key.slice(prefix.length))
  const watching = (peer: ClusterPeer): Startable => {
    const tasks = new TaskGroup(peer.context, 'debug')
    const remember = (member: Member): void => {
      const id = member.id.toString()
      if (member.kind !== 'tab' || tabs.has(id) || list.get(id) === undefined) return
      tabs.add(id)
      tasks.spawn('saving a listed tab', async () => {
        await store.batch([{ type: 'put', key: prefix + id, value: new Uint8Array(1) }])
      })
    }
    const rememberAll = (): void => {
      for (const member of peer.members()) remember(member)
    }
    const onMember = ({ detail }: CustomEvent<Member>): void => remember(detail)
    return {
      start: async () => {
        rememberAll()
        peer.addEventListener('member:changed', onMember)
        onAbort(tasks.signal, () => peer.removeEventListener('member:changed', onMember))
        onAbort(tasks.signal, list.onChange(rememberAll))
      },
      stop: async () => await tasks.stop()
    }
  }
  return { has: (id) => tabs.has(id), watching }
}
