import { expect, it } from 'vitest'
import { collect } from '../../contract/values.ts'
import { factor, minute, scripted } from './scripted.ts'
import { SimBackup } from './workloads/backup.ts'
import { createFile } from './workloads/files.ts'

const kinds = ['recursive', 'sharded'] as const

it.for(kinds)('keeps the blocks of a restored %s file through collections that precede its pin', async (kind) => {
  const [backup, file] = [new SimBackup(), await createFile(1, kind)]
  await scripted({ peers: 2 }, async (script, a) => {
    await script.add(a, file, factor(2))
    expect(await script.run(backup.save(a.peer, file))).toBe(true)
  })
  await scripted(
    { peers: 2, crdt: { batching: { maxBatchSize: 100, maxBatchAge: 3 * minute } } },
    async (script, a) => {
      const restoring = backup.restore(a.peer, file)
      for (let round = 0; round < 4; round++) {
        await script.wait(2 * minute)
        await script.collectGarbage()
      }
      expect([await restoring, script.copies(file)]).toEqual(['restored', 2])
    }
  )
})

it.for(kinds)('repairs a %s file whose copies are all damaged, without changing a pin', async (kind) => {
  const [backup, file] = [new SimBackup(), await createFile(1, kind)]
  await scripted({ peers: 2 }, async (script, a, b) => {
    await script.add(a, file, factor(2))
    await script.run(backup.save(a.peer, file))
    await script.wait(minute)
    const before = await script.run(collect(a.peer.pins()))
    for (const { ipfs } of [a, b]) ipfs.blocks.corrupt(file.blocks[0] ?? '')
    for (const { ipfs: { peer } } of [a, b]) await script.run(collect(peer.verify({ full: true, repair: true })))
    expect([script.copies(file), await script.run(backup.restore(a.peer, file))]).toEqual([0, 'repaired'])
    await script.wait(minute)
    expect([script.copies(file), await script.run(backup.restore(a.peer, file))]).toEqual([2, 'exists'])
    expect(await script.run(collect(a.peer.pins()))).toEqual(before)
  })
})

it('keeps the blocks of small files that are restored together through collections that precede their pins', async () => {
  const [backup, files] = [new SimBackup(), await Promise.all([1, 2, 3, 4, 5].map((at) => createFile(at, 'direct')))]
  await scripted({ peers: 2 }, async (script, a) => {
    for (const file of files) {
      await script.add(a, file, factor(2))
      await script.run(backup.save(a.peer, file))
    }
  })
  await scripted({ peers: 2, crdt: { batching: { maxBatchSize: 2, maxBatchAge: 3 * minute } } }, async (script, a) => {
    const restoring = backup.restoreSmall(a.peer)
    for (let round = 0; round < 5; round++) {
      await script.wait(2 * minute)
      await script.collectGarbage()
    }
    expect([await restoring, files.map((file) => script.copies(file))]).toEqual([files, files.map(() => 2)])
  })
})
