import { generateKeyPair } from '@libp2p/crypto/keys'
import { describe, expect, it, onTestFinished } from 'vitest'
import type { PeerContext } from '../../src/cluster/components.ts'
import { silentLogger } from '../../src/component.ts'
import { ChangeHold } from '../../src/membership/change-hold.ts'
import { publicKeyOf } from '../../src/membership/list-signer.ts'
import { MemberList } from '../../src/membership/member-list.ts'
import { type Role, signRecord } from '../../src/membership/records.ts'
import { ManualClock, testPeer } from '../contract/values.ts'

const [self, server, laptop] = [testPeer(1), testPeer(2), testPeer(3)]

/** Starts the hold of the only manager. Its list has the other two peers with these roles. */
async function startManager (...roles: [Role, Role]) {
  const key = await generateKeyPair('Ed25519')
  const list = await new MemberList({ read: async () => undefined, write: async () => {} }).load(publicKeyOf(key))
  for (const [id, value] of [[self, 'manager'], [server, roles[0]], [laptop, roles[1]]] as const) {
    await list.merge([await signRecord(key, { id: id.toString(), name: '', number: 1, value })])
  }
  const clock = new ManualClock()
  const transport = { onConnect: () => () => {}, onDisconnect: () => () => {}, connectedPeers: () => [] }
  const context = { self, clock, transport, log: silentLogger.forComponent('test') } as unknown as PeerContext
  const hold = new ChangeHold(context, list, { onWaiting: () => {}, onReleased: () => {} })
  await hold.start()
  onTestFinished(async () => await hold.stop())
  hold.exchanged(self)
  return { hold, clock }
}

describe('the only manager, whose folder may have been restored', () => {
  it('holds changes until it has the lists of all listed peers', async () => {
    const { hold } = await startManager('member', 'member')
    hold.exchanged(laptop)
    expect(hold.holds(laptop)).toBe(true)
    hold.exchanged(server)
    expect(hold.holds(server)).toBe(false)
  })

  it('waits only one step for a peer that is offline', async () => {
    const { hold, clock } = await startManager('member', 'reader')
    expect(hold.holds(server)).toBe(true)
    await clock.advance(5000)
    expect(hold.holds(server)).toBe(false)
  })

  it('does not wait for revoked peers', async () => {
    const { hold } = await startManager('revoked', 'revoked')
    expect(hold.holds(testPeer(4))).toBe(false)
  })
})
