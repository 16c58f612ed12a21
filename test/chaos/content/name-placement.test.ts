/** Tests that the versions of a name stay on the same peers, and need the space of their shared blocks only once. */
import { CID } from 'multiformats/cid'
import { expect, it } from 'vitest'
import type { AddEntry } from '../../../src/content/adder/adder.ts'
import { isAllocatedTo } from '../../../src/model/pin/pin.ts'
import { each } from '../../contract/ipfs-connector.ts'
import { collect } from '../../contract/values.ts'
import { minute, type Script, scripted } from './scripted.ts'
import type { Member } from './workloads/actions.ts'
import { SimBackup } from './workloads/backup.ts'
import type { SimFile } from './workloads/files.ts'

const folderSize = 100_000
const copies = (count: number) => ({ replicationFactorMin: count, replicationFactorMax: count })
const file = (number: number, size: number): AddEntry => ({
  kind: 'file',
  path: `file-${number}`,
  content: each([new Uint8Array(size).fill(number)])
})

/** Version 0 uploads the folder, and each later one adds a small file. */
async function publish (script: Script, { peer: { names } }: Member, number: number): Promise<CID> {
  if (names === undefined) throw new Error('the peer cannot publish')
  const size = number === 0 ? folderSize : 10
  const source = { kind: number === 0 ? 'folder' : 'edit', entries: [file(number, size)] } as const
  const { version } = await script.run(names.publish('docs', source, { ...copies(2), size }))
  return CID.parse(version.cid)
}

async function publishTen (script: Script, member: Member): Promise<readonly CID[]> {
  const cids: CID[] = []
  while (cids.length < 10) cids.push(await publish(script, member, cids.length))
  return cids
}

/** Checks that `count` peers have pinned all versions, and that no other is allocated any. Returns those peers. */
async function holdersOfAll (script: Script, cids: readonly CID[], count: number): Promise<readonly Member[]> {
  await script.wait(minute)
  const members = script.cluster.members.filter(({ isUp }) => isUp)
  const pins = await script.run(collect(members[0]?.peer.pins() ?? each([])))
  const ids = new Set(pins.flatMap(({ allocations }) => allocations.map(String)))
  const holders = members.filter(({ id }) => ids.has(id.toString()))
  expect([ids.size, holders.length]).toEqual([count, count])
  for (const { ipfs: { peer } } of holders) {
    const infos = await script.run(Promise.all(cids.map(async (cid) => await peer.context.tracker.status(cid))))
    expect(infos.map(({ status }) => status)).toEqual(cids.map(() => 'pinned'))
  }
  return holders
}

async function limit (script: Script, capacity: number): Promise<void> {
  for (const { ipfs } of script.cluster.members) ipfs.blocks.capacity = capacity
  await script.wait(minute)
}

it.for(['repair', 'drain'])('a %s puts ten versions on one peer that cannot fit two in full', async (kind) => {
  await scripted({ peers: 4 }, async (script, a) => {
    await limit(script, 1.5 * folderSize)
    const cids = await publishTen(script, a)
    const [leaving = a, staying = a] = await holdersOfAll(script, cids, 2)
    await script.run<unknown>(kind === 'repair' ? leaving.stop() : staying.ipfs.replication.drains.drain(leaving.id))
    const hasLeft = async (): Promise<boolean> =>
      (await script.run(collect(staying.peer.pins()))).every((pin) => !isAllocatedTo(pin, leaving.id))
    expect(await script.cluster.within(hasLeft, 20 * minute, minute)).toBe(true)
    const holders = await holdersOfAll(script, cids, 2)
    for (const { ipfs } of holders) expect(ipfs.fetchedBytes).toBeLessThan(1.5 * folderSize)
  })
})

it('keeps versions together when their copies change, and when they return from the bin', async () => {
  await scripted({ peers: 5 }, async (script, a) => {
    const cids = await publishTen(script, a)
    for (const count of [3, 2]) {
      for (const some of [cids.slice(0, 5), cids.slice(5)]) {
        await script.run(collect(a.peer.pinSet?.(some, copies(count)) ?? each([])))
      }
      await holdersOfAll(script, cids, count)
    }
    const [lost = a, { peer } = a] = await holdersOfAll(script, cids, 2)
    for (const { ipfs } of script.cluster.members) expect(ipfs.fetchedBytes).toBeLessThan(1.5 * folderSize)
    for (const cid of cids) await script.run(peer.unpin(cid))
    await script.run(lost.stop())
    await script.wait(2 * minute)
    await script.run(collect(peer.pinRestore?.(cids) ?? each([])))
    await holdersOfAll(script, cids, 2)
  })
})

it('restores concurrent versions from a backup to the same peers', async () => {
  const backup = new SimBackup()
  await scripted({ peers: 2 }, async (script, a) => {
    for (const root of await publishTen(script, a)) {
      const version: SimFile = { root, name: 'docs', kind: 'recursive', bytes: new Uint8Array(), blocks: [], size: 0 }
      await script.run(backup.save(a.peer, version))
    }
  })
  await scripted({ peers: 5 }, async (script, a, b) => {
    const versions = [...backup.files.keys()]
    await limit(script, 3 * folderSize)
    for (const [{ peer }, some] of [[a, versions.slice(0, 5)], [b, versions.slice(5)]] as const) {
      await script.run(Promise.all(some.map(async (version) => await backup.restore(peer, version))))
      await script.wait(minute)
    }
    await holdersOfAll(script, versions.map(({ root }) => root), 2)
  })
})
