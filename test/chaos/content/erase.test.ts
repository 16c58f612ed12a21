import { expect, it, vi } from 'vitest'
import { prefixRange } from '../../../src/base/store/store.ts'
import { addFormerPins } from '../../../src/cluster/former-pin-records.ts'
import type { ClusterPeer } from '../../../src/cluster/peer.ts'
import { cidKey } from '../../../src/model/pin/keys.ts'
import { pinWith } from '../../../src/model/pin/pin.ts'
import { each } from '../../contract/ipfs-connector.ts'
import { collect } from '../../contract/values.ts'
import { untilAborted } from '../../contract/waiting.ts'
import { removedNames } from '../../src/features/editing/editing-cluster.ts'
import { FragileStore } from '../simulation/fragile-store.ts'
import { factor, hasCopy, minute, type Script, scripted } from './scripted.ts'
import { editorOf, type Member } from './workloads/actions.ts'
import { addArguments, createFile, type SimFile, uniqueFile } from './workloads/files.ts'

/** Returns the outcome, followed by the reason of each peer on which the content may remain. */
const erase = async (script: Script, { peer }: Member, ...files: readonly SimFile[]): Promise<readonly string[]> =>
  (await script.run(collect(peer.pinErase?.(files.map(({ root }) => root)) ?? each([]))))
    .flatMap(({ outcome, remaining }) => [outcome, ...remaining.map(({ reason }) => reason)])

const storedBlocks = ({ cluster }: Script, { blocks }: SimFile): number =>
  cluster.members.flatMap(({ ipfs }) => blocks.filter((key) => ipfs.blocks.isIntact(key))).length

const openErasures = async (script: Script, { peer }: Member): Promise<readonly string[]> =>
  (await script.run(collect((peer as ClusterPeer).openErasures?.({}) ?? each([])))).map(({ reason }) => reason)

const orphans = async (script: Script, { peer }: Member, drop = false): Promise<readonly string[]> =>
  (await script.run(collect(peer.orphanedPins?.({ drop }) ?? each([])))).map(String)

it.each(['recursive', 'direct', 'sharded'] as const)(
  'erases a %s pin right after its removal, and nothing else',
  async (kind) => {
    const [secret, other] = [await createFile(1, kind), await createFile(2, 'direct')]
    await scripted({}, async (script, a, b, c) => {
      await script.add(a, other, { name: 'other' })
      await script.add(a, secret, factor(2, b, c))
      expect(await erase(script, a, secret)).toEqual(['failed'])
      await script.run(a.peer.unpin(other.root))
      c.disk.writeTime = 500
      await script.run(a.peer.unpin(secret.root))
      expect(await erase(script, b, secret)).toEqual(['erased'])
      expect(await erase(script, b, secret)).toEqual(['absent'])
      await script.wait(minute)
      expect([storedBlocks(script, secret), script.copies(other)]).toEqual([0, 3])
      for (const member of [a, b, c]) expect(await script.run(removedNames(member))).toEqual(['other'])
    })
  }
)

it('names an offline peer, and erases its shards when it is back', async () => {
  const secret = await createFile(1, 'sharded')
  await scripted({}, async (script, a, _, c) => {
    await script.add(a, secret)
    await script.wait(minute)
    await script.run(c.stop())
    await script.wait(2 * minute)
    await script.run(a.peer.unpin(secret.root))
    expect(await erase(script, a, secret)).toEqual(['incomplete', 'offline'])
    await script.run(c.start())
    await script.wait(2 * minute)
    expect([storedBlocks(script, secret), await openErasures(script, a)]).toEqual([0, []])
  })
})

it.each(['pinned again', 'removed again', 'part of a later removal', 'part of a pin'] as const)(
  'a peer that was offline keeps erased content that is %s, and reports that',
  async (event) => {
    const secret = await createFile(1, 'recursive')
    const later = event.endsWith('again') ? secret : await createFile(2, 'recursive')
    await scripted({}, async (script, a, _, c) => {
      for (const file of new Set([secret, later])) await script.add(a, file)
      await script.wait(minute)
      await script.run(c.stop())
      await script.wait(2 * minute)
      await script.run(a.peer.unpin(secret.root))
      expect(await erase(script, a, secret)).toContain('offline')
      await script.wait(minute)
      await script.add(a, later)
      if (event.includes('remov')) await script.run(a.peer.unpin(later.root))
      await script.restart(a, () => {})
      await script.run(c.start())
      await script.wait(5 * minute)
      expect([await openErasures(script, a), hasCopy(c, later), hasCopy(c, secret)])
        .toEqual([[later === secret ? 'readded' : 'shared'], true, later === secret])
    })
  }
)

it.each(['recursive', 'sharded'] as const)('keeps and reports the blocks that another %s pin uses', async (kind) => {
  const [secret, other] = [await createFile(1, kind), await createFile(2, kind)]
  await scripted({ peers: 2 }, async (script, a) => {
    for (const file of [secret, other]) await script.add(a, file)
    await script.wait(minute)
    await script.run(a.peer.unpin(secret.root))
    expect(await erase(script, a, secret)).toEqual(['incomplete', 'shared', 'shared'])
    expect([script.copies(secret), script.copies(other)]).toEqual([0, 2])
    await script.run(a.peer.unpin(other.root))
    expect([await erase(script, a, other), storedBlocks(script, secret)]).toEqual([['erased'], 0])
  })
})

it('lists orphans without former pins, and drops them to the bin only with a synchronized pinset', async () => {
  const [kept, orphan, former] = [
    await createFile(1, 'direct'),
    await createFile(2, 'direct'),
    await createFile(3, 'direct')
  ]
  await scripted({ peers: 2 }, async (script, a, b) => {
    for (const file of [kept, orphan, former]) await script.add(a, file)
    for (const { root } of [orphan, former]) {
      await script.run(a.peer.unpin(root))
      await script.wait(minute)
      await script.run(a.ipfs.peer.context.connector.pin(pinWith(root)))
    }
    await script.run(addFormerPins(new FragileStore(a.disk, a.life), each([pinWith(former.root)])))
    const { consensus } = a.peer
    for (const member of [a, b]) await script.run(member.stop())
    await script.run(a.start())
    await script.wait(minute)
    expect(await orphans(script, a)).toEqual([orphan.root.toString()])
    await expect(orphans(script, a, true)).rejects.toThrow('no other server')

    await script.run(b.start())
    await script.wait(2 * minute)
    expect([await orphans(script, a, true), await orphans(script, a)]).toEqual([[orphan.root.toString()], []])
    await script.wait(5 * minute)
    expect(hasCopy(a, orphan)).toBe(true)
    expect((await script.run(a.peer.storage())).binSize).toBeGreaterThan(0n)

    for (const member of [a, b]) await script.run(member.stop())
    await script.run(consensus.clean())
    await script.run(a.start())
    expect(await orphans(script, a)).toEqual([kept.root.toString()])
    await expect(orphans(script, a, true)).rejects.toThrow('no history')
  })
})

/** Leaves all further unpins of a running peer pending. */
function blockUnpins ({ ipfs }: Member): void {
  ipfs.peer.context.connector.unpin = async (_, options) => await untilAborted(options)
}

const journalStore = ({ disk, life }: Member): FragileStore => new FragileStore(disk, life)
const journalKeys = async (script: Script, member: Member): Promise<readonly string[]> =>
  (await script.run(collect(journalStore(member).keys(prefixRange('/c/x/u/'))))).flat()

it.each(['this release', '0.4.0'])(
  'completes the pending unpins of a tab of %s, unless the pin is back',
  async (by) => {
    const [removed, restored] = [await createFile(1, 'recursive'), await createFile(2, 'recursive')]
    await scripted({ peers: 2 }, async (script, a, tab) => {
      const pins = async (): Promise<readonly string[]> =>
        (await script.run(collect(tab.ipfs.peer.context.connector.pins()))).map(({ cid }) => cid.toString())
      await script.restart(tab, () => tab.ipfs.unpinsLikeTab = true)
      for (const file of [removed, restored]) await script.add(a, file)
      await script.wait(minute)
      blockUnpins(tab)
      for (const { root } of [removed, restored]) await script.run(a.peer.unpin(root))
      await script.wait(minute)
      await script.add(a, restored)
      await script.wait(minute)
      expect(await pins()).toHaveLength(2)
      if (by === '0.4.0') {
        await script.run(
          journalStore(tab).batch([
            ...(await journalKeys(script, tab)).map((key) => ({ type: 'del', key } as const)),
            ...[removed, restored].map(({ root }) => ({
              type: 'put',
              key: `/c/x/u${cidKey(root)}`,
              value: new Uint8Array(0)
            } as const))
          ])
        )
      }
      await script.restart(tab, () => {})
      await script.wait(minute)
      expect(await pins()).toEqual([restored.root.toString()])
      expect(await journalKeys(script, tab)).toEqual([])
    })
  }
)

it('journals only the removals of the pins that a tab stores', async () => {
  const [stored, elsewhere] = [await createFile(1, 'recursive'), await createFile(2, 'recursive')]
  await scripted({ peers: 2 }, async (script, a, tab) => {
    await script.restart(tab, () => tab.ipfs.unpinsLikeTab = true)
    await script.add(a, stored)
    await script.add(a, elsewhere, { ...factor(1), userAllocations: [a.peer.peerId] })
    await script.wait(minute)
    blockUnpins(tab)
    for (const { root } of [stored, elsewhere]) await script.run(a.peer.unpin(root))
    await script.wait(minute)
    expect(await journalKeys(script, tab)).toEqual([expect.stringContaining(cidKey(stored.root))])
  })
})

it.each([true, false])('holds removed content for a restore, but not for a dry run (%s)', async (dryRun) => {
  const file = await createFile(1, 'recursive')
  await scripted({ peers: 2 }, async (script, a, b) => {
    await script.add(a, file)
    await script.run(a.peer.unpin(file.root))
    await script.wait(minute)
    const keep = b.ipfs.peer.context.connector.keepForRestore = vi.fn<() => Promise<void>>()
    await script.run(collect(editorOf(a.peer).pinRestore([file.root], { dryRun })))
    expect(keep.mock.calls.length > 0).toBe(!dryRun)
  })
})

it('keeps the bins when an upload is larger than every store', async () => {
  const [file, large] = [await createFile(1, 'recursive'), await uniqueFile('large', 20)]
  await scripted({ peers: 2 }, async (script, a, b) => {
    for (const { ipfs } of [a, b]) ipfs.blocks.capacity = 3000
    await script.add(a, file)
    await script.wait(minute)
    await script.run(a.peer.unpin(file.root))
    await script.wait(minute)
    const [entries, options] = addArguments(large)
    await expect(script.run(collect(a.peer.add(entries, { ...options, size: large.bytes.length })))).rejects.toThrow(
      'store is full'
    )
    await script.wait(minute)
    expect(script.copies(file)).toBe(2)
  })
})
