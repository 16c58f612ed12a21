import { mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test, vi } from 'vitest'
import { cachedScript } from '../../node/bin/cached-script.ts'

test('uses the code cache only if it is intact and was made from the same source', async () => {
  const folder = await mkdtemp(join(tmpdir(), 'pinswarm-script-'))
  onTestFinished(async () => await rm(folder, { recursive: true }))
  const path = join(folder, 'script.js')
  await writeFile(path, '1 + 1')
  vi.useFakeTimers()
  expect(cachedScript(path, folder).cachedDataRejected).toBeUndefined()
  vi.runAllTimers().useRealTimers()
  const cache = await vi.waitFor(async () => {
    const found = (await readdir(folder)).find((name) => /^pinswarm-\w+$/.test(name))
    if (found === undefined) throw new Error('no cache yet')
    return found
  })
  expect(cachedScript(path, folder).cachedDataRejected).toBe(false)

  vi.useFakeTimers()
  onTestFinished(() => void vi.useRealTimers())
  // V8 would accept the cache, because the new source has the same length.
  await writeFile(path, '1 + 2')
  const changed = cachedScript(path, folder)
  expect([changed.cachedDataRejected, changed.runInThisContext()]).toEqual([undefined, 3])

  await writeFile(path, '1 + 1')
  await writeFile(join(folder, cache), (await readFile(join(folder, cache))).fill(0xff, 60, 64))
  expect(cachedScript(path, folder).cachedDataRejected).toBeUndefined()
})
