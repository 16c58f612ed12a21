/** Tests when a CRDT peer holds back the changes of a replay, and when they take effect. */
import { expect, it, onTestFinished, vi } from 'vitest'
import { stopAll } from '../../../../src/base/component.ts'
import { pinWith } from '../../../../src/model/pin/pin.ts'
import { readBlock } from '../../../../src/pinset/crdt/block.ts'
import { collect, ManualClock, testCid } from '../../../contract/values.ts'
import { type CrdtMember, openCrdtCluster } from './crdt-peers.ts'

const namesOf = async ({ consensus }: CrdtMember): Promise<readonly string[]> =>
  (await collect(consensus.log.pinset.pins())).map(({ name }) => name).sort()

/**
 * Starts a peer that knows the pins `kept` and `removed`, and has missed four changes. Its source does not supply the
 * blocks whose priorities are in `withheld`. With `bulk`, it sends the oldest blocks first.
 */
async function catchUp ({ bulk = false, missed = 4 } = {}) {
  const clock = new ManualClock()
  const options = { fetching: { maxWaitingBlocks: 1, fetchAttempts: 1 }, bulk: { groupBlocks: 1 } }
  const { members, network } = await openCrdtCluster(2, { clock, bulk, consensus: options })
  const [source, peer] = members as [CrdtMember, CrdtMember]
  onTestFinished(() => stopAll(members.flatMap(({ transport, consensus }) => [transport, consensus])))
  const until = async (check: () => unknown): Promise<void> => {
    await vi.waitFor(async () => {
      await clock.advance(500)
      await check()
    }, { interval: 1 })
  }
  const put = async (number: number, name: string): Promise<void> =>
    await source.consensus.log.put(pinWith(testCid(number), { name }))
  await put(1, 'kept')
  await put(2, 'removed')
  await until(async () => expect(await namesOf(peer)).toEqual(['kept', 'removed']))
  network.partition([peer.peerId])
  await source.consensus.log.delete(testCid(1))
  for (let left = missed - 3; left > 0; left--) await put(3, 'added')
  await put(1, 'added again')
  await source.consensus.log.delete(testCid(2))
  await clock.advance(1000)
  peer.hookCalls.length = 0

  const withheld = new Set<number>()
  const { get } = source.consensus.blocks
  source.consensus.blocks.get = async (cid) => {
    const bytes = await get(cid)
    return bytes && withheld.has(readBlock(bytes).delta.priority) ? undefined : bytes
  }
  const connect = async (): Promise<void> => {
    network.heal()
    await network.connectAll()
    await peer.consensus.catchUp(source.consensus.stats().heads.map(({ cid }) => cid), source.peerId)
  }
  return { clock, network, source, peer, withheld, put, until, connect }
}

const state = ({ consensus }: CrdtMember): string | undefined => consensus.replay?.state
const present = ['added', 'added again']

it('shows the last state until the replay ends, also after a restart, and then reports the difference', async () => {
  const { peer, withheld, until, connect } = await catchUp()
  withheld.add(3)
  await connect()
  await until(() => expect(peer.consensus.stats().merged).toBe(5))
  await peer.restart()
  expect([await namesOf(peer), peer.hookCalls]).toEqual([['kept', 'removed'], []])
  withheld.clear()
  await connect()
  await until(() => expect(state(peer)).toBe('idle'))
  expect(await namesOf(peer)).toEqual(present)
  expect(peer.hookCalls.filter((call) => call.startsWith('unpinned'))).toEqual([`unpinned ${testCid(2)}`])
})

it('holds back the first block of a new peer, also if no peer has reported its heads', async () => {
  const { peer, withheld, until, network, put } = await catchUp()
  await put(4, 'newest')
  await peer.consensus.stop()
  await peer.consensus.clean()
  await peer.consensus.start()
  withheld.add(6)
  network.heal()
  await network.connectAll()
  await until(() => expect(peer.consensus.stats().merged).toBe(1))
  expect([state(peer), await namesOf(peer), peer.hookCalls]).toEqual(['running', [], []])
})

it('applies local and newer changes during a replay, which they do not prolong', async () => {
  const { peer, withheld, put, until, connect } = await catchUp()
  withheld.add(3)
  await connect()
  await until(() => expect(peer.consensus.stats().merged).toBe(5))
  await peer.consensus.log.put(pinWith(testCid(4), { name: 'local' }))
  await put(5, 'newer')
  await until(async () => expect(await namesOf(peer)).toEqual(['kept', 'local', 'newer', 'removed']))
  expect(state(peer)).toBe('running')
  // The replay does not wait for a block above its goal.
  withheld.add(20)
  for (let number = 10; number < 30; number++) await put(number, 'busy')
  withheld.delete(3)
  await peer.consensus.repair()
  await until(async () => expect(await namesOf(peer)).toContain('added again'))
  expect(peer.consensus.progress().synced).toBeLessThan(28)
})

it('ends a replay at a gap that no connected peer can fill', async () => {
  const { peer, withheld, until, connect } = await catchUp()
  withheld.add(3)
  await connect()
  await until(async () => expect(await namesOf(peer)).toEqual(present))
  expect([state(peer), peer.consensus.progress().wanted]).toEqual(['idle', 1])
  await peer.consensus.log.delete(testCid(3))
})

it('keeps its last state if its source dies, and refuses removals until the operator gives up', async () => {
  const { network, source, peer, withheld, until, connect, clock } = await catchUp({ bulk: true, missed: 60 })
  // Only the bulk sync supplies the history. It ends after the removal of a pin that is added again later.
  for (let priority = 1; priority < 62; priority++) withheld.add(priority)
  const batch = peer.store.batch.bind(peer.store)
  peer.store.batch = async (...args) => {
    if (peer.consensus.stats().merged >= 10) throw new Error('the disk is full')
    await batch(...args)
  }
  await connect()
  await until(() => expect(peer.consensus.stats().merged).toBe(10))
  await source.consensus.stop()
  peer.store.batch = batch
  await peer.restart()
  await network.connectAll()
  await clock.advance(600_000)
  expect([state(peer), await namesOf(peer), peer.hookCalls]).toEqual(['stalled', ['kept', 'removed'], []])
  await expect(peer.consensus.log.delete(testCid(1))).rejects.toThrow('only a part of the pinset')
  peer.consensus.gaps?.giveUp(peer.consensus.gaps.missing(100))
  await until(async () => expect(await namesOf(peer)).toEqual(['added']))
})
