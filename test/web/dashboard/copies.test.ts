/** Tests how the page of a pin counts its copies. */
import { expect, it } from 'vitest'
import { type Pin, pinWith } from '../../../src/model/pin/pin.ts'
import type { TrackerStatus } from '../../../src/model/pin/status.ts'
import { type Copies, copiesOf } from '../../../web/dashboard/copies.ts'
import type { Health } from '../../../web/dashboard/pin-list/health.ts'
import type { Members } from '../../../web/dashboard/session/members.ts'
import { testCid } from '../../contract/values.ts'

const pin = pinWith(testCid(1), { replicationFactorMin: -1, replicationFactorMax: -1 })
const safe: Health = { state: 'safe', copies: 2, minimum: 2, missing: {} }
const atRisk: Health = { state: 'at_risk', copies: 1, minimum: 2, missing: { B: 'offline' } }

/** A and B are servers, and all other peers are tabs. A server without a status is offline. */
function count (statuses: Readonly<Record<string, TrackerStatus>>, reported?: Health, of: Pin = pin): Copies {
  const servers = ['A', 'B'].map((id) => ({ id, isTab: false }))
  const members = {
    servers,
    all: servers,
    isTab: (peer: string) => !'AB'.includes(peer),
    isSilent: (peer: string) => !(peer in statuses)
  } as unknown as Members
  return copiesOf(of, new Map(Object.entries(statuses).map(([peer, status]) => [peer, { status }])), members, reported)
}

it('shows the assessment of the inventory, although every holder claims to have the pin', () => {
  expect(count({ A: 'pinned', B: 'pinned' }, atRisk)).toEqual({ ...atRisk, expected: 2, unreachable: 1, tabs: 0 })
})

it('takes the copies of a sharded file from its shards, and never from the statuses of its root', () => {
  const root: Pin = { ...pin, type: 'meta-pin', replicationFactorMin: 2, replicationFactorMax: 2 }
  expect(count({ A: 'sharded', B: 'sharded' }, atRisk, root)).toMatchObject(atRisk)
  expect(count({ A: 'sharded', B: 'sharded' }, undefined, root)).toMatchObject({ state: 'unknown', copies: 0 })
})

it('shows a pin error that the inventory has not seen yet', () => {
  expect(count({ A: 'pinned', B: 'pin_error' }, safe)).toMatchObject({ state: 'at_risk', copies: 1, expected: 2 })
})

it('assesses the statuses if there is no inventory, and counts tabs separately', () => {
  expect(count({ A: 'pinned', B: 'pinned', t: 'pinned', u: 'pin_error' })).toMatchObject({ ...safe, tabs: 1 })
  expect(count({ A: 'pinned' })).toMatchObject({ ...atRisk, unreachable: 1 })
})
