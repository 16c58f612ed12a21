/** Tests the names and the limits of ZIP archives. `pin-content.spec.ts` checks the files in a downloaded archive. */
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import type { ZipEntry, ZipSource } from '../../../../src/api/zip.ts'
import { zipOf } from '../../../../src/api/zip.ts'
import { isWindowsName } from '../../../../src/content/ipfs/dag/portable-names.ts'
import { storedName } from '../../content/ipfs/dag/stored-name.ts'
import { bytesOf } from '../memory-cluster.ts'

const file = (name: string, size = 3n): ZipEntry => ({ name, cid: 'file', size, isDirectory: false })
const folder = (name: string): ZipEntry => ({ name, cid: 'root', size: 0n, isDirectory: true })

/** A source in which every folder has these entries, and every file has three bytes. */
const sourceOf = (...entries: readonly ZipEntry[]): ZipSource => ({
  list: async () => await Promise.resolve({ entries }),
  read: async () => await Promise.resolve({ content: [Uint8Array.of(1, 2, 3)] })
})

test('has the announced size, and keeps every file inside the folder', async () => {
  const { size, content } = await zipOf('root', '..', sourceOf(file('..'), file('../a'), file('..\\b')))
  const bytes = await bytesOf(content)
  expect(BigInt(bytes.length)).toBe(size)
  const text = new TextDecoder().decode(bytes).replaceAll(/~[\da-f]{8}/g, '')
  expect(new Set(text.match(/\._\/[._ab]+/g))).toEqual(new Set(['._/._', '._/.._a', '._/.._b']))
})

test('has the stored dates and modes, as far as the format can represent them', async () => {
  const seconds = new Date(2020, 4, 17, 10, 30, 20).getTime() / 1000
  const stored = { dated: { mode: 0o4750, mtime: seconds }, early: { mode: 0o600, mtime: -5 } }
  const { content } = await zipOf('root', 'x', {
    list: async () =>
      await Promise.resolve({
        mode: 0o700,
        mtime: seconds,
        entries: ['dated', 'early'].map((cid) => ({ ...file(cid), cid }))
      }),
    read: async (cid) =>
      await Promise.resolve({ ...stored[cid === 'dated' ? cid : 'early'], content: [Uint8Array.of(1, 2, 3)] })
  })
  const bytes = await bytesOf(content)
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length)
  const index = [...bytes.keys()].filter((at) => at + 46 <= bytes.length && view.getUint32(at, true) === 0x02014b50)
  const [date, time] = [40 << 9 | 5 << 5 | 17, 10 << 11 | 30 << 5 | 10]
  expect(index.map((at) => [14, 12, 40].map((offset) => view.getUint16(at + offset, true)))).toEqual([
    [date, time, 0o40700],
    [date, time, 0o100750],
    [1 << 5 | 1, 0, 0o100600]
  ])
})

/** Returns the names that the entries of a folder get in its archive. */
async function namesInArchive (names: readonly string[]): Promise<readonly string[]> {
  const paths: string[] = []
  await zipOf('root', 'x', { ...sourceOf(...names.map((name) => file(name))), onEntry: (path) => paths.push(path) })
  return paths.map((path) => path.slice('x/'.length))
}

test('renames only the entries that Windows would reject or confuse, as `get` does', async () => {
  expect(await namesInArchive(['a:b.txt', 'aux.c', 'README', 'Readme', 'a/b', 'a_b', 'caf\udce9', '😀'])).toEqual([
    'a_b~d3d4fb6d.txt',
    expect.stringMatching(/^_aux~\w{8}\.c$/),
    'README',
    expect.stringMatching(/^Readme~\w{8}$/),
    expect.stringMatching(/^a_b~\w{8}$/),
    'a_b',
    'caf\udce9',
    '😀'
  ])
  await expect(namesInArchive(Array.from({ length: 200 }, () => 'a'))).rejects.toThrow('have the same name')
})

test('gives each entry a name of its own that Windows allows', async () => {
  await fc.assert(
    fc.property(fc.array(fc.oneof(storedName, fc.constantFrom('', '.', '..', 'a/b'))), async (stored) => {
      // A folder that was extracted and added again has entries that are named like the substitutes.
      const names = await namesInArchive([...stored, ...await namesInArchive(stored)])
      expect(names.filter((name) => name === '' || !isWindowsName(name.toWellFormed()))).toEqual([])
      expect(new Set(names.map((name) => name.normalize().toLowerCase())).size).toBe(2 * stored.length)
    }),
    { seed: 1 }
  )
})

test.each([2n, 4n])('fails if a file does not have its listed size of %s bytes', async (size) => {
  const { content } = await zipOf('root', 'x', sourceOf(file('a', size)))
  await expect(bytesOf(content)).rejects.toThrow(`x/a does not have the ${size} bytes`)
})

test('refuses a tree that is too wide or too deep', async () => {
  await expect(zipOf('root', 'x', sourceOf(folder('a'), folder('b')))).rejects.toThrow('more than 65535 entries')
  await expect(zipOf('root', 'x', sourceOf(folder('a')))).rejects.toThrow('a path is longer than 1024')
})
