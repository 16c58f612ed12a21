/**
 * Tests the overall status that the dashboard shows for a pin. The pin's copies may be in browser tabs, on reachable
 * servers or on unreachable servers.
 */
import { expect, it } from 'vitest'
import type { TrackerStatus } from '../../../src/pin/status.ts'
import { summaryOf, tallyOf } from '../../../web/dashboard/copies.ts'

/**
 * Returns the dashboard's summary of a pin with these statuses by peer name. Peers with uppercase names are servers,
 * and peers with lowercase names are browser tabs.
 */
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

it("a pin's status in a browser tab never changes the color of its overall status", () => {
  expect(summary('AB', '', { A: 'pinned', B: 'pinned', t: 'pinned' })).toBe('good pinned 2/2 +1')
  expect(summary('AB', '', { A: 'pinned', B: 'pinned', t: 'cluster_error', u: 'pin_error', v: 'pinning' })).toBe(
    'good pinned 2/2'
  )
})

it('counts a copy as unreachable if its server stopped sending pings, even if that server was not queried', () => {
  expect(summary('ABC', '', { A: 'pinned', B: 'pinned', C: 'cluster_error' })).toBe('busy 1 unreachable 2/3')
  expect(summary('ABC', 'C', { A: 'pinned', B: 'pinned', C: 'cluster_error' })).toBe('busy 1 unreachable 2/3')
  expect(summary('ABC', 'C', { A: 'pinned', B: 'pinned' })).toBe('busy 1 unreachable 2/3')
  // The pin is allocated to A and C, but not to B. C has stopped sending pings.
  expect(summary('ABC', 'C', { A: 'pinned', B: 'remote' }, 2)).toBe('busy 1 unreachable 1/2')
  expect(summary('ABC', 'C', { A: 'pinned', B: 'remote' }, 1)).toBe('good pinned 1/1')
  expect(summary('ABC', 'C', { A: 'remote', B: 'remote', C: 'cluster_error' }, 1)).toBe('bad unreachable 0/1')
})

it('shows "error" or "in progress" as the overall status if any server reports it', () => {
  expect(summary('ABC', 'C', { A: 'pin_error', B: 'pinning', C: 'cluster_error' })).toBe('bad error 0/3')
  expect(summary('ABC', '', { A: 'pinned', B: 'pinning', C: 'pinned' })).toBe('busy in progress 2/3')
  expect(summary('A', '', { A: 'remote', t: 'pinned' }, 0)).toBe('good pinned 0/0 +1')
})
