import { generateKeyPair } from '@libp2p/crypto/keys'
import { expect, it } from 'vitest'
import { IpnsKeeper } from '../../../../node/ipfs/ipns/keeper.ts'
import { addressOfKey } from '../../../../node/ipfs/ipns/private-key.ts'
import { silentLogger } from '../../../../src/base/component.ts'
import { TestContent } from '../../../src/features/sharing/content.ts'
import { day, FakeDht, signed } from './fake-dht.ts'

const hour = day / 24

/** Returns a keeper of one key, whose record in the DHT has the sequence number 5 and points to a shared name. */
async function keeping (lifetime = 180 * day) {
  const [peer, dht, key] = [new TestContent(), new FakeDht(), await generateKeyPair('Ed25519')]
  const { content, store } = peer
  const cid = await peer.block('page')
  peer.publish('site', cid)
  let now = peer.clock.now()
  const record = async (sequence: bigint): Promise<Uint8Array> =>
    await signed(key, `/ipfs/${cid}`, sequence, now + lifetime)
  dht.records = [await record(5n)]
  const [clock, log] = [{ now: () => now, sleep: peer.clock.sleep }, silentLogger.forComponent('ipns')]
  const open = (): IpnsKeeper =>
    new IpnsKeeper({ listed: () => [addressOfKey(key)], dht, content, isCurrent: () => true, store, clock, log })
  let keeper = open()
  return {
    peer,
    dht,
    cid,
    record,
    restart: () => void (keeper = open()),
    problems: async () => await keeper.problems(),
    /** Lets time pass, runs a check, and returns the sequence numbers that it has sent. */
    check: async (ms = 0) => {
      now += ms
      await keeper.check()
      return dht.sent().map(({ sequence }) => sequence)
    }
  }
}

it('puts a record again daily, and at once if the DHT has lost it, also after a restart', async () => {
  const { check, dht, restart } = await keeping()
  expect([await check(), await check(hour), await check(day)]).toEqual([[5n], [], [5n]])
  dht.records = []
  expect(await check(hour)).toEqual([5n])
  dht.records = []
  restart()
  expect(await check()).toEqual([5n])
})

it('never puts an older record than it or the network has', async () => {
  const { check, dht, record } = await keeping()
  await check()
  dht.values.mockRejectedValueOnce(new Error('no DHT server responded'))
  expect(await check(day)).toEqual([])
  const forged = await signed(await generateKeyPair('Ed25519'), '/ipfs/bafkqaaa', 9n, 4e12)
  dht.records = [await record(4n), await record(6n), forged]
  expect(await check(hour)).toEqual([6n])
  dht.records = [await record(5n)]
  expect(await check(hour)).toEqual([6n])
})

it('stops once the content is private', async () => {
  const { check, peer, cid } = await keeping()
  expect(await check()).toEqual([5n])
  peer.publish('site', cid, { shared: false })
  expect(await check(day)).toEqual([])
})

it.each([180 * day, 2 * day])('reports a record halfway through its %i ms, until it is renewed', async (lifetime) => {
  const { check, dht, record, problems, restart } = await keeping(lifetime)
  await check()
  await check(lifetime / 2 - hour)
  expect(await problems()).toEqual([])
  restart()
  await check(hour)
  expect(await problems()).toEqual([expect.stringContaining(' expires on ')])
  expect(await check(lifetime)).toEqual([])
  expect(await problems()).toEqual([expect.stringContaining(' expired on ')])
  dht.records = [await record(6n)]
  await check(hour)
  expect(await problems()).toEqual([])
})
