/** Tests the summary status of a pin for different combinations of tabs, reachable servers and unreachable servers. */
import { expect, it } from 'vitest'
import type { TrackerStatus } from '../../../src/pin/status.ts'
import { summaryOf, tallyOf } from '../../../web/dashboard/copies.ts'

/** Returns the summary for these statuses. Uppercase names are servers and lowercase names are tabs. */
function summary (
  servers: string,
  silent: string,
  statuses: Readonly<Record<string, TrackerStatus>>,
  wanted = -1
): string {
  const members = {
    isTab: (peer: string) => peer === peer.toLowerCase(),
    isSilent: (peer: string) => silent.includes(peer),
    fullCount: servers.length,
    silentCount: silent.length
  }
  const tally = tallyOf(Object.entries(statuses).map(([peer, status]) => [peer, { status }]), wanted, members)
  const [tone, label] = summaryOf(tally)
  return `${tone} ${label} ${tally.durable}/${wanted < 0 ? servers.length : wanted}${
    tally.tabs > 0 ? ` +${tally.tabs}` : ''
  }`
}

it('the status of a tab never changes the color of a pin', () => {
  expect(summary('AB', '', { A: 'pinned', B: 'pinned', t: 'pinned' })).toBe('good pinned 2/2 +1')
  expect(summary('AB', '', { A: 'pinned', B: 'pinned', t: 'cluster_error', u: 'pin_error', v: 'pinning' })).toBe(
    'good pinned 2/2'
  )
})

it('counts copies on servers that stopped sending pings as unreachable, whether or not they were queried', () => {
  expect(summary('ABC', '', { A: 'pinned', B: 'pinned', C: 'cluster_error' })).toBe('busy 1 unreachable 2/3')
  expect(summary('ABC', 'C', { A: 'pinned', B: 'pinned', C: 'cluster_error' })).toBe('busy 1 unreachable 2/3')
  expect(summary('ABC', 'C', { A: 'pinned', B: 'pinned' })).toBe('busy 1 unreachable 2/3')
  // The pin is allocated to A and C, but not to B. C has stopped sending pings.
  expect(summary('ABC', 'C', { A: 'pinned', B: 'remote' }, 2)).toBe('busy 1 unreachable 1/2')
  expect(summary('ABC', 'C', { A: 'pinned', B: 'remote' }, 1)).toBe('good pinned 1/1')
  expect(summary('ABC', 'C', { A: 'remote', B: 'remote', C: 'cluster_error' }, 1)).toBe('bad unreachable 0/1')
})

it('errors and in-progress work on servers take priority in the summary', () => {
  expect(summary('ABC', 'C', { A: 'pin_error', B: 'pinning', C: 'cluster_error' })).toBe('bad error 0/3')
  expect(summary('ABC', '', { A: 'pinned', B: 'pinning', C: 'pinned' })).toBe('busy in progress 2/3')
  expect(summary('A', '', { A: 'remote', t: 'pinned' }, 0)).toBe('good pinned 0/0 +1')
})
