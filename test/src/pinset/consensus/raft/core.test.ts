/** Direct tests of cases that the simulator needs thousands of seeds to find. */
import { expect, it } from 'vitest'
import {
  type DurableState,
  type Entry,
  foundingState,
  origin
} from '../../../../../src/pinset/consensus/raft/core/messages.ts'
import { Raft } from '../../../../../src/pinset/consensus/raft/core/raft.ts'
import { defaultRaftSettings } from '../../../../../src/pinset/consensus/raft/core/settings.ts'

/** Returns member A after five seconds without any messages. */
function afterIsolation (state: DurableState): Raft<null> {
  const raft = new Raft<null>({ self: 'A', state, applied: 0, settings: defaultRaftSettings, random: () => 0.5 })
  for (let now = 0; now < 5000; now += 50) raft.tick(now)
  return raft
}

it('follows a leader that it voted for, even if that leader joined the cluster while it was offline', () => {
  const raft = afterIsolation(foundingState(['A', 'B']))
  raft.receive('C', { kind: 'vote', term: 3, last: { index: 9, term: 2 }, isTransfer: false }, null)
  raft.receive('C', { kind: 'append', term: 3, previous: origin, entries: [], commit: 0 }, null)
  expect(raft.leader).toBe('C')
})

it('a restarted member starts an election if its log has an uncommitted entry that removes it', () => {
  const founded = foundingState(['A', 'B'])
  const removal: Entry = { index: 2, term: 2, kind: 'configuration', voters: ['B'] }
  const raft = afterIsolation({ ...founded, term: 2, lastIndex: 2, entries: [...founded.entries, removal] })
  expect(raft.role).toBe('candidate')
})
