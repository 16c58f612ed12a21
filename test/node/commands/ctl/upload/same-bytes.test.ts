/** Tests the comparison of a local file with stored files of any shape. */
import * as fc from 'fast-check'
import { symlink, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, it, vi } from 'vitest'
import { hasSameBytes } from '../../../../../node/folders/disk/same-bytes.ts'
import type { AddOptions } from '../../../../../src/content/adder/adder.ts'
import { UnixFsImport } from '../../../../../src/content/adder/unixfs-import.ts'
import type { BlockGet } from '../../../../../src/content/ipfs/dag/resolve.ts'
import { defaultPinOptions } from '../../../../../src/model/pin/pin.ts'
import { temporaryFolder } from '../../../temporary-folder.ts'

async function store (bytes: Uint8Array, options: Partial<AddOptions> = {}) {
  const blocks = new Map<string, Uint8Array>()
  const importer = new UnixFsImport(
    { pin: defaultPinOptions, ...options },
    (block) => void blocks.set(block.cid.toString(), block.bytes),
    () => undefined
  )
  const content = (async function* () {
    yield bytes
  })()
  const { cid } = await importer.file({ kind: 'file', path: 'a', content, mode: 0o640 })
  return { cid, blockGet: vi.fn<BlockGet>(async (each) => blocks.get(each.toString()) ?? new Uint8Array()) }
}

it('finds the same bytes in any layout, and notices any difference', async () => {
  const path = join(await temporaryFolder(), 'file')
  const options = fc.record({
    cidVersion: fc.constantFrom(0, 1),
    rawLeaves: fc.boolean(),
    layout: fc.constantFrom('balanced', 'trickle'),
    chunker: fc.constantFrom('size-1', 'size-7', 'size-1000'),
    preserveMode: fc.boolean()
  })
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 400, size: 'max' }), options, fc.nat(), async (bytes, given, at) => {
      const { cid, blockGet } = await store(bytes, { ...given, rawLeaves: given.rawLeaves && !given.preserveMode })
      const flipped = bytes.map((byte, index) => index === at % bytes.length ? byte ^ 1 : byte)
      for (const local of [bytes, flipped, bytes.subarray(0, -1), Uint8Array.of(...bytes, 0)]) {
        await writeFile(path, local)
        expect(await hasSameBytes(path, cid, blockGet)).toBe(Buffer.from(local).equals(bytes))
      }
    }),
    { seed: 1, numRuns: 40 }
  )
})

it('downloads no leaf of a file that kubo would add, and passes on its metadata', async () => {
  const [path, bytes] = [join(await temporaryFolder(), 'file'), new Uint8Array(600_000).fill(1)]
  await writeFile(path, bytes)
  const { cid, blockGet } = await store(bytes, { preserveMode: true })
  expect(await hasSameBytes(path, cid, blockGet, { matchesMetadata: ({ mode }) => mode === 0o640 })).toBe(true)
  expect(blockGet).toHaveBeenCalledOnce()
  expect(await hasSameBytes(path, cid, blockGet, { matchesMetadata: () => false })).toBe(false)
})

it('does not follow a symbolic link, or take a folder for a file', async () => {
  const [folder, { cid, blockGet }] = [await temporaryFolder(), await store(new Uint8Array())]
  await writeFile(join(folder, 'file'), '')
  await symlink('file', join(folder, 'link'))
  await expect(hasSameBytes(join(folder, 'link'), cid, blockGet)).rejects.toThrow('link')
  expect(await hasSameBytes(folder, cid, blockGet)).toBe(false)
})
