/** Remembers which listed peers are browser tabs. The list does not say, and a closed tab is forgotten at once. */
import { onAbort } from '../async/signals.ts'
import { TaskGroup } from '../async/task-group.ts'
import type { ClusterPeer } from '../cluster/peer.ts'
import type { Startable } from '../component.ts'
import { prefixRange, type Store } from '../store/store.ts'
import type { MemberList } from './member-list.ts'

const prefix = '/listed-tab/'

export interface ListedTabs {
  readonly has: (id: string) => boolean
  /** Returns a service that adds the listed tabs that a peer meets. */
  readonly watching: (peer: ClusterPeer) => Startable
}

export async function loadListedTabs (store: Store, list: MemberList): Promise<ListedTabs> {
  const tabs = new Set<string>()
  for await (const keys of store.keys(prefixRange(prefix))) for (const key of keys) tabs.add(key.slice(prefix.length))
  const watching = (peer: ClusterPeer): Startable => {
    const tasks = new TaskGroup(peer.context, 'debug')
    const check = (): void => {
      const ids = peer.members().flatMap(({ id, kind }) => kind === 'tab' ? id.toString() : [])
      for (const id of ids.filter((each) => !tabs.has(each) && list.get(each) !== undefined)) {
        tabs.add(id)
        const save = async (): Promise<void> =>
          await store.batch([{ type: 'put', key: prefix + id, value: new Uint8Array(1) }])
        tasks.spawn('saving a listed tab', save)
      }
    }
    return {
      start: async () => {
        peer.addEventListener('member:changed', check)
        onAbort(tasks.signal, () => peer.removeEventListener('member:changed', check))
        onAbort(tasks.signal, list.onChange(check))
      },
      stop: async () => await tasks.stop()
    }
  }
  return { has: (id) => tabs.has(id), watching }
}
