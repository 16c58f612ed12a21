/** Scripted situations in which the store must do more than the model of the random runs demands. */
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { reserveName } from '../../../../../node/ipfs/packs/disk.ts'
import { packHeader } from '../../../../../node/ipfs/packs/records.ts'
import { hashFunctions } from '../../../../../src/ipfs/hashes.ts'
import { packAsBlock, recordOf, type TestBlock, testBlock, testBlocks } from './blocks.ts'
import type { MachineOptions } from './machine.ts'
import { SimFile } from './sim-file.ts'
import { failNext } from './sweep.ts'
import { simulate, type World } from './world.ts'

const [a, b, c, d] = await Promise.all([testBlock('a'), testBlock('b'), testBlock('c'), testBlock('d')])
const many = await testBlocks('m', 200, 400)
const small = { disks: [64_000], storageMax: 1e9 }
const two = { disks: [40_000, 40_000], storageMax: 1e9 }

const scenario = (options: MachineOptions, script: (world: World) => Promise<void>) => async (): Promise<void> => {
  await simulate(options, async (world) => {
    await script(world)
    await world.verify()
  })
}

/** Returns the newest pack with a block, and the offset of its record. */
function locate (world: World, block: TestBlock) {
  const [path, file] = world.packs(block).at(-1) ?? assert.fail(`${block.name} is in no pack`)
  const remove = (): void => void world.machine.fs.deviceOf(path).files.delete(path)
  return { path, file, remove, offset: file.bytes.indexOf(recordOf(block)) }
}

const available = async ({ machine }: World, blocks: readonly TestBlock[]): Promise<readonly TestBlock[]> =>
  await machine.use(async (store) => {
    const found = await Promise.all(blocks.map(({ cid }) => store.get(cid)))
    return blocks.filter((_, at) => found[at] !== undefined)
  })

const problems = async ({ machine }: World): Promise<string> => await machine.use((store) => store.problems().join())
const hasReserve = ({ machine }: World): boolean =>
  machine.device(0).files.has(join(machine.device(0).root, reserveName))

/** Adds blocks until the disks are full, and returns them. */
async function fill (world: World): Promise<readonly TestBlock[]> {
  world.disturb()
  for (const [count, block] of many.entries()) {
    if (!await world.add([block])) return many.slice(0, count)
    await world.run('maintain')
  }
  return assert.fail('the disks never filled')
}

/** Leaves `a` and `b` in a sealed pack with dead bytes. */
async function prepareCompaction (world: World): Promise<void> {
  await world.add([a, b, c])
  await world.delete([c])
  await world.machine.stop()
  await world.verify()
  world.disturb()
}

/** Leaves `a` and `b` in two packs. The index names the newer one. */
async function prepareDuplicates (world: World): Promise<void> {
  await prepareCompaction(world)
  failNext(world, 'unlink', 'kill')
  await world.run('compact')
  await world.read(a)
}

/** Runs `change` when the next commit has synced its pack, and is about to write its entries. */
function duringCommit ({ machine }: World, change: () => void): void {
  let isSynced = false
  machine.inject = ({ name }) => {
    isSynced ||= name === 'sync'
    if (!isSynced || name !== 'index write') return undefined
    machine.inject = () => undefined
    change()
    return undefined
  }
}

/** Leaves `a` on the first disk, and `b` on the second. */
async function useBothDisks (world: World): Promise<void> {
  await world.add([a])
  world.machine.device(0).foreignBytes = world.machine.device(0).free - 10
  await world.run('diskFree')
  await world.add([b])
  world.machine.device(0).foreignBytes = 0
  assert.equal(world.machine.device(1).files.size, 1)
  await world.verify()
  world.disturb()
}

export const scenarios = {
  'rebuilds the entries of every hash function, and none from inside a block': scenario({}, async (world) => {
    const blocks = await Promise.all([
      packAsBlock('p'),
      ...hashFunctions.map(({ name }, at) => testBlock(name, 50, at))
    ])
    await world.add(blocks)
    const size = await world.machine.use((store) => store.size())
    await world.replaceIndex()
    assert.equal(await world.machine.use((store) => store.size()), size)
  }),
  'indexes a pack again that was overwritten with its salvaged copy': scenario({}, async (world) => {
    await world.add([a, b, c, d])
    await world.delete([b])
    await world.machine.stop()
    const { file, offset } = locate(world, a)
    // This moves `c` to the offset that marks `b` as deleted.
    const salvaged = Buffer.concat([file.bytes.subarray(0, offset), file.bytes.subarray(locate(world, b).offset)])
    world.damage('salvage without a', () => file.bytes = file.durable = salvaged)
    assert.deepEqual(await available(world, [c, d]), [c, d])
    await world.run('purge')
    assert.deepEqual(await available(world, [a, c, d]), [c, d])
  }),
  'replaces a corrupt block that is added again': scenario({}, async (world) => {
    await world.add([a, b])
    world.damage('corrupt a', () => locate(world, a).file.flipBit(800))
    await world.add([a])
    assert.deepEqual(await available(world, [a, b]), [a, b])
  }),
  'moves a block that only the index can find': scenario({}, async (world) => {
    await prepareCompaction(world)
    const { file, offset } = locate(world, a)
    file.flipBit(8 * (offset + 10))
    assert(await world.run('compact'))
    await world.replaceIndex()
  }),
  'moves a block that only a scan can find': scenario({}, async (world) => {
    await prepareCompaction(world)
    const { index } = world.machine
    index.restore(index.backUp().map((batch) => batch.filter(({ key }) => !key.startsWith('at/'))))
    assert(await world.run('compact'))
  }),
  'ignores a corrupt mark': scenario({}, async (world) => {
    await prepareCompaction(world)
    const { index } = world.machine
    const moved = (key: string): string => key.replace(/^(dead.*\/)\d+$/, `$1${packHeader.length}`)
    index.restore(
      index.backUp().map((batch) =>
        batch.filter(({ key }) => !key.startsWith('at/')).map((change) => ({ ...change, key: moved(change.key) }))
      )
    )
    assert(await world.run('compact'))
  }),
  'ignores the marks of a restored index, because a rebuild has revived their blocks': scenario({}, async (world) => {
    await prepareCompaction(world)
    const old = world.machine.index.backUp()
    await world.replaceIndex()
    // The start must be recorded even if that takes the reserve.
    failNext(world, 'index write', 'ENOSPC')
    await world.add([c])
    await world.replaceIndex(old)
    assert(await world.run('purge'))
  }),
  'keeps its marks across a restart': scenario({}, async (world) => {
    await prepareCompaction(world)
    for (let round = 0; round < 5; round++) {
      world.machine.crash('power loss')
      await world.verify()
    }
    assert.deepEqual(await available(world, [a, c]), [a])
  }),
  'moves a block that only the index can find, also if its sums are lost': scenario({}, async (world) => {
    await prepareCompaction(world)
    const [{ file, offset }, { index }] = [locate(world, a), world.machine]
    await world.delete([b])
    await world.machine.stop()
    file.flipBit(8 * (offset + 10))
    index.restore(index.backUp().map((batch) => batch.filter(({ key }) => !key.startsWith('pack/'))))
    assert(await world.run('compact'))
  }),
  'moves a block that a scan once found inside another block': scenario({}, async (world) => {
    const [outer, inner] = await Promise.all([packAsBlock('p'), testBlock('in p 0', 40)])
    await world.add([outer])
    const { file, offset } = locate(world, outer)
    await world.replaceIndex()
    file.flipBit(8 * (offset + 10))
    await world.add([inner])
    // The disk returned wrong bytes only once.
    file.flipBit(8 * (offset + 10))
    assert(await world.run('compact'))
  }),
  'reports a corrupt block before and after compaction removes it': scenario({}, async (world) => {
    await prepareCompaction(world)
    world.damage('corrupt a', () => locate(world, a).file.flipBit(800))
    world.machine.delay = ({ name }) => name === 'index read' || name === 'size' ? 0 : 10
    const compaction = world.run('compact')
    for (let time = 0; time < 1000; time += 5) await Promise.all([world.checkPins(), world.machine.clock.sleep(5)])
    assert(await compaction)
  }),
  'keeps a duplicate whose other copy is corrupt': scenario({}, async (world) => {
    await prepareDuplicates(world)
    locate(world, a).file.flipBit(800)
    assert(await world.run('compact'))
  }),
  'keeps a duplicate whose other copy was deleted while it was open': scenario({}, async (world) => {
    await prepareDuplicates(world)
    locate(world, a).remove()
    await world.run('compact')
    assert.deepEqual(await available(world, [a, b]), [])
    assert(await world.run('compact'))
  }),
  'keeps a pack whose copies cannot be synced': scenario({}, async (world) => {
    await prepareCompaction(world)
    world.machine.inject = ({ name }) => name === 'sync' ? 'EIO' : undefined
    assert(!await world.run('compact'))
    world.machine.inject = () => undefined
  }),
  'keeps an unreadable pack that has no entries': scenario({}, async (world) => {
    await prepareCompaction(world)
    await world.replaceIndex()
    const { file } = locate(world, a)
    file.badByte = 100
    assert(!await world.run('purge'))
    file.badByte = undefined
    assert(await world.run('compact'))
  }),
  'keeps a pack that becomes unreadable after its scan': scenario({}, async (world) => {
    await prepareCompaction(world)
    const { file, offset } = locate(world, a)
    file.flipBit(8 * (offset + 10))
    duringCommit(world, () => file.badByte = 100)
    assert(!await world.run('compact'))
    file.badByte = undefined
  }),
  'keeps a pack whose copies disappear': scenario({}, async (world) => {
    await prepareCompaction(world)
    duringCommit(world, () => locate(world, a).remove())
    assert(!await world.run('compact'))
  }),
  'keeps a pack whose copies are on a disk that fails its check': scenario({ disks: [40_000] }, async (world) => {
    await prepareCompaction(world)
    const { machine } = world
    let isForeign = false
    const added = { ...machine.mount(80_000), check: async () => assert(!isForeign) }
    await machine.use((store) => store.setDisks([...machine.disks, added]))
    duringCommit(world, () => isForeign = true)
    assert(!await world.run('compact'))
    isForeign = false
  }),
  'keeps a pack with a bad sector, moves its other blocks, and raises an alert': scenario(
    { storageMax: 1e9 },
    async (world) => {
      await world.add([a, ...many.slice(0, 20), b, c])
      const { file, path } = locate(world, a)
      file.badByte = 100
      world.disturb()
      assert(!await world.delete([c], { erase: true }))
      assert.match(await problems(world), /unreadable/)
      assert.notEqual(locate(world, b).path, path)
      assert.deepEqual(await available(world, [a, ...many.slice(0, 20)]), many.slice(0, 20))
      file.badByte = undefined
      await world.machine.clock.sleep(86_400_000)
      await world.run('maintain')
      await world.run('maintain')
      assert.equal(await problems(world), '')
      assert(await world.machine.use((store) => store.has(a.cid)))
    }
  ),
  'acknowledges nothing in a pack that was deleted': scenario({}, async (world) => {
    await world.add([a], { sync: false })
    world.disturb()
    locate(world, a).remove()
    assert(!await world.add([b]))
    assert(await world.add([a, b]))
  }),
  'syncs a pack that was just copied into the store': scenario({}, async (world) => {
    const [file, { files, root }] = [new SimFile(), world.machine.device(0)]
    file.write(Buffer.concat([packHeader, recordOf(a)]), 0)
    files.set(join(root, '0123456789abcdef.car'), file)
    world.disturb()
    await world.add([a])
  }),
  'closes a pack before it unlinks it, and unlinks it durably': scenario({ disks: [40_000] }, async (world) => {
    await prepareCompaction(world)
    await world.delete([a, b])
    await world.run('compact')
    assert.equal(world.machine.device(0).free, 40_000)
    world.machine.crash('power loss')
    assert.deepEqual(world.packs(), [])
  }),
  'completes an erasure that was killed after its unlink': scenario({}, async (world) => {
    await world.add([a])
    failNext(world, 'syncFolder', 'kill')
    assert(!await world.delete([a], { erase: true }))
    assert(await world.delete([a], { erase: true }))
  }),
  'clears its alert after an unlink whose sync failed': scenario({}, async (world) => {
    await world.add([a])
    await world.run('maintain')
    await world.delete([a])
    failNext(world, 'syncFolder', 'EIO')
    assert(!await world.run('compact'))
    await world.machine.clock.sleep(86_400_000)
    await world.run('maintain')
    await world.run('maintain')
    assert.equal(await problems(world), '')
  }),
  'compacts a half-dead open pack in the background': scenario({}, async (world) => {
    await world.add([a, b])
    await world.delete([a])
    await world.run('maintain')
    await world.run('maintain')
    assert.deepEqual(world.packs(a), [])
    await world.add([c])
  }),
  'reuses the space of every second block of a full disk': scenario(small, async (world) => {
    const stored = await fill(world)
    assert(hasReserve(world) && stored.length > 110)
    const removed = stored.filter((_, at) => at % 2 === 0)
    assert(await world.delete(removed))
    assert(await world.add(await testBlocks('new', Math.floor(0.9 * removed.length), 400)))
  }),
  'can delete blocks after its first upload has filled the disk': scenario(small, async (world) => {
    world.disturb()
    assert(!await world.add(many))
    assert(await world.delete(many))
    assert(await world.add([a]))
  }),
  'spends its reserve when another program fills the disk, and restores it': scenario(small, async (world) => {
    const stored = await fill(world)
    world.machine.device(0).foreignBytes = world.machine.device(0).free
    assert(await world.delete(stored.slice(0, 1)))
    assert(!hasReserve(world) && !await world.add([a]))
    await world.delete(stored.filter((_, at) => at % 2 === 0))
    assert(await world.add([a]))
    await world.run('maintain')
    assert(hasReserve(world))
  }),
  'spends its reserve when a copy-on-write disk has no space for the recovery': scenario(small, async (world) => {
    await world.add(many.slice(0, 4))
    await world.run('maintain')
    await world.add([a], { sync: false })
    world.machine.crash('kill')
    world.machine.inject = ({ name }) => name === 'write' && hasReserve(world) ? 'ENOSPC' : undefined
    await world.run('audit')
    assert.deepEqual(await available(world, [a]), [a])
  }),
  'pauses compaction while a snapshot retains the packs': scenario(small, async (world) => {
    const [stored, device] = [await fill(world), world.machine.device(0)]
    device.snapshot = [...device.files.values()]
    await world.delete(stored.filter((_, at) => at % 3 !== 0))
    assert(!await world.add(many.slice(-5)))
    assert.match(await problems(world), /snapshots/)
    device.snapshot = []
    await world.machine.clock.sleep(120_000)
    assert(await world.add(many.slice(-5)))
  }),
  'admits a small block that waits together with one over the limit': scenario({ storageMax: 400 }, async (world) => {
    await world.add([a, b, c, d])
    await world.delete([a, b])
    const blocks = await Promise.all([testBlock('large', 200), testBlock('tiny', 10), testBlock('small', 150)])
    world.disturb()
    assert.deepEqual(await Promise.all(blocks.map((block) => world.add([block]))), [false, true, true])
  }),
  'fills one disk, and then the next': scenario(two, async (world) => {
    const stored = await fill(world)
    const devices = stored.map((block) => world.machine.fs.deviceOf(locate(world, block).path))
    assert(stored.length > 140)
    assert.equal(devices.filter((device, at) => device !== devices[at - 1]).length, 2)
  }),
  'empties a disk, which can then be removed': scenario(two, async (world) => {
    await useBothDisks(world)
    const { machine, reports } = world
    await machine.use((store) => store.setDisks(machine.disks.map((disk, at) => ({ ...disk, isDraining: at === 1 }))))
    await world.run('maintain')
    await machine.use((store) => store.setDisks(machine.disks.slice(0, 1)))
    assert.equal(world.reports, reports)
  }),
  'deletes nothing while a disk is missing, and has its blocks when it returns': scenario(two, async (world) => {
    await useBothDisks(world)
    const { machine, reports } = world
    machine.device(1).detach()
    assert.deepEqual(await available(world, [a, b]), [a])
    await world.run('maintain')
    assert(world.reports > reports && await problems(world) !== '' && await world.add([c]))
    assert(!await world.run('audit') && !await world.delete([c]) && !await world.run('purge'))
    machine.device(1).isAttached = true
    await machine.clock.sleep(1000)
    await world.run('maintain')
    assert.equal(await problems(world), '')
    assert(await machine.use((store) => store.has(b.cid)))
  }),
  'works again when a lost disk is given up': scenario(two, async (world) => {
    await useBothDisks(world)
    const { machine } = world
    world.damage('destroy a disk', () => machine.device(1).restore(new Map()))
    machine.device(1).detach()
    machine.crash('kill')
    assert(!await world.run('audit'))
    await machine.use((store) => store.setDisks(machine.disks.slice(0, 1)))
    await world.verify()
    await world.add([b])
    assert.deepEqual(await available(world, [a, b]), [a, b])
  }),
  'keeps the blocks of packs that are older than the index': scenario({}, async (world) => {
    await prepareCompaction(world)
    const backup = world.machine.device(0).backUp()
    await world.run('compact')
    await world.machine.stop()
    world.machine.device(0).restore(backup)
    assert(await world.run('purge'))
  })
} satisfies Record<string, () => Promise<void>>

/** Flips each bit of a pack in turn. The model excuses only the block whose record has the bit. */
export async function flipEveryBit (losesIndex: boolean): Promise<void> {
  const blocks = await Promise.all([testBlock('first', 10), packAsBlock('p'), testBlock('last', 10)])
  const bits = 8 * Buffer.concat([packHeader, ...blocks.map(recordOf)]).length
  for (let bit = 0; bit < bits; bit++) {
    await scenario({ storageMax: 1e9 }, async (world) => {
      await world.add([...blocks, a])
      await world.delete([a])
      world.damage(`flip bit ${bit}`, () => locate(world, a).file.flipBit(bit))
      if (losesIndex) await world.replaceIndex()
      assert(await world.run('purge'))
    })()
  }
}
