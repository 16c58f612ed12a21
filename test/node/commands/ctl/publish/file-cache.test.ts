/** Tests that `publish` reads only the files that have changed, and misses no change. */
import { randomBytes } from 'node:crypto'
import fs from 'node:fs'
import { readdir, readFile, rename, rm, stat, utimes, writeFile } from 'node:fs/promises'
import { syncBuiltinESMExports } from 'node:module'
import { join, relative } from 'node:path'
import { expect, it, onTestFinished, vi } from 'vitest'
import { publisher } from './publisher.ts'

const files = { a: 'one', 'sub/b': 'two', 'sub/deep/large': randomBytes(600_000), 'new\nline': 'three' }

/** Publishes as if `age` ms had passed since the files were written. */
async function open (age = 70_000) {
  const opened = await publisher()
  const now = Date.now.bind(Date)
  const clock = vi.spyOn(Date, 'now').mockImplementation(() => now() + age)
  const opens = vi.spyOn(fs, 'openSync')
  syncBuiltinESMExports()
  onTestFinished(() => {
    for (const spy of [clock, opens]) spy.mockRestore()
    syncBuiltinESMExports()
  })
  /** Runs `work`, and adds the files that it has opened below the published folder to its result. */
  const watch = async <T>(work: () => Promise<T>): Promise<T & { readonly read: readonly string[] }> => {
    opens.mockClear()
    const result = await work()
    // A folder is opened only to be flushed.
    const paths = opens.mock.calls.filter(([path]) =>
      fs.statSync(path, { throwIfNoEntry: false })?.isDirectory() !== true
    )
      .map(([path]) => relative(opened.folder, String(path)))
    return { ...result, read: [...new Set(paths.filter((path) => !path.startsWith('..')))].sort() }
  }
  const publish = async (...args: Parameters<typeof opened.publish>) => await watch(() => opened.publish(...args))
  return { ...opened, watch, publish, cache: join(opened.env.XDG_CACHE_HOME, 'pinswarm/publish') }
}

it.each([[[]], [['--preserve-mode']]])(
  'reads only the changed files, from the second version on: %j',
  async (flags) => {
    const { publish } = await open()
    expect((await publish(files, ...flags)).read).toHaveLength(4)
    expect(await publish({}, ...flags)).toMatchObject({ changed: false, read: [] })
    expect(await publish({ 'sub/b': 'other' }, ...flags)).toMatchObject({ changed: true, read: ['sub/b'] })
    expect(await publish({}, ...flags)).toMatchObject({ changed: false, read: [] })
    expect(await publish({}, '--full', ...flags)).toMatchObject({ changed: false, read: { length: 4 } })
  }
)

it('does not read a single file that has not changed', async () => {
  const { run, write, watch, folder } = await open()
  await write(files)
  const publish = async () => await watch(() => run('publish', join(folder, 'sub/deep/large'), '-n', 'file'))
  expect(await publish()).toMatchObject({ code: 0, read: ['sub/deep/large'] })
  expect(await publish()).toMatchObject({ code: 0, read: [] })
})

it('notices changes that keep the size and the modification time', async () => {
  const { publish, write, folder } = await open()
  const [a, b] = [join(folder, 'a'), join(folder, 'sub/b')]
  await write(files)
  for (const path of [a, b]) await utimes(path, 1000, 1000)
  await publish()
  const { ctimeMs } = await stat(a)
  await vi.waitFor(async () => {
    await writeFile(a, 'ONE')
    await utimes(a, 1000, 1000)
    expect((await stat(a)).ctimeMs).not.toBe(ctimeMs)
  })
  expect(await publish()).toMatchObject({ changed: true, read: ['a'] })
  await rename(b, a)
  expect(await publish()).toMatchObject({ changed: true, read: ['a'] })
})

// A write through mmap changes no timestamp for up to 35 s after the previous one.
it.for([-60_000, 35_000])('does not trust a file that had changed %i ms before it was read', async (age) => {
  const { publish } = await open(age)
  await publish(files)
  expect(await publish()).toMatchObject({ changed: false, read: { length: 4 } })
})

it('reads everything again if the options change, or if the cache is deleted or damaged', async () => {
  const { publish, cache } = await open()
  await publish(files, '--preserve-mode=false')
  expect(await publish({}, '--preserve-mode')).toMatchObject({ changed: true, read: { length: 4 } })
  await rm(cache, { recursive: true })
  expect(await publish({}, '--preserve-mode')).toMatchObject({ changed: false, read: { length: 4 }, stderr: '' })
  for (const name of await readdir(cache)) await writeFile(join(cache, name), randomBytes(1000))
  expect(await publish({}, '--preserve-mode')).toMatchObject({ changed: false, read: { length: 4 }, stderr: '' })
})

it('does not use a cache with a changed digit', async () => {
  const { publish, cache } = await open()
  await publish(files)
  for (const name of await readdir(cache)) {
    await writeFile(join(cache, name), (await readFile(join(cache, name), 'utf8')).replace(/(?<=^baf\w+ )/m, '1'))
  }
  expect(await publish()).toMatchObject({ changed: false, read: { length: 4 }, stderr: '' })
})

it('uploads a cached file that the current version lacks', async () => {
  const { publish, succeed } = await open()
  const { id } = await publish(files)
  const { version } = await publish({ a: 'second' })
  await succeed('name', 'rollback', 'docs', id)
  expect(await publish()).toMatchObject({ version: { content: version.content }, read: ['a'] })
})

it('leaves out its own folder, and works without a place for it', async () => {
  const { publish, env, folder } = await open()
  env.XDG_CACHE_HOME = join(folder, '.cache')
  expect((await publish(files)).stderr).toContain("is the folder of pinswarm's cache")
  expect(await publish()).toMatchObject({ changed: false, read: [] })
  env.XDG_CACHE_HOME = join(folder, 'a')
  expect(await publish()).toMatchObject({ changed: false, read: { length: 4 } })
})
