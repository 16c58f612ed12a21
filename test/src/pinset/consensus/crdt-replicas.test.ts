import { describe, expect, it, onTestFinished, vi } from 'vitest'
import { stopAll } from '../../../../src/base/component.ts'
import { decodeBlock, type DeltaBlock } from '../../../../src/pinset/crdt/block.ts'
import { linesOf, testPin } from '../../../contract/consensus.ts'
import { ManualClock, settle, testCid, testPeer } from '../../../contract/values.ts'
import { seededRandom } from '../../../doubles/random.ts'
import { Model } from '../crdt/model.ts'
import { below, pick } from '../crdt/random-dag.ts'
import type { CrdtCluster, CrdtMember } from './crdt-peers.ts'
import { type CrdtClusterOptions, openCrdtCluster } from './crdt-peers.ts'

async function openCluster (count: number, options: CrdtClusterOptions): Promise<CrdtCluster> {
  const cluster = await openCrdtCluster(count, options)
  onTestFinished(() => stopAll(cluster.members.map(({ consensus }) => consensus)))
  return cluster
}

/** Serializes the state that must be identical on all peers. */
async function digest ({ consensus }: CrdtMember): Promise<string> {
  const { heads, merged, missing } = consensus.stats()
  return JSON.stringify({
    lines: await linesOf(consensus),
    count: consensus.log.pinset.count(),
    heads: heads.map(({ cid, height }) => `${height} ${cid}`),
    merged,
    missing
  })
}

/** Replays a peer's hook calls, and returns the resulting pin names by CID. */
function pinsFromHooks ({ hookCalls }: CrdtMember): Map<string, string> {
  const pins = new Map<string, string>()
  for (const line of hookCalls) {
    const [what, cid = '', name = ''] = line.split(' ')
    if (what === 'pinned') pins.set(cid, name)
    else pins.delete(cid)
  }
  return pins
}

/** Returns all blocks reachable from one peer's heads. */
async function history ({ consensus }: CrdtMember): Promise<DeltaBlock[]> {
  const blocks = new Map<string, DeltaBlock>()
  const queue = consensus.stats().heads.map(({ cid }) => cid)
  for (let cid = queue.shift(); cid !== undefined; cid = queue.shift()) {
    if (blocks.has(cid.toString())) continue
    const block = decodeBlock(cid, await consensus.blocks.get(cid) ?? new Uint8Array(0))
    blocks.set(cid.toString(), block)
    queue.push(...block.links)
  }
  return [...blocks.values()]
}

async function change (random: () => number, { consensus }: CrdtMember, step: number): Promise<void> {
  const number = below(random, 12)
  if (random() < 0.35) await consensus.log.delete(testCid(number))
  else await consensus.log.put(testPin(number, { name: `s${step}` }))
}

describe('CRDT replicas on an unreliable network', () => {
  it.each([1, 2, 3, 4, 5, 6, 7, 8])(
    'converge on one pinset despite message loss, duplicates, partitions and restarts (seed %i)',
    async (seed) => {
      const random = seededRandom(seed)
      const clock = new ManualClock()
      const cluster = await openCluster(4, {
        clock,
        random,
        network: { loss: 0.5, duplicate: 0.2, random },
        bulk: seed > 4
      })
      const { members, network } = cluster
      for (let step = 0; step < 60; step++) {
        const dice = random()
        if (dice < 0.7) {
          await Promise.all(
            Array.from({ length: 1 + below(random, 3) }, () => change(random, pick(random, members), step))
          )
        } else if (dice < 0.78) network.partition([testPeer(1), testPeer(1 + below(random, 4))])
        else if (dice < 0.88) network.heal()
        else if (dice < 0.93) await pick(random, members).restart()
        else await clock.advance(30_000)
      }
      network.heal()
      const digests = async (): Promise<Set<string>> => new Set(await Promise.all(members.map(digest)))
      for (let round = 0; round < 60 && (await digests()).size > 1; round++) {
        await clock.advance(60_000)
        await network.settled()
        await settle()
      }
      expect((await digests()).size, `seed ${seed}`).toBe(1)
      const model = new Model()
      const blocks = await history(members[0] as CrdtMember)
      model.merge(blocks)
      for (const member of members) {
        const lines = await linesOf(member.consensus)
        expect(lines.length, `seed ${seed}`).toBe(Object.keys(model.state()).length)
        const names = new Map(lines.map((line) => {
          const pin = JSON.parse(line) as { readonly cid: string, readonly name: string }
          return [pin.cid, pin.name]
        }))
        expect(pinsFromHooks(member), `seed ${seed}`).toEqual(names)
        expect(member.consensus.stats(), `seed ${seed}`).toMatchObject({
          dirty: false,
          missing: 0,
          merged: blocks.length
        })
      }
    }
  )

  it('sync the whole pinset to a new peer that receives only one head', async () => {
    const { members, network } = await openCluster(2, { idle: true })
    const [author, newcomer] = members as [CrdtMember, CrdtMember]
    await author.transport.start()
    await author.consensus.start()
    const random = seededRandom(1)
    for (let step = 0; step < 300; step++) await change(random, author, step)
    await newcomer.transport.start()
    await newcomer.consensus.start()
    await network.connectAll()
    await author.consensus.log.put(testPin(100, { name: 'last' }))
    await vi.waitFor(async () => {
      expect(await digest(newcomer)).toBe(await digest(author))
    })
    expect(pinsFromHooks(newcomer)).toEqual(pinsFromHooks(author))
  })

  it("ignore a peer's changes until it becomes trusted", async () => {
    const clock = new ManualClock()
    const { members } = await openCluster(3, { clock, consensus: { trustedPeers: [testPeer(1), testPeer(2)] } })
    const [one, two, untrusted] = members as [CrdtMember, CrdtMember, CrdtMember]
    await untrusted.consensus.log.put(testPin(1, { name: 'strange' }))
    await one.consensus.log.put(testPin(2, { name: 'ours' }))
    const counts = (): number[] => members.map(({ consensus }) => consensus.log.pinset.count())
    await vi.waitFor(() => {
      expect(counts()).toEqual([1, 1, 2])
    })
    await clock.advance(300_000)
    expect(counts()).toEqual([1, 1, 2])
    // The clock is not advanced here: trusting a peer must fetch its heads without waiting for a rebroadcast.
    one.consensus.trust.trust(testPeer(3))
    two.consensus.trust.configure('*')
    await vi.waitFor(() => {
      expect(counts()).toEqual([2, 2, 2])
    })
  })

  it('keep the earlier changes of a peer that is no longer trusted, and ignore its new ones', async () => {
    const clock = new ManualClock()
    const { members } = await openCluster(2, { clock })
    const [one, other] = members as [CrdtMember, CrdtMember]
    const names = (): readonly string[] => [...pinsFromHooks(one).values()]
    await other.consensus.log.put(testPin(1, { name: 'before' }))
    await vi.waitFor(() => {
      expect(names()).toEqual(['before'])
    })
    one.consensus.trust.configure([testPeer(7)])
    await other.consensus.log.put(testPin(2, { name: 'after' }))
    await clock.advance(300_000)
    expect(names()).toEqual(['before'])
    one.consensus.trust.configure([testPeer(7), testPeer(2)])
    await vi.waitFor(() => {
      expect(names()).toEqual(['before', 'after'])
    })
  })

  it('let a pin win over a concurrent unpin once a partition heals', async () => {
    const clock = new ManualClock()
    const { members, network } = await openCluster(2, { clock })
    const [one, two] = members as [CrdtMember, CrdtMember]
    await one.consensus.log.put(testPin(1, { name: 'first' }))
    await vi.waitFor(() => {
      expect(two.consensus.log.pinset.count()).toBe(1)
    })
    network.partition([testPeer(1)], [testPeer(2)])
    await one.consensus.log.delete(testCid(1))
    await two.consensus.log.put(testPin(1, { name: 'again' }))
    expect(one.consensus.log.pinset.count()).toBe(0)
    network.heal()
    await clock.advance(300_000)
    await vi.waitFor(async () => {
      expect(await digest(one)).toBe(await digest(two))
    })
    expect([pinsFromHooks(one), pinsFromHooks(two)]).toEqual([
      new Map([[testCid(1).toString(), 'again']]),
      new Map([[testCid(1).toString(), 'again']])
    ])
  })
})
