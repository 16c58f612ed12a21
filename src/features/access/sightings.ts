/**
 * Remembers which listed peers are browser tabs, and when each listed peer was last seen. The member list records
 * neither, and a peer otherwise forgets a tab as soon as the tab is closed.
 */
import { onAbort } from '../../base/async/signals.ts'
import { TaskGroup } from '../../base/async/task-group.ts'
import type { Startable } from '../../base/component.ts'
import { prefixRange, type Store, type StoreOperation } from '../../base/store/store.ts'
import type { ClusterPeer } from '../../cluster/peer.ts'
import type { Member } from '../../cluster/types.ts'
import type { MemberList } from './member-list.ts'

const tabPrefix = '/listed-tab/'
const seenPrefix = '/listed-seen/'
/** The interval in ms at which the times of the peers that stay online are saved. */
const saveInterval = 3_600_000

export interface Sightings {
  readonly isTab: (id: string) => boolean
  /** Returns the Unix time in ms at which a listed peer was last seen, or undefined if that is not recorded. */
  readonly lastSeen: (id: string) => number | undefined
  /** Returns a service that records each listed peer that `peer` meets. */
  readonly watching: (peer: ClusterPeer) => Startable
}

export async function loadSightings (store: Store, list: MemberList): Promise<Sightings> {
  const tabs = new Set<string>()
  const times = new Map<string, number>()
  for await (const keys of store.keys(prefixRange(tabPrefix))) {
    for (const key of keys) tabs.add(key.slice(tabPrefix.length))
  }
  for await (const entries of store.entries(prefixRange(seenPrefix))) {
    for (const [key, value] of entries) {
      const text = new TextDecoder().decode(value)
      if (/^\d{1,15}$/.test(text)) times.set(key.slice(seenPrefix.length), Number(text))
    }
  }

  function changesFor ({ id: peer, kind, lastSeen }: Member): StoreOperation[] {
    const id = peer.toString()
    const changes: StoreOperation[] = []
    if (list.get(id) === undefined) return changes
    if (kind === 'tab' && !tabs.has(id)) {
      tabs.add(id)
      changes.push({ type: 'put', key: tabPrefix + id, value: new Uint8Array(1) })
    }
    if (lastSeen !== undefined && Math.floor(lastSeen) !== times.get(id)) {
      times.set(id, Math.floor(lastSeen))
      changes.push({ type: 'put', key: seenPrefix + id, value: new TextEncoder().encode(String(Math.floor(lastSeen))) })
    }
    return changes
  }

  const watching = (peer: ClusterPeer): Startable => {
    const tasks = new TaskGroup(peer.context, 'debug')
    const remember = (members: readonly Member[]): void => {
      const changes = members.filter(({ id }) => !id.equals(peer.peerId)).flatMap(changesFor)
      if (changes.length > 0) tasks.spawn('saving when peers were seen', async () => await store.batch(changes))
    }
    const rememberAll = (): void => remember(peer.members())
    const onMember = ({ detail }: CustomEvent<Member>): void => remember([detail])
    return {
      start: async () => {
        rememberAll()
        peer.addEventListener('member:changed', onMember)
        onAbort(tasks.signal, () => peer.removeEventListener('member:changed', onMember))
        onAbort(tasks.signal, list.onChange(rememberAll))
        tasks.repeat('recording the online peers', saveInterval, rememberAll)
      },
      stop: async () => {
        rememberAll()
        await tasks.stop()
      }
    }
  }
  return { isTab: (id) => tabs.has(id), lastSeen: (id) => times.get(id), watching }
}
