/** Tests which part of an MFS `import-kubo` keeps, and which versions it regards as its own. */
import type { CID } from 'multiformats/cid'
import { expect, test } from 'vitest'
import { completePart } from '../../../../../node/commands/ctl/import-kubo/complete-part.ts'
import { importedExtent, importRequest } from '../../../../../node/commands/ctl/import-kubo/mfs-versions.ts'
import { cidMaker } from '../../../../../src/content/adder/cid-maker.ts'
import { putDirectory } from '../../../../../src/content/adder/directory.ts'
import type { Linked } from '../../../../../src/content/adder/linked.ts'
import { directoryLinks } from '../../../../../src/content/ipfs/dag/content-reader.ts'
import { unixFsNode } from '../../../../../src/content/ipfs/dag/unixfs-node.ts'
import { defaultSettings } from '../../../../../src/content/versions/history.ts'
import type { NameVersion } from '../../../../../src/content/versions/names.ts'
import { IncompleteFileError } from '../../../../../src/features/backup/archive.ts'
import type { Block } from '../../../../../src/model/blocks/connector.ts'
import { defaultPinOptions } from '../../../../../src/model/pin/pin.ts'
import { seededRandom } from '../../../../doubles/random.ts'

function newStore () {
  const blocks = new Map<string, Uint8Array>()
  const cidOf = cidMaker({ pin: defaultPinOptions, cidVersion: 1 })
  const put = ({ cid, bytes }: Block): undefined => void blocks.set(cid.toString(), bytes)
  const get = async (cid: CID): Promise<Uint8Array> =>
    blocks.get(cid.toString()) ?? await Promise.reject(new IncompleteFileError('missing'))
  const file = async (text: string): Promise<Linked> => {
    const bytes = new TextEncoder().encode(text)
    const cid = await cidOf(0x55, bytes)
    put({ cid, bytes })
    return { cid, size: bytes.length }
  }
  /** Returns the CID of each file and folder by its path. Rejects if a block is missing. */
  const list = async (cid: CID, path = '', found = new Map<string, string>()): Promise<Map<string, string>> => {
    found.set(path, cid.toString())
    const node = unixFsNode(cid, await get(cid))
    if (node.kind !== 'directory' && node.kind !== 'shard') return found
    for await (const link of directoryLinks(node, get, {})) await list(link.cid, `${path}/${link.name}`, found)
    return found
  }
  const folder = async (entries: ReadonlyMap<string, Linked>) => await putDirectory(entries, { put, cidOf })
  return { blocks, get, put, file, folder, list }
}

test('keeps the CID of every complete entry, and lists every other one', async () => {
  for (let seed = 0; seed < 50; seed++) {
    const [store, random] = [newStore(), seededRandom(seed)]
    const build = async (path: string, depth: number): Promise<Linked> => {
      if (depth === 3 || (depth > 0 && random() < 0.5)) return await store.file(path)
      const entries = new Map<string, Linked>()
      for (const name of 'abc') entries.set(name, await build(`${path}/${name}`, depth + 1))
      return await store.folder(entries)
    }
    const { cid: root } = await build('', 0)
    const before = await store.list(root)
    const lost = [...before].filter(() => random() < 0.1)
    for (const [, cid] of lost) store.blocks.delete(cid)

    const { cid, gaps } = await completePart(root, store, {})
    const after = cid === undefined ? new Map<string, string>() : await store.list(cid)
    const isWithin = (path: string, folder: string): boolean => `${path}/`.startsWith(`${folder.replace(/^\/$/, '')}/`)
    for (const [path, old] of before) {
      const isComplete = !lost.some(([each]) => isWithin(path, each) || isWithin(each, path))
      expect(after.get(path) === old, `seed ${seed}, ${path}`).toBe(isComplete)
      const isListed = gaps.some((gap) => isWithin(path, gap.path))
      if (path !== '') {
        expect(isListed || gaps.some((gap) => isWithin(gap.path, path)) && !after.has(path), `seed ${seed}, ${path}`)
          .toBe(!after.has(path))
      }
    }
  }
})

test('keeps the entries of a sharded folder that can still be listed', async () => {
  const store = newStore()
  const file = await store.file('text')
  const names = Array.from({ length: 1000 }, (_, number) => String(number).padEnd(250, '.'))
  const { cid: root } = await store.folder(new Map(names.map((name) => [name, file])))
  const node = unixFsNode(root, await store.get(root))
  const shard = node.kind === 'shard' ? node.links.find(({ name }) => name.length === 2) : undefined
  store.blocks.delete(String(shard?.cid))

  const { cid = root, gaps } = await completePart(root, store, {})
  expect(gaps).toEqual([{ path: '/', cid: root.toString(), reason: expect.stringContaining('cannot be listed') }])
  expect((await store.list(cid)).size).toSatisfy((count: number) => count > 980 && count < 1000)
})

const [complete, partial] = [importRequest('kubo', 'complete'), importRequest('kubo', 'partial')]

// Each history is oldest first, and has one version every 10 ms.
test.for(
  [
    ['a marked version', [['a', complete]], [], 'complete'],
    ['a partial version with new settings', [['a', partial], ['a', 'user']], [], 'partial'],
    ['an edit', [['a', complete], ['b', 'user']], [['a', 5]], undefined],
    ['a rollback', [['a', complete], ['b', 'user'], ['a', 'user']], [['a', 5]], undefined],
    ['a version from another kubo', [['a', importRequest('other', 'complete')]], [['a', 5]], undefined],
    ['a version of 0.5.0', [['a', 'random'], ['b', 'random']], [['a', 5], ['b', 15]], 'complete'],
    ['a version without any evidence', [['a', 'random']], [], undefined]
  ] as const
)('recognizes %s', ([, history, removals, expected]) => {
  const versions = history.map(([content, request], at): NameVersion => (
    {
      ...defaultSettings,
      name: 'files',
      cid: `${at}`,
      content,
      request,
      number: at * 10,
      size: 1,
      author: '',
      seen: {},
      shared: false
    }
  )).reverse()
  const current = { ...versions[0] as NameVersion }
  const removed = removals.map(([cid, removedAt]) => ({ cid, removedAt }))
  expect(importedExtent({ name: 'files', current, conflicts: [], versions }, current, ['kubo'], removed)).toBe(expected)
})
