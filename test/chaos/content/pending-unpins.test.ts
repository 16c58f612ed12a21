import { expect, it } from 'vitest'
import { pinWith } from '../../../src/model/pin/pin.ts'
import { collect } from '../../contract/values.ts'
import { editorOf, removedNames } from '../../src/features/editing/editing-cluster.ts'
import { factor, minute, type Script, scripted } from './scripted.ts'
import type { Member } from './workloads/actions.ts'
import { createFile } from './workloads/files.ts'

const files = await Promise.all([1, 2, 3, 4, 5].map(async (number) => await createFile(number, 'recursive')))
const file = await createFile(0, 'recursive')

const connectorOf = ({ ipfs }: Member) => ipfs.peer.context.connector
const localPins = async (script: Script, member: Member): Promise<number> =>
  (await script.run(collect(connectorOf(member).pins()))).length

/** Makes the unpins of the running process fail. Returns a function that ends the fault. */
function failUnpins (member: Member): () => void {
  const connector = connectorOf(member)
  const { unpin } = connector
  connector.unpin = async () => await Promise.reject(new Error('no response'))
  return () => void (connector.unpin = unpin)
}

it('resumes unpins in their order after a restart, except for a CID that is pinned again', async () => {
  await scripted({ peers: 2 }, async (script, a) => {
    for (const each of [file, ...files]) await script.add(a, each)
    await script.wait(minute)
    failUnpins(a)
    for (const { root } of [file, ...files]) await script.run(a.peer.unpin(root))
    await script.run(a.peer.pin(file.root))
    const unpinned: string[] = []
    await script.restart(a, () => a.ipfs.onUnpin = (cid) => void unpinned.push(cid.toString()))
    await script.wait(minute)
    expect(unpinned).toEqual(files.map(({ root }) => root.toString()))
  })
})

it('unpins and records a removal if the process is killed right after its commit', async () => {
  await scripted({ peers: 2 }, async (script, a, b) => {
    await script.add(a, file, { name: 'gone' })
    await script.wait(minute)
    const killed = new Promise((resolve) => b.peer.addEventListener('pin:removed', () => resolve(b.crash(false))))
    await script.run(Promise.all([a.peer.unpin(file.root), killed]))
    await script.run(b.start())
    await script.wait(minute)
    expect([await localPins(script, b), await script.run(removedNames(b))]).toEqual([0, ['gone']])
  })
})

it('syncs an unpin before it leaves the journal, and before its blocks are deleted', async () => {
  await scripted({ peers: 2 }, async (script, a, b) => {
    const synced = ({ ipfs }: Member): number => ipfs.records.syncedMark
    await script.add(a, file)
    await script.wait(minute)
    await script.run(connectorOf(b).unpin(file.root))
    const unpinnedOnB = b.ipfs.records.mark
    const syncedAtDeletion: number[] = []
    b.ipfs.blocks.onLoss = () => syncedAtDeletion.push(synced(b))
    connectorOf(b).awaits?.(() => [])
    await script.run(collect(connectorOf(b).repoGc()))
    expect(syncedAtDeletion[0]).toBeGreaterThanOrEqual(unpinnedOnB)

    const unpinnedOnA = new Promise<number>((resolve) => a.ipfs.onRemoved = () => resolve(a.ipfs.records.mark))
    await script.run(a.peer.unpin(file.root))
    await script.wait(500)
    expect(synced(a)).toBeGreaterThanOrEqual(await unpinnedOnA)
  })
})

it('retries a failed unpin without a restart', async () => {
  await scripted({ peers: 2 }, async (script, a) => {
    await script.add(a, file)
    await script.wait(minute)
    const heal = failUnpins(a)
    await script.run(a.peer.unpin(file.root))
    await script.wait(minute)
    heal()
    expect(await localPins(script, a)).toBe(1)
    await script.wait(25 * minute)
    expect(await localPins(script, a)).toBe(0)
  })
})

it('resumes the unpin of a pin that moved to other peers', async () => {
  await scripted({ peers: 2 }, async (script, a, b) => {
    await script.add(a, file, factor(2))
    await script.wait(minute)
    for (const member of [a, b]) failUnpins(member)
    await script.run(collect(editorOf(a).pinSet([file.root], factor(1))))
    await script.wait(minute)
    for (const member of [a, b]) await script.restart(member, () => {})
    await script.wait(10 * minute)
    expect(await localPins(script, a) + await localPins(script, b)).toBe(1)
  })
})

it('keeps a pin that the operator made in IPFS after the removal', async () => {
  await scripted({ peers: 2 }, async (script, a) => {
    await script.add(a, file)
    await script.run(a.peer.unpin(file.root))
    await script.wait(2000)
    await script.run(connectorOf(a).pin(pinWith(file.root)))
    await script.restart(a, () => {})
    await script.wait(30 * minute)
    expect(await localPins(script, a)).toBe(1)
  })
})

it('keeps a CID that was removed and pinned again before the pinset was reset', async () => {
  await scripted({ peers: 2 }, async (script, a, b) => {
    await script.add(a, file)
    await script.wait(minute)
    failUnpins(a)
    await script.run(a.peer.unpin(file.root))
    await script.wait(2000)
    await script.run(a.peer.pin(file.root))
    const { consensus } = a.peer
    for (const member of [a, b]) await script.run(member.stop())
    await script.run(consensus.clean())
    await script.run(a.start())
    await script.wait(30 * minute)
    expect([a.peer.pinCount(), await localPins(script, a)]).toEqual([0, 1])
  })
})
