/** Tests the limits of ZIP archives. `pin-content.spec.ts` checks the files in a downloaded archive. */
import { expect, test } from 'vitest'
import type { ZipEntry, ZipSource } from '../../../src/api/zip.ts'
import { zipOf } from '../../../src/api/zip.ts'
import { bytesOf } from './memory-cluster.ts'

const file = (name: string, size = 3n): ZipEntry => ({ name, cid: 'file', size, isDirectory: false })
const folder = (name: string): ZipEntry => ({ name, cid: 'root', size: 0n, isDirectory: true })

/** A source in which every folder has these entries, and every file has three bytes. */
const sourceOf = (...entries: readonly ZipEntry[]): ZipSource => ({
  async *list () {
    yield* entries
  },
  async *read () {
    yield Uint8Array.of(1, 2, 3)
  }
})

test('has the announced size, and keeps every file inside the folder', async () => {
  const { size, content } = await zipOf('root', '..', sourceOf(file('..'), file('../a'), file('..\\b')))
  const bytes = await bytesOf(content)
  expect(BigInt(bytes.length)).toBe(size)
  expect(new Set(new TextDecoder().decode(bytes).match(/_\.\.\/[._ab]+/g))).toEqual(
    new Set(['_../_..', '_../.._a', '_../.._b'])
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
