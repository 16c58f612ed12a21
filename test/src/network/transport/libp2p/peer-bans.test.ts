import type { PeerId } from '@libp2p/interface'
import * as fc from 'fast-check'
import { expect, it, onTestFinished } from 'vitest'
import { TokenBucket } from '../../../../../src/base/async/token-bucket.ts'
import { type Logger, stopAll } from '../../../../../src/base/component.ts'
import { HeldBytes } from '../../../../../src/base/encoding/receive-budget.ts'
import { PeerBans } from '../../../../../src/network/transport/libp2p/peer-bans.ts'
import { testPeer } from '../../../../contract/values.ts'
import { createMemoryNetwork } from '../../../../doubles/memory-network.ts'

const minute = 60_000
const noop = (): void => {}

function setUp () {
  let now = 0
  const lines: unknown[][] = []
  const refused: string[] = []
  const log: Logger = {
    debug: noop,
    info: noop,
    error: noop,
    warn: (_message, ...values) => {
      lines.push(values)
    }
  }
  const bans = new PeerBans({ log, now: () => now })
  bans.onRefused((peer) => {
    refused.push(peer.toString())
  })
  return {
    bans,
    lines,
    refused,
    pass: (ms: number) => {
      now += ms
    }
  }
}

it('bans a peer with too many penalty points, and lengthens each repeated ban', () => {
  const { bans, lines, refused, pass } = setUp()
  for (let times = 0; times < 30; times++) bans.report(testPeer(1), 'noise', 5)
  expect(refused).toEqual([testPeer(1).toString()])
  expect(lines).toEqual([[testPeer(1).toString(), 'noise', 60, '']])
  pass(minute)
  expect(bans.isRefused(testPeer(1))).toBe(false)
  bans.report(testPeer(1), 'noise', 100)
  pass(minute)
  expect(bans.isRefused(testPeer(1))).toBe(true)
  expect(bans.isRefused(testPeer(2))).toBe(false)
  pass(minute)
  expect(bans.isRefused(testPeer(1))).toBe(false)
})

it('lets penalty points decay over time', () => {
  const { bans, refused, pass } = setUp()
  for (let times = 0; times < 100; times++) {
    bans.report(testPeer(1), 'a slip', 20)
    pass(minute)
  }
  expect(refused).toEqual([])
})

it('limits the number of tracked peers and of log lines', () => {
  const { bans, lines, refused, pass } = setUp()
  for (let number = 0; number < 10_000; number++) bans.report(testPeer(number), 'noise', 100)
  expect(refused).toHaveLength(10_000)
  expect(bans.size).toBe(4096)
  expect(lines).toHaveLength(10)
  pass(minute)
  bans.report(testPeer(0), 'noise', 100)
  expect(lines.at(-1)?.at(-1)).toContain('9990 other bans')
})

it('a token bucket never grants more than its burst size plus its rate', async () => {
  const steps = fc.array(fc.tuple(fc.nat(500), fc.integer({ min: 1, max: 20 })), { minLength: 1, maxLength: 100 })
  await fc.assert(fc.property(steps, (list) => {
    let now = 0
    const bucket = new TokenBucket({ perSecond: 10, burst: 20 }, () => now)
    let given = 0
    for (const [wait, amount] of list) {
      now += wait
      if (bucket.take(amount)) given += amount
    }
    expect(given).toBeLessThanOrEqual(20 + now / 100 + 1e-6)
  }))
})

it('HeldBytes counts buffered bytes per peer and in total, and releases them', () => {
  const held = new HeldBytes({ perPeer: 10, all: 15 })
  held.hold(testPeer(1), 10)
  held.hold(testPeer(2), 5)
  expect(() => {
    held.hold(testPeer(2), 1)
  }).toThrow('receive buffer limit exceeded')
  held.hold(testPeer(2), -6)
  expect(() => {
    held.hold(testPeer(1), 1)
  }).toThrow('receive buffer limit exceeded')
  held.hold(testPeer(1), -11)
  expect(held.all).toBe(0)
})

it('disconnects a banned peer and refuses its connections and messages, without affecting other peers', async () => {
  const network = createMemoryNetwork()
  const members = [1, 2, 3].map((number) => network.join(testPeer(number)))
  onTestFinished(() => stopAll(members))
  for (const member of members) await member.start()
  await network.connectAll()
  const [evil, one, other] = members
  if (evil === undefined || one === undefined || other === undefined) throw new Error('expected three members')
  const names = (peers: readonly PeerId[]): string[] => peers.map(String)
  const received: string[] = []
  one.pubsub.subscribe('topic', ({ from }) => {
    received.push(from.toString())
  })
  other.pubsub.subscribe('topic', () => {})
  one.penalize(evil.peerId, 'noise', 100)
  expect(names(one.connectedPeers())).toEqual([other.peerId.toString()])
  await expect(evil.connect(one.peerId)).rejects.toMatchObject({ name: 'DialError' })
  await expect(one.connect(evil.peerId)).rejects.toMatchObject({ name: 'DialError' })
  // The ban applies only to the peer that imposed it, so the third peer still accepts and forwards the banned peer's
  // messages.
  await evil.pubsub.publish('topic', Uint8Array.of(1))
  await other.pubsub.publish('topic', Uint8Array.of(2))
  await network.settled()
  expect(received).toEqual([other.peerId.toString()])
})
