/** Tests that an edit which stores attributes shares the leaves of the file that it replaces. */
import * as fc from 'fast-check'
import { expect, it } from 'vitest'
import { toArray } from '../../../../src/base/async/to-array.ts'
import { concat } from '../../../../src/base/encoding/bytes.ts'
import type { AddEntry, AddOptions } from '../../../../src/content/adder/adder.ts'
import type { PutBlock } from '../../../../src/content/adder/directory.ts'
import { FolderEdit } from '../../../../src/content/adder/folder-edit.ts'
import { UnixFsImport } from '../../../../src/content/adder/unixfs-import.ts'
import { readContent } from '../../../../src/content/ipfs/dag/content-reader.ts'
import type { BlockGet } from '../../../../src/content/ipfs/dag/resolve.ts'
import { importFolder } from '../../../../src/features/publishing/import-content.ts'
import { defaultPinOptions } from '../../../../src/model/pin/pin.ts'

async function* each<T> (items: Iterable<T>): AsyncGenerator<T> {
  yield* items
}

/** Returns a file entry whose content arrives in pieces of `step` bytes. */
const fileOf = (bytes: Uint8Array, mtimeNs: bigint, step = 100): AddEntry => ({
  kind: 'file',
  path: 'file',
  mtimeNs,
  content: each(Array.from({ length: bytes.length / step + 1 }, (_, at) => bytes.subarray(at * step, (at + 1) * step)))
})

/** Stores a folder with one file as `add` would. `replace` edits it, and returns the file and its new blocks. */
async function stored (bytes: Uint8Array, options: Omit<AddOptions, 'pin'>) {
  const blocks = new Map<string, Uint8Array>()
  const put: PutBlock = ({ cid, bytes: block }) => void blocks.set(cid.toString(), block)
  const blockGet: BlockGet = async (cid) => blocks.get(cid.toString()) ?? await Promise.reject(new Error('missing'))
  const adder = new UnixFsImport({ ...options, pin: defaultPinOptions, wrapWithDirectory: true }, put, () => undefined)
  await adder.add(fileOf(bytes, 1n))
  const [cid] = await adder.finish()
  if (cid === undefined) throw new Error('nothing was added')
  async function replace (entry: AddEntry) {
    const before = blocks.size
    const folder = new FolderEdit(cid && { cid, size: 0, blockGet })
    const root = await importFolder(folder, each([entry]), put, { preserveMtime: true }, () => undefined)
    const added = blocks.size - before
    await folder.finish(put, () => root.cid)
    const file = await readContent(`/ipfs/${root.cid}/file`, blockGet)
    if (file.kind !== 'file') throw new Error('the entry is not a file')
    return { added, mtime: file.mtime, bytes: concat(await toArray(file.content())) }
  }
  return { blocks, replace }
}

const layouts = fc.record({
  chunker: fc.constantFrom('size-64', 'size-333', ''),
  layout: fc.constantFrom(undefined, 'trickle' as const),
  maxFileLinks: fc.constantFrom(undefined, 3),
  cidVersion: fc.constantFrom(0 as const, 1 as const)
})
const contents = fc.uint8Array({ maxLength: 2000, size: 'max' })
const steps = fc.integer({ min: 1, max: 700 })

it('writes only a new root for the same bytes, whatever their layout', async () => {
  await fc.assert(fc.property(contents, layouts, steps, async (bytes, options, step) => {
    const { replace } = await stored(bytes, options)
    expect(await replace(fileOf(bytes, 2_000_000_000n, step))).toEqual({ added: 1, mtime: 2, bytes })
  }))
})

it('stores the uploaded bytes if they differ anywhere, or are shorter or longer', async () => {
  const tails = fc.uint8Array({ maxLength: 3 })
  await fc.assert(
    fc.property(contents, layouts, steps, fc.nat(2100), tails, async (old, options, step, at, tail) => {
      const { replace } = await stored(old, { ...options, preserveMtime: true })
      for (const rest of [new Uint8Array(), old.subarray(at + tail.length)]) {
        const bytes = concat([old.subarray(0, at), tail, rest])
        expect(await replace(fileOf(bytes, 2_000_000_000n, step))).toMatchObject({ mtime: 2, bytes })
      }
    })
  )
})

it('replaces a file that has lost a leaf', async () => {
  const bytes = Uint8Array.from({ length: 1000 }, (_, at) => at % 251)
  const { blocks, replace } = await stored(bytes, { chunker: 'size-100' })
  blocks.delete([...blocks.keys()][5] ?? '')
  expect(await replace(fileOf(bytes, 2_000_000_000n))).toMatchObject({ mtime: 2, bytes })
})
