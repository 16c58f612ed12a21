/** Tests what `peers ls` and `rewards` say about machines that sleep, or that have not reached the payer. */
import { expect, it } from 'vitest'
import { peerStatusText } from '../../../../../node/commands/ctl/rewards/format.ts'
import { steadinessNotes } from '../../../../../node/commands/ctl/summary.ts'
import { machinesOf } from '../../../../../src/api/overview/machines.ts'
import type { Inventory } from '../../../../../src/features/repair/inventory/report.ts'
import type { OverviewJson } from '../../../../../src/features/rewards/views.ts'

it('names the unsteady holders, and the new ones while a file has no steady holder', () => {
  const peers = [{ id: 'hub' }, { id: 'laptop', steadiness: 'unsteady' }, { id: 'nas', steadiness: 'new' }]
  const members = peers.map(({ id }) => ({ id, name: `${id}-1`, isTab: false, state: 'present' as const }))
  const notes = (files: number): readonly string[] => {
    const inventory = { peers, without_steady_holder: { files, bytes: 0 } } as unknown as Inventory
    return steadinessNotes(machinesOf({ self: 'hub', members, inventory, spaces: new Map() }), inventory, false)
  }
  expect(notes(0)).toEqual(['Not steady, because often offline: laptop-1.'])
  expect(notes(1)).toEqual([...notes(0), 'Too new to count as steady: nas-1.'])
})

it('does not ask for a payout address that is set, but has not reached the payer', () => {
  const terms = {
    unit: 'EUR',
    rateMicroPerTiB: 1,
    poolMicro: 1,
    slots: 1,
    slotSeconds: 60,
    operatorMaxBytes: 0,
    copies: 1,
    missFactor: 1,
    deadlineMs: 1000,
    minAgeSeconds: 0,
    unpaid: [],
    retryAfterMs: [],
    auditors: []
  }
  const overview = {
    self: 'a',
    payer: 'b',
    owners: [],
    problems: [],
    demand: null,
    now: { epoch: 0, ends: 0, terms, next: null }
  }
  const text = (offered: number): string => peerStatusText({ ...overview, offered } as unknown as OverviewJson, 'a')
  expect(text(0)).toContain('set rewards.pay_to')
  expect(text(1e9)).toMatch(/^This machine has a payout address, but the payer has not received it yet/)
})
