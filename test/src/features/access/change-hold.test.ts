import { generateKeyPair } from '@libp2p/crypto/keys'
import type { PeerId } from '@libp2p/interface'
import { describe, expect, it, onTestFinished } from 'vitest'
import { silentLogger } from '../../../../src/base/component.ts'
import type { PeerContext } from '../../../../src/cluster/components.ts'
import { ChangeHold } from '../../../../src/features/access/change-hold.ts'
import { publicKeyOf } from '../../../../src/features/access/list-signer.ts'
import { MemberList } from '../../../../src/features/access/member-list.ts'
import { type Role, signRecord } from '../../../../src/features/access/records.ts'
import { ManualClock, testPeer } from '../../../contract/values.ts'

const [self, server, laptop] = [testPeer(1), testPeer(2), testPeer(3)]

/** Starts the hold of the only manager. Its list has the other two peers with these roles. */
async function startManager (...roles: [Role, Role]) {
  const key = await generateKeyPair('Ed25519')
  const list = await new MemberList({ read: async () => undefined, write: async () => {} }).load(publicKeyOf(key))
  for (const [id, value] of [[self, 'manager'], [server, roles[0]], [laptop, roles[1]]] as const) {
    await list.merge([await signRecord(key, { id: id.toString(), name: '', number: 1, value })])
  }
  const tabs = new Set<string>()
  const clock = new ManualClock()
  const transport = { onConnect: () => () => {}, onDisconnect: () => () => {}, connectedPeers: () => [] }
  const pings = new Map<PeerId, { memberList?: string }>()
  const monitor = { latestPing: (peer: PeerId) => [...pings].find(([id]) => id.equals(peer))?.[1] }
  const context = { self, clock, transport, monitor, log: silentLogger.forComponent('test') } as unknown as PeerContext
  const hold = new ChangeHold(context, list, { isTab: (id) => tabs.has(id), onWaiting: () => {}, onReleased: () => {} })
  await hold.start()
  onTestFinished(async () => await hold.stop())
  hold.exchanged(self)
  return { hold, clock, pings, tabs }
}

describe('the only manager, whose folder may have been restored', () => {
  it('holds changes until it has the lists of all listed peers', async () => {
    const { hold } = await startManager('member', 'member')
    hold.exchanged(laptop)
    expect(hold.holds(laptop)).toBe(true)
    hold.exchanged(server)
    expect(hold.holds(server)).toBe(false)
  })

  it('waits 30 s for a server that is offline', async () => {
    const { hold, clock } = await startManager('member', 'reader')
    hold.exchanged(server)
    expect(hold.holds(server)).toBe(true)
    await clock.advance(29_000)
    expect(hold.holds(server)).toBe(true)
    await clock.advance(1000)
    expect(hold.holds(server)).toBe(false)
  })

  it('does not wait for a tab, or for a server that has no list', async () => {
    const { hold, pings, tabs } = await startManager('reader', 'member')
    tabs.add(laptop.toString())
    pings.set(server, {})
    hold.exchanged(self)
    expect(hold.holds(server)).toBe(false)
  })

  it('does not wait for revoked peers', async () => {
    const { hold } = await startManager('revoked', 'revoked')
    expect(hold.holds(testPeer(4))).toBe(false)
  })
})
