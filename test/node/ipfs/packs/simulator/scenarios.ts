/** Scripted situations in which the store must do more than the model of the random runs demands. */
import assert from 'node:assert/strict'
import { basename, join } from 'node:path'
import { reserveName } from '../../../../../node/ipfs/packs/disk.ts'
import { decodeEntry, type Entry, entryPrefix, putEntry, putPack } from '../../../../../node/ipfs/packs/index-values.ts'
import { packHeader } from '../../../../../node/ipfs/packs/records.ts'
import { unclaimedPrefix } from '../../../../../src/content/ipfs/space/unclaimed-records.ts'
import { blockKey } from '../../../../../src/model/blocks/block.ts'
import { hashFunctions } from '../../../../../src/model/blocks/hashes.ts'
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

const served = async ({ machine }: World, { cid }: TestBlock): Promise<Uint8Array | undefined> =>
  await machine.use((store) => store.getServed(cid))

function entryOf ({ machine }: World, { cid, name }: TestBlock): Entry {
  const key = entryPrefix + blockKey(cid)
  return decodeEntry(key, machine.index.peek(key)) ?? assert.fail(`${name} has no entry`)
}

const withChecksums = (world: World, blocks: readonly TestBlock[]): readonly TestBlock[] =>
  blocks.filter((block) => entryOf(world, block).checksum !== undefined)

/** Adds blocks as 0.5.0 does, and stops the store. */
async function addWithoutChecksums (world: World, blocks: readonly TestBlock[]): Promise<void> {
  world.machine.minChecksumSize = Infinity
  await world.add(blocks)
  await world.machine.stop()
  world.machine.minChecksumSize = 0
}

const problems = async ({ machine }: World): Promise<string> => await machine.use((store) => store.problems().join())
const hasReserve = ({ machine }: World): boolean =>
  machine.device(0).files.has(join(machine.device(0).root, reserveName))

/** Makes each read return the same wrong bit in this block. */
function readWrongly (world: World, { bytes }: TestBlock): void {
  world.machine.fs.misread = bytes.subarray(0, 20)
  world.disturb()
}

async function unclaimed (world: World): Promise<readonly TestBlock[]> {
  await world.run('audit')
  const keys = await world.machine.records.open().hasMany([a, b, c].map(({ cid }) => unclaimedPrefix + blockKey(cid)))
  return [a, b, c].filter((_, at) => keys[at])
}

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
  assert(locate(world, b).path.startsWith(world.machine.device(1).root))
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
  'serves no flipped bit, with or without a checksum': scenario({}, async (world) => {
    await addWithoutChecksums(world, [a])
    await world.add([b])
    assert.deepEqual(withChecksums(world, [a, b]), [b])
    for (const block of [a, b]) {
      assert(await served(world, block))
      world.damage(`corrupt ${block.name}`, () => locate(world, block).file.flipBit(800))
      assert.equal(await served(world, block), undefined)
      assert(await world.machine.use((store) => store.peekDamaged(block.cid)))
    }
  }),
  'serves no other block that has taken the place of a record': scenario({}, async (world) => {
    await world.add([a, b])
    const { file } = locate(world, a)
    world.damage('swap a and b', () => file.bytes = file.durable = Buffer.concat([packHeader, ...[b, a].map(recordOf)]))
    assert.deepEqual([await served(world, a), await served(world, b)], [undefined, undefined])
  }),
  'serves an intact block whose checksum is wrong': scenario({}, async (world) => {
    await world.add([a, b])
    await world.machine.stop()
    const [{ index }, { checksum }] = [world.machine, entryOf(world, b)]
    index.restore([...index.backUp(), [putEntry(entryPrefix + blockKey(a.cid), { ...entryOf(world, a), checksum })]])
    assert(await served(world, a))
    assert.equal(await problems(world), '')
  }),
  'lets the hash overrule a matching checksum': scenario({}, async (world) => {
    await world.add([b])
    world.disturb()
    // A fault in memory has changed the bytes between their verification and the `put`.
    await world.machine.use((store) => store.put({ cid: a.cid, bytes: c.bytes }))
    assert(await served(world, a), 'serving should check only the checksum')
    assert.deepEqual(await available(world, [a]), [])
    await world.machine.stop()
    assert.equal(await served(world, a), undefined)
    await world.add([a])
  }),
  'serves no bytes that changed while their put waited': scenario({}, async (world) => {
    await world.add([b])
    world.disturb()
    const bytes = Buffer.from(a.bytes)
    await world.machine.use(async (store) => {
      const put = store.put({ cid: a.cid, bytes })
      bytes.fill(0)
      await put
    })
    assert.equal(await served(world, a), undefined)
    await world.add([a])
  }),
  'copies checksums in a compaction, and computes them in a rebuild': scenario({}, async (world) => {
    await addWithoutChecksums(world, [a, c])
    await world.add([b, d])
    const before = [a, b].map((block) => entryOf(world, block))
    assert(await world.delete([c, d], { erase: true }))
    for (const [at, block] of [a, b].entries()) assert.notEqual(entryOf(world, block).pack, before[at]?.pack)
    assert.deepEqual([a, b].map((block) => entryOf(world, block).checksum), [undefined, before[1]?.checksum])
    await world.replaceIndex()
    await world.verify()
    assert.deepEqual(withChecksums(world, [a, b]), [a, b])
    assert.deepEqual(entryOf(world, b).checksum, before[1]?.checksum)
  }),
  'serves no damaged block that an erasure has copied': scenario({ hasRecords: false }, async (world) => {
    await world.add([a, b])
    world.damage('corrupt a', () => locate(world, a).file.flipBit(800))
    assert(await world.delete([b], { erase: true }))
    // Without a pin database, this loses the list of damaged blocks.
    await world.machine.stop()
    assert.equal(await served(world, a), undefined)
  }),
  'reports no erasure that has skipped a disk which then returned': async () => {
    for (let returnAt = 1; returnAt <= 60; returnAt++) {
      await scenario(two, async (world) => {
        const { machine } = world
        await useBothDisks(world)
        await world.delete([a, b])
        await machine.stop()
        await world.run('audit')
        machine.device(1).detach()
        let [calls, audit] = [0, Promise.resolve(true)]
        machine.inject = () => {
          if (++calls !== returnAt) return undefined
          machine.device(1).isAttached = true
          audit = world.run('audit')
          return undefined
        }
        await world.attempt('purge b', async (store) => {
          await store.purgeOnly([{ cid: b.cid, size: b.bytes.length }])
          assert.deepEqual(world.packs(b), [])
        })
        machine.inject = () => undefined
        machine.device(1).isAttached = true
        await audit
      })()
    }
  },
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
    const [{ file, offset, path }, { index }] = [locate(world, a), world.machine]
    await world.delete([b])
    await world.machine.stop()
    file.flipBit(8 * (offset + 10))
    const sums = { indexed: file.bytes.length, live: 0, used: 0, marked: 0 }
    index.restore([...index.backUp(), [putPack(basename(path, '.car'), sums)]])
    assert(await world.run('compact'))
    assert.notEqual(locate(world, a).path, path)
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
    assert(await world.run('audit'))
    assert(await world.run('compact'))
  }),
  'reports a corrupt block that compaction finds': scenario({}, async (world) => {
    await prepareCompaction(world)
    world.damage('corrupt a', () => locate(world, a).file.flipBit(800))
    world.machine.delay = ({ name }) => name === 'index read' || name === 'size' ? 0 : 10
    const compaction = world.run('compact')
    for (let time = 0; time < 1000; time += 5) await Promise.all([world.checkPins(), world.machine.clock.sleep(5)])
    assert(await compaction)
    assert.equal(await world.machine.use((store) => store.has(a.cid)), false)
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
    world.machine.inject = ({ name }) => name === 'sync' ? 'ENOSPC' : undefined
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
    await world.run('compact')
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
  'syncs a pack that was just copied into the store': scenario({ hasRecords: false }, async (world) => {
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
  'keeps a block that is read wrongly, also across a restart, and finds it intact later': scenario(
    {},
    async (world) => {
      await prepareCompaction(world)
      const [{ machine }, { path }] = [world, locate(world, a)]
      readWrongly(world, a)
      assert.deepEqual(await available(world, [a, b]), [b])
      for (const method of ['audit', 'compact', 'maintain', 'maintain'] as const) assert(await world.run(method))
      machine.crash('kill')
      assert.equal(await machine.use((store) => store.has(a.cid)), false)
      assert.match(await problems(world), /^1 block in .*disk0 cannot be read correctly/)
      assert.equal(locate(world, a).path, path)
      machine.fs.misread = undefined
      await world.run('maintain')
      assert(await machine.use((store) => store.has(a.cid)))
      assert.equal(await problems(world), '')
    }
  ),
  'keeps a pack that compaction reads wrongly, and compacts the others': scenario({}, async (world) => {
    await world.add([a, b, c, d, ...many.slice(0, 1)])
    await world.delete([c, d])
    await world.machine.stop()
    const { path } = locate(world, a)
    readWrongly(world, a)
    assert(await world.run('compact'))
    assert.deepEqual([locate(world, a).path, world.packs(d)], [path, []])
    world.machine.fs.misread = undefined
  }),
  'compacts a pack as soon as its damaged block has a new copy': scenario({}, async (world) => {
    await prepareCompaction(world)
    world.damage('corrupt a', () => locate(world, a).file.flipBit(800))
    assert(await world.run('compact') && world.packs(c).length === 1)
    await world.add([a])
    assert(await world.run('compact') && world.packs(c).length === 0)
  }),
  'finds the blocks that the rebuild of the index has read wrongly': scenario({}, async (world) => {
    await prepareCompaction(world)
    await world.replaceIndex()
    readWrongly(world, a)
    for (let hour = 0; hour < 20; hour++) {
      assert(await world.run('maintain') && await world.run('compact'))
      await world.machine.clock.sleep(3_600_000)
    }
    world.machine.fs.misread = undefined
    await world.machine.clock.sleep(86_400_000)
    await world.run('maintain')
    assert(await world.machine.use((store) => store.has(a.cid)))
  }),
  'keeps a block without an entry that compaction reads wrongly': scenario({}, async (world) => {
    await prepareCompaction(world)
    const { index } = world.machine
    index.restore(index.backUp().map((batch) => batch.filter(({ key }) => !key.startsWith('at/'))))
    readWrongly(world, a)
    assert(await world.run('compact'))
    world.machine.fs.misread = undefined
  }),
  'discards a torn write after it has read the same bytes for a day': scenario({}, async (world) => {
    await prepareCompaction(world)
    await world.machine.stop()
    const { file, path } = locate(world, a)
    file.write(recordOf(d).subarray(0, 60), file.bytes.length)
    await world.run('maintain')
    assert.deepEqual([locate(world, a).path, await problems(world)], [path, ''])
    await world.machine.clock.sleep(86_400_000)
    await world.run('maintain')
    assert(!world.machine.device(0).files.has(path))
  }),
  'does not write wrong reads back after a crash': scenario({}, async (world) => {
    await world.add([a])
    await world.add([b], { sync: false })
    world.machine.crash('kill')
    readWrongly(world, b)
    await world.run('maintain')
    world.machine.fs.misread = undefined
    await world.verify()
    assert.deepEqual(await available(world, [a, b]), [a, b])
  }),
  'erases next to a damaged block, and copies that unchanged': scenario({}, async (world) => {
    await prepareCompaction(world)
    const { file, offset } = locate(world, a)
    world.damage('corrupt a', () => file.flipBit(800))
    const damaged = file.bytes.subarray(offset, offset + recordOf(a).length).subarray(-a.bytes.length)
    assert(await world.delete([b], { erase: true }))
    assert.equal(world.packs().filter(([, { durable }]) => durable.includes(damaged)).length, 1)
    assert.equal((await world.machine.use((store) => store.peekDamaged(a.cid)))?.size, a.bytes.length)
  }),
  'fails to erase next to a block of which no two reads agree': scenario({}, async (world) => {
    await prepareCompaction(world)
    assert(await world.delete([b]))
    readWrongly(world, a)
    let reads = 0
    // The scan and the search of the index read the same wrong bit. The two reads for the copy differ.
    world.machine.inject = ({ name }) => name === 'read' && ++reads === 3 ? 'wrong' : undefined
    assert(!await world.run('purge'))
    world.machine.fs.misread = undefined
    world.machine.inject = () => undefined
  }),
  'rewrites only the packs that hold an erased block': scenario({}, async (world) => {
    await world.add([a, b, c, d, ...many.slice(0, 1)])
    await world.delete([b])
    const { path } = locate(world, a)
    assert(await world.delete([d], { erase: true }))
    assert.equal(locate(world, a).path, path)
  }),
  'keeps the source of a damaged block when its disk is emptied': scenario(two, async (world) => {
    await useBothDisks(world)
    const { machine } = world
    readWrongly(world, b)
    await machine.use((store) => store.setDisks(machine.disks.map((disk, at) => ({ ...disk, isDraining: at === 1 }))))
    await world.run('maintain')
    assert.match(await problems(world), /cannot compact .*disk1.*: 1 block is damaged or unreadable/)
    machine.fs.misread = undefined
    await machine.clock.sleep(10_000)
    await world.run('maintain')
    assert(locate(world, b).path.startsWith(machine.device(0).root) && await problems(world) === '')
  }),
  'keeps a pack that is read wrongly when its disk is emptied without an index': scenario(two, async (world) => {
    await useBothDisks(world)
    const { machine } = world
    await world.replaceIndex()
    machine.disks = machine.disks.map((disk, at) => ({ ...disk, isDraining: at === 1 }))
    readWrongly(world, b)
    await world.run('maintain')
    assert.match(await problems(world), /cannot compact .*disk1.*no intact block/)
    assert(await machine.use((store) => store.isInDoubt()))
    machine.fs.misread = undefined
  }),
  'writes to the other disk while one rejects writes, and returns to it': scenario(two, async (world) => {
    await useBothDisks(world)
    const { machine } = world
    const freeBefore = await machine.use((store) => store.diskFree()) ?? 0n
    const isWrite = (name: string): boolean => ['create', 'write', 'sync', 'unlink'].includes(name)
    machine.inject = ({ name, path }) => isWrite(name) && path.startsWith(machine.device(1).root) ? 'EIO' : undefined
    assert(await world.add([c]) && await world.run('maintain'))
    assert.match(await problems(world), /^\S*disk1 is not writable \(EIO\)/)
    assert((await machine.use((store) => store.diskFree()) ?? 0n) < 0.6 * Number(freeBefore))
    assert.deepEqual(await available(world, [a, b, c]), [a, b, c])
    machine.inject = () => undefined
    await world.run('maintain')
    assert.equal(await problems(world), '')
  }),
  'works while an empty disk hangs, and uses it when it responds': scenario({ disks: [40_000] }, async (world) => {
    const { machine } = world
    await world.add([a, b])
    const added = machine.mount(80_000)
    await machine.use((store) => store.setDisks([...machine.disks, added]))
    machine.delay = ({ path }) => path.startsWith(added.folder) ? 600_000 : 0
    const hungCalls: string[] = []
    machine.inject = ({ name, path }) => void (path.startsWith(added.folder) && hungCalls.push(name))
    world.disturb()
    for (let poll = 0; poll < 50; poll++) {
      void world.run('maintain')
      await machine.clock.sleep(2000)
    }
    assert.match(await problems(world), /^\S*disk1 does not respond/)
    const startedAt = machine.clock.now()
    assert(await world.add([c]) && await world.run('diskFree') && await world.delete([b], { erase: true }))
    assert.equal(machine.clock.now(), startedAt)
    machine.delay = () => 0
    await machine.clock.sleep(1_200_000)
    // Each hung call has occupied a thread.
    assert.deepEqual(hungCalls, ['space', 'list'])
    await world.run('maintain')
    assert.equal(await problems(world), '')
  }),
  'does not write to an idle disk': scenario(two, async (world) => {
    await useBothDisks(world)
    await world.run('maintain')
    const calls = new Set<string>()
    world.machine.inject = ({ name, path }) => void (path.startsWith(world.machine.device(0).root) && calls.add(name))
    await world.add([c])
    for (let poll = 0; poll < 3; poll++) await world.run('maintain')
    assert.deepEqual([...calls].filter((name) => name !== 'size'), ['space'])
    world.machine.inject = () => undefined
  }),
  'records the blocks of a disk that is newer than the records, and of no other': scenario(two, async (world) => {
    const { machine } = world
    await useBothDisks(world)
    await world.run('maintain')
    const [records, index] = [machine.records.backUp(), machine.index.backUp()]
    await world.add([c])
    machine.crash('kill')
    machine.records.restore(records)
    machine.index.restore(index)
    assert.deepEqual(await unclaimed(world), [b, c])
  }),
  'records the blocks of a newer disk that the first scan has read wrongly': scenario({}, async (world) => {
    await world.add([a, b])
    await world.replaceIndex()
    world.machine.records.restore([])
    readWrongly(world, a)
    assert.deepEqual(await unclaimed(world), [b])
    world.machine.fs.misread = undefined
    world.machine.crash('kill')
    assert.deepEqual(await unclaimed(world), [a, b])
  }),
  'finds the disk newer if a pin has only reused its blocks': scenario({}, async (world) => {
    await world.add([a])
    await world.machine.stop()
    const records = world.machine.records.backUp()
    await world.machine.use((store) => store.reuse(a.cid).then(() => store.sync()))
    world.machine.crash('kill')
    world.machine.records.restore(records)
    assert.deepEqual(await unclaimed(world), [a])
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
  const blocks = await Promise.all([testBlock('first', 10), packAsBlock('p'), testBlock('last', 11)])
  const bits = 8 * Buffer.concat([packHeader, ...blocks.map(recordOf)]).length
  for (let bit = 0; bit < bits; bit++) {
    await scenario({ storageMax: 1e9 }, async (world) => {
      // Only the first block has no checksum.
      world.machine.minChecksumSize = 11
      await world.add([...blocks, a])
      await world.delete([a])
      world.damage(`flip bit ${bit}`, () => locate(world, a).file.flipBit(bit))
      if (losesIndex) await world.replaceIndex()
      for (const block of blocks) await world.read(block, 'getServed')
      assert(await world.run('purge'))
    })()
  }
}
