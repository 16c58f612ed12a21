/** Tests how the dashboard counts the copies of a pin in browser tabs, and on reachable and unreachable servers. */
import { expect, it } from 'vitest'
import type { TrackerStatus } from '../../../src/pin/status.ts'
import { tallyOf } from '../../../web/dashboard/copies.ts'

/**
 * Returns the tally of a pin with these statuses by peer name. Peers with uppercase names are servers,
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
  return Object.entries(tally).filter(([, count]) => count > 0).map(([kind, count]) => `${count} ${kind}`).join(', ')
}

it('ignores failures in browser tabs', () => {
  expect(summary('AB', '', { A: 'pinned', B: 'pinned', t: 'pinned' })).toBe('2 durable, 1 tabs')
  expect(summary('AB', '', { A: 'pinned', B: 'pinned', t: 'cluster_error', u: 'pin_error', v: 'pinning' })).toBe(
    '2 durable'
  )
})

it('counts a copy as unreachable if its server stopped sending pings, even if that server was not queried', () => {
  expect(summary('ABC', '', { A: 'pinned', B: 'pinned', C: 'cluster_error' })).toBe('2 durable, 1 unreachable')
  expect(summary('ABC', 'C', { A: 'pinned', B: 'pinned', C: 'cluster_error' })).toBe('2 durable, 1 unreachable')
  expect(summary('ABC', 'C', { A: 'pinned', B: 'pinned' })).toBe('2 durable, 1 unreachable')
  // The pin is allocated to A and C, but not to B. C has stopped sending pings.
  expect(summary('ABC', 'C', { A: 'pinned', B: 'remote' }, 2)).toBe('1 durable, 1 unreachable')
  expect(summary('ABC', 'C', { A: 'pinned', B: 'remote' }, 1)).toBe('1 durable')
  expect(summary('ABC', 'C', { A: 'remote', B: 'remote', C: 'cluster_error' }, 1)).toBe('1 unreachable')
})

it('counts failed and unfinished copies on servers', () => {
  expect(summary('ABC', 'C', { A: 'pin_error', B: 'pinning', C: 'cluster_error' })).toBe(
    '1 busy, 1 failed, 1 unreachable'
  )
  expect(summary('ABC', '', { A: 'pinned', B: 'pinning', C: 'pinned' })).toBe('2 durable, 1 busy')
  expect(summary('A', '', { A: 'remote', t: 'pinned' }, 0)).toBe('1 tabs')
})
