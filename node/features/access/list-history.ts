/** Records the changes of the member list in the history of a server. */
import type { Startable } from '../../../src/base/component.ts'
import { machineName } from '../../../src/cluster/members/machine-name.ts'
import type { MemberList } from '../../../src/features/access/member-list.ts'
import { isLarge, maxNamed, someNames } from '../../../src/features/alerts/groups.ts'

type List = Pick<MemberList, 'key' | 'mode' | 'peers' | 'onChange'>

const stateOf = (list: List) => ({
  key: list.key,
  mode: list.mode,
  records: new Map(list.peers().map((record) => [record.id, record]))
})
type State = ReturnType<typeof stateOf>

function changesBetween (before: State, after: State): readonly string[] {
  // The first list that a machine receives has earlier changes.
  if (before.records.size === 0) return []
  if (before.key !== after.key) return ['The member list has a new key']
  const changed = [...after.records.values()].filter(({ id, value }) => {
    const old = before.records.get(id)?.value
    // The newcomers of a large cluster would displace all other entries.
    return old !== value && (old !== undefined || value === 'revoked' || !isLarge(after.records.size))
  })
  const roles = Array.from(Map.groupBy(changed, ({ value }) => value), ([role, records]) => {
    const { length } = records
    const names = someNames(records.slice(0, maxNamed).map(({ id, name }) => machineName(id, name)), length)
    if (role === 'revoked') return `${names} ${length === 1 ? 'was' : 'were'} revoked`
    return `${names} ${length === 1 ? `is now a ${role}` : `are now ${role}s`}`
  })
  return before.mode === after.mode ? roles : [`The cluster is now ${after.mode}`, ...roles]
}

export function listHistory (list: List, record: (text: string) => void): Startable {
  let unlisten: (() => void) | undefined
  return {
    start: async () => {
      let before = stateOf(list)
      unlisten = list.onChange(() => {
        const after = stateOf(list)
        for (const text of changesBetween(before, after)) record(text)
        before = after
      })
    },
    stop: async () => unlisten?.()
  }
}
