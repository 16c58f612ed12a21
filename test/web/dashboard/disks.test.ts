/** Tests the detection of servers with no free space. */
import type { PeerId } from '@libp2p/interface'
import { expect, it } from 'vitest'
import type { Metric } from '../../../src/monitor/metric.ts'
import { fullDisks, fullText } from '../../../web/dashboard/disks.ts'
import type { Member } from '../../../web/dashboard/session/members.ts'
import { alpha, beta } from '../../api/memory-cluster.ts'

const free = (peer: PeerId, value: string): Metric => ({
  name: 'freespace',
  peer,
  value,
  expire: 0n,
  receivedAt: 0n,
  valid: true,
  weight: 0n,
  partitionable: false
})
const member = (id: PeerId, name: string, more: Partial<Member> = {}): Member => ({
  id: id.toString(),
  name,
  isTab: false,
  state: 'present',
  ...more
})

it('reports reachable servers with little or no free space', () => {
  const metrics = [free(alpha, '0'), free(beta, '12000000')]
  const both = [member(alpha, 'alpha'), member(beta, 'beta')]
  expect(fullDisks(metrics, both)).toEqual([{ name: 'alpha', free: 0 }, { name: 'beta', free: 12_000_000 }])
  expect(fullDisks(metrics, [member(alpha, 'alpha', { isTab: true }), member(beta, 'beta', { state: 'silent' })]))
    .toEqual([])
  expect(fullDisks([free(alpha, '5000000000'), free(beta, '')], both)).toEqual([])
})

it('counts a small store as full only when almost all of it is used', () => {
  const members = [member(alpha, 'alpha')]
  const own = (repoSize: bigint): Parameters<typeof fullDisks>[2] => ({
    id: alpha.toString(),
    storage: { repoSize, storageMax: 1_000_000n }
  })
  expect(fullDisks([free(alpha, '500000')], members, own(500_000n))).toEqual([])
  expect(fullDisks([free(alpha, '500000')], members, own(990_000n))).toEqual([{ name: 'alpha', free: 10_000 }])
  expect(fullDisks([], members, own(2_000_000n))).toEqual([{ name: 'alpha', free: 0 }])
})

it('describes the full disks and the remedy in one message', () => {
  const disks = ['a', 'b', 'c'].map((name) => ({ name, free: 0 }))
  expect(fullText(disks.slice(0, 1))).toBe(
    'a has no free space, so new pins will fail there. Unpin unneeded content or add storage.'
  )
  expect([disks.slice(0, 2), disks].map((some) => fullText(some).split(',')[0])).toEqual([
    'a and b have no free space',
    'a and 2 more have no free space'
  ])
  expect(fullText([{ name: 'a', free: 12_000_000 }])).toMatch(/^a has only 12\.0 MB of free space,/)
})
