import type { CID } from 'multiformats/cid'
import { expect, it } from 'vitest'
import { FolderEdit } from '../../../../src/content/adder/folder-edit.ts'
import { dagSize } from '../../../../src/content/ipfs/dag/dag-size.ts'
import { importFolder } from '../../../../src/features/publishing/import-content.ts'
import { SharedContentCheck } from '../../../../src/features/publishing/shared-content.ts'
import { RandomSource } from '../../../chaos/simulation/scenario.ts'
import { each } from '../../../contract/ipfs-connector.ts'
import { added, entriesOf, type Files, isWithin, moved } from '../../content/versions/versions.ts'

async function stored (files: Files) {
  const { cid, blocks } = await added(files)
  const byCid = new Map(blocks.map((block) => [block.cid.toString(), block.bytes]))
  const blockGet = async (wanted: CID): Promise<Uint8Array> => byCid.get(wanted.toString()) ?? expect.unreachable()
  return { cid, size: dagSize(cid, await blockGet(cid)) ?? 0, blockGet }
}

/** Returns the CID after the edit, and the number of blocks that it wrote. */
async function edited (before: Files, files: Files, remove: readonly string[] = []): Promise<[string, number]> {
  const folder = new FolderEdit(await stored(before))
  for (const path of remove) await folder.remove(path)
  let written = 0
  const { cid } = await importFolder(folder, each(entriesOf(files)), () => void written++, {})
  return [cid.toString(), written]
}

const cidOf = async (files: Files): Promise<string> => (await added(files)).cid.toString()

function randomFiles (dice: RandomSource): Files {
  const files: Record<string, string | null> = {}
  for (let count = dice.below(8); count > 0; count--) {
    let parent = ''
    while (dice.chance(0.5)) files[(parent += dice.of(['a/', 'ü/', '\udce9/'])).slice(0, -1)] = null
    files[`${parent}${dice.below(3)}.txt`] = dice.of(['', 'one', 'two'])
  }
  return files
}

it('gives the same CID as adding the resulting folder', async () => {
  for (let seed = 1; seed <= 100; seed++) {
    const dice = new RandomSource(seed)
    const [before, files] = [randomFiles(dice), randomFiles(dice)]
    const remove = Object.keys(before).filter(() => dice.chance(0.25)).sort().reverse()
    const left = Object.entries(before).filter(([path]) => !remove.some((gone) => `${path}/`.startsWith(`${gone}/`)))
    const [cid] = await edited(before, files, remove)
    expect(cid, `seed ${seed}`).toBe(await cidOf({ ...Object.fromEntries(left), ...files }))
  }
})

it('moves as a model does, and refuses to overwrite or to move a folder into itself', async () => {
  const outcomes = new Set<boolean>()
  for (let seed = 1; seed <= 100; seed++) {
    const dice = new RandomSource(seed)
    let files = randomFiles(dice)
    const folder = new FolderEdit(await stored(files))
    for (let step = 0; step < 3; step++) {
      const from = dice.of([...Object.keys(files), 'missing'])
      const parent = dice.of(['', ...Object.keys(files).flatMap((path) => files[path] === null ? `${path}/` : [])])
      const to = parent + dice.of(['a', 'ü', 'new', '0.txt'])
      const isValid = from in files && !(to in files) && !isWithin(to, from)
      outcomes.add(isValid)
      expect(await folder.move(from, to).then(() => true, () => false), `seed ${seed}`).toBe(isValid)
      if (isValid) files = moved(files, from, to)
    }
    const { cid } = await importFolder(folder, each([]), () => undefined, {})
    expect(cid.toString(), `seed ${seed}`).toBe(await cidOf(files))
  }
  expect(outcomes.size).toBe(2)
})

/** One more entry turns this directory into a sharded one. */
const full = Object.fromEntries(Array.from({ length: 1024 }, (_, index) => [`${index}`.padEnd(220, '-'), '']))

it('shards a directory that grows, and flattens it again', async () => {
  const [grown, written] = await edited(full, { more: '' })
  expect(grown).toBe(await cidOf({ ...full, more: '' }))
  expect(written).toBeGreaterThan(100)
  expect(await edited({ ...full, more: '' }, {}, ['more'])).toEqual([await cidOf(full), 1])
})

it('moves a sharded directory without building it again, and moves an entry out of one', async () => {
  const before = Object.fromEntries(Object.keys({ ...full, a: '', b: '' }).map((name) => [`large/${name}`, '']))
  const base = await stored(before)
  for (const [from, isRebuilt] of [['large', false], ['large/a', true]] as const) {
    const folder = new FolderEdit(base)
    await folder.move(from, 'moved')
    let written = 0
    const { cid } = await importFolder(folder, each([]), () => void written++, {})
    expect([cid.toString(), written > 1]).toEqual([await cidOf(moved(before, from, 'moved')), isRebuilt])
  }
})

it('finds a dotfile in a sharded directory', async () => {
  const { cid, blockGet } = await stored({ ...full, 'app/.env': '' })
  await expect(new SharedContentCheck('docs', []).stored('', cid, blockGet, {})).rejects.toThrow('"app/.env"')
})

it('writes only the directories along the changed path', async () => {
  const before = { 'a/b/c': '1', 'a/d/e': '2', 'f/g': '3' }
  expect((await edited(before, { 'a/b/c': '4' }))[1]).toBe(4)
  expect(await edited(before, {})).toEqual([await cidOf(before), 0])
})

it('refuses an edit that would lose a file, or that does not match the folder', async () => {
  const before = { 'a/b': '1' }
  await expect(edited(before, { a: '2' })).rejects.toThrow('"a" is a folder')
  await expect(edited(before, { 'a/b/c': '2' })).rejects.toThrow('"a/b" is not a folder')
  await expect(edited(before, { c: '2', './c': '3' })).rejects.toThrow('two different files')
  await expect(edited(before, {}, ['c'])).rejects.toThrow('does not exist')
  await expect(edited(before, {}, ['/'])).rejects.toThrow('does not exist')
})
