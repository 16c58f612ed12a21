import type { GossipSub } from '@libp2p/gossipsub'
import type { PeerId } from '@libp2p/interface'
import { expect, it, vi } from 'vitest'
import { silentLogger } from '../../../../../../src/base/component.ts'
import { GossipGuard } from '../../../../../../src/network/transport/libp2p/patches/gossip-guard.ts'
import { ManualClock, testPeer } from '../../../../../contract/values.ts'

interface Handled {
  readonly from: PeerId
  readonly messages: ReadonlyArray<{ readonly topic: string }>
  readonly subscriptions?: unknown
  readonly control?: { readonly prune: ReadonlyArray<{ readonly peers: unknown[] }> }
}

interface SentRpc {
  readonly messages: ReadonlyArray<{ readonly topic: string, readonly data?: Uint8Array }>
  readonly control?: object
}

/** Creates a GossipGuard that wraps mocks of gossipsub's internals. */
function open () {
  const clock = new ManualClock()
  const handled: Handled[] = []
  const sent: SentRpc[] = []
  const penalties: Array<readonly [string, number]> = []
  const inner = {
    createInboundStream: () => {},
    pipePeerReadStream: async () => {},
    handleReceivedRpc: async (from: PeerId, rpc: Omit<Handled, 'from'>) => {
      handled.push({ from, ...rpc })
    },
    sendRpc: (_to: string, rpc: SentRpc) => {
      sent.push(rpc)
      return true
    },
    mcache: { msgs: new Map(), put: () => true, shift: () => {} },
    seenCache: { entries: new Map(), put: () => false },
    fastMsgIdCache: { entries: new Map(), put: () => false },
    score: { rejectInvalidMessage: (_from: string, _topic: string) => {} }
  }
  const guard = new GossipGuard(inner as unknown as GossipSub, {
    clock,
    log: silentLogger.forComponent('test'),
    isSubscribed: (topic) => topic === 'ours',
    penalize: (peer, _offence, points) => {
      penalties.push([peer.toString(), points])
    }
  })
  const receive = inner.handleReceivedRpc as unknown as (from: PeerId, rpc: object) => Promise<void>
  const messages = (count: number, topic = 'ours') => Array.from({ length: count }, () => ({ topic }))
  const checked = (): number => handled.reduce((sum, rpc) => sum + rpc.messages.length, 0)
  return { clock, inner, guard, handled, sent, penalties, receive, messages, checked }
}

it('throttles a neighbor that sends too many messages in a burst, without delaying other neighbors', async () => {
  const { clock, guard, receive, messages, checked } = open()
  const flood = receive(testPeer(1), { messages: messages(12_000) })
  await vi.waitFor(async () => {
    await clock.advance(0)
    expect(checked()).toBeGreaterThanOrEqual(9_900)
  })
  expect(checked()).toBeLessThanOrEqual(10_064)
  const before = checked()
  const other = receive(testPeer(2), { messages: messages(10) })
  await clock.advance(0)
  await other
  expect(checked()).toBe(before + 10)
  let done = false
  void flood.then(() => {
    done = true
  })
  for (let turn = 0; turn < 1000 && !done; turn++) await clock.advance(20)
  expect(checked()).toBe(12_010)
  guard.stop()
})

it('drops messages for unsubscribed topics before validation, and penalizes the sender', async () => {
  const { receive, messages, checked, penalties } = open()
  await receive(testPeer(1), { messages: [...messages(5, 'theirs'), ...messages(2)] })
  expect(checked()).toBe(2)
  expect(penalties).toEqual([[testPeer(1).toString(), 3]])
})

it('penalizes the neighbor that sends a message with an invalid signature', () => {
  const { inner, penalties } = open()
  inner.score.rejectInvalidMessage(testPeer(1).toString(), 'ours')
  expect(penalties).toEqual([[testPeer(1).toString(), 2]])
})

it('rate-limits each author, and tracks a bounded number of authors', async () => {
  const { clock, guard } = open()
  const author = testPeer(1)
  let taken = 0
  for (let number = 0; number < 25_000; number++) if (guard.allows(author)) taken++
  expect(taken).toBe(20_000)
  expect(guard.allows(testPeer(2))).toBe(true)
  await clock.advance(1000)
  expect(guard.allows(testPeer(1))).toBe(true)
  for (let number = 0; number < 5000; number++) guard.allows(testPeer(number))
  expect(guard.size).toBe(4096)
})

it('limits the peers that a neighbor can suggest in PRUNE messages', async () => {
  const { receive, handled } = open()
  const prune = Array.from({ length: 1000 }, () => ({
    topicID: 'ours',
    peers: Array.from({ length: 16 }, () => ({}))
  }))
  for (let times = 0; times < 10; times++) {
    await receive(testPeer(1), { messages: [], control: { prune } })
    await Promise.resolve()
  }
  const pruned = handled.flatMap(({ control }) => control?.prune ?? [])
  expect(pruned.reduce((sum, { peers }) => sum + peers.length, 0)).toBe(16)
})

it('splits a large batch of messages into frames below the size limit', () => {
  const { inner, sent } = open()
  const messages = [...Array.from({ length: 5000 }, () => 1_000), 1_000_000, 10].map((length, index) => ({
    topic: String(index),
    data: new Uint8Array(length)
  }))
  const control = { iwant: [] }
  expect(inner.sendRpc('neighbour', { messages, control })).toBe(true)
  expect(sent.flatMap((rpc) => rpc.messages)).toEqual(messages)
  expect(sent.filter((rpc) => rpc.control === control)).toHaveLength(1)
  const sizes = sent.map((rpc) => rpc.messages.reduce((sum, { data }) => sum + (data?.length ?? 0) + 300, 0))
  expect(Math.max(...sizes)).toBeLessThan(1_048_576)
  expect(sent.length).toBeLessThan(12)
  const small = { messages: messages.slice(0, 3), control }
  inner.sendRpc('neighbour', small)
  expect(sent.at(-1)).toBe(small)
})
