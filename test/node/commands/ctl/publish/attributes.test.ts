/** Tests that the modes and times in a name survive later versions, and that storing them stores no bytes again. */
import { randomBytes } from 'node:crypto'
import { chmod, lutimes, readFile, stat, symlink, utimes } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, it, vi } from 'vitest'
import { forbidden } from '../../../../../src/api/errors.ts'
import type { IpfsConnector } from '../../../../../src/model/blocks/connector.ts'
import { temporaryFolder } from '../../../temporary-folder.ts'
import { publisher, withoutAttributes } from './publisher.ts'

const files = { empty: '', small: randomBytes(100_000), 'sub/large': randomBytes(600_000), 'sub/text': 'text' }
const paths = [...Object.keys(files), 'sub', '']

/** Returns a function that reports how many bytes of new blocks the connector has received since its last call. */
function spyOnStoredBytes (connector: IpfsConnector): () => number {
  const [put, seen, sizes] = [connector.blockPutStream.bind(connector), new Set<string>(), [] as number[]]
  vi.spyOn(connector, 'blockPutStream').mockImplementation((blocks, options) => {
    async function* counted () {
      for await (const block of blocks) {
        if (!seen.has(block.cid.toString())) sizes.push(block.bytes.length)
        seen.add(block.cid.toString())
        yield block
      }
    }
    return put(counted(), options)
  })
  return () => sizes.splice(0).reduce((sum, size) => sum + size, 0)
}

/** Writes a folder in which everything has the time 1000. */
async function open () {
  const opened = await publisher()
  const { folder, write, peer, state, names } = opened
  await write(files)
  await symlink('small', join(folder, 'link'))
  for (const path of [...paths, 'link']) await lutimes(join(folder, path), 1000, 1000)
  const entry = async (path: string) => await peer.content(`/ipfs/${(await state())?.current.content}/${path}`)
  const times = async (wanted = paths) => await Promise.all(wanted.map(async (path) => (await entry(path)).mtime))
  async function add (path: string, mtime: number): Promise<void> {
    await write({ [path]: path })
    await utimes(join(folder, path), mtime, mtime)
  }
  /** Makes the server ignore the attribute settings in requests, as 0.6.0 does. Returns the mock. */
  function ignoreSettings () {
    const publish = names.publish.bind(names)
    return vi.spyOn(names, 'publish').mockImplementation(async (name, source, options) =>
      await publish(name, source, { ...options, storesMode: undefined, storesMtime: undefined })
    )
  }
  return { ...opened, entry, times, add, ignoreSettings }
}

it('stores no bytes again for --preserve-mtime, and keeps the dates in a run without it', async () => {
  const { publish, succeed, connector, times, add } = await open()
  const storedBytes = spyOnStoredBytes(connector)
  await publish({}, ...withoutAttributes)
  expect(storedBytes()).toBeGreaterThan(700_000)
  expect((await publish({}, '--preserve-mtime')).version).toMatchObject({ stores_mtime: true })
  expect(storedBytes()).toBeLessThan(5000)
  expect(await publish()).toMatchObject({ changed: false })
  expect(await times()).toEqual(paths.map(() => 1000))

  await add('new', 2000)
  await publish()
  const copy = join(await temporaryFolder(), 'copy')
  await succeed('get', 'docs', '-o', copy)
  for (const [path, content] of Object.entries({ ...files, new: 'new' })) {
    expect((await readFile(join(copy, path))).equals(Buffer.from(content)), path).toBe(true)
    expect((await stat(join(copy, path))).mtimeMs, path).toBe(path === 'new' ? 2e6 : 1e6)
  }
})

it('keeps each setting through edits and rollbacks, until it is turned off', async () => {
  const { publish, run, succeed, names, entry, add, folder } = await open()
  const plain = await publish({}, ...withoutAttributes)
  await publish({}, '--preserve-mtime', '--preserve-mode')
  await succeed('name', 'mv', 'docs', 'small', 'moved')
  await succeed('name', 'set', 'docs', '--keep', '20')
  await succeed('name', 'rollback', 'docs', plain.id)
  expect((await run('name', 'log', 'docs')).stderr).toContain('Stores permissions and modification times.')
  // A program gets attributes only if it asks for them.
  const entries = [{ kind: 'directory', path: 'api', mtimeNs: 5n }] as const
  expect((await names.publish('docs', { kind: 'edit', entries })).version).toMatchObject({ storesMtime: true })
  expect((await entry('api')).mtime).toBeUndefined()
  await chmod(join(folder, 'small'), 0o600)
  await publish()
  expect(await entry('small')).toMatchObject({ mode: 0o600, mtime: 1000 })

  await publish({}, '--preserve-mode=false')
  const { mode, mtime } = await entry('small')
  expect([mode, mtime]).toEqual([undefined, 1000])
  expect((await publish({}, '--preserve-mtime=false')).version.content).toBe(plain.version.content)
  await add('new', 2000)
  await publish()
  expect((await entry('new')).mtime).toBeUndefined()
})

it.for(['0', '1'])('keeps imported attributes without turning the options on: CIDv%s', async (version) => {
  const { publish, succeed, folder, entry, times, add } = await open()
  const root = await succeed('add', '-r', '-Q', `--cid-version=${version}`, '--preserve-mtime', folder)
  await succeed('publish', root.trim(), '--name', 'docs')
  const link = (await entry('link')).cid
  for (const path of paths) await utimes(join(folder, path), 3000, 3000)
  expect(await publish()).toMatchObject({ changed: false })
  for (const path of ['sub/new', 'newer']) {
    await add(path, 2000)
    expect((await publish()).uploaded.files).toBe(1)
    expect(await times([path, ...paths])).toEqual([undefined, ...paths.map(() => 1000)])
  }
  expect((await entry('link')).cid).toEqual(link)
  await publish({}, '--preserve-mtime=false')
  expect(await times()).toEqual(paths.map(() => undefined))
})

it('stores no bytes again if an option is turned on for imported content', async () => {
  const { publish, succeed, folder, connector, times } = await open()
  const storedBytes = spyOnStoredBytes(connector)
  await succeed('publish', (await succeed('add', '-r', '-Q', folder)).trim(), '--name', 'docs')
  expect(storedBytes()).toBeGreaterThan(700_000)
  await publish({}, '--preserve-mtime')
  await publish({}, '--preserve-mode')
  expect(storedBytes()).toBeLessThan(10_000)
  expect(await publish()).toMatchObject({ changed: false, uploaded: { files: 0 } })
  expect(await times()).toEqual(paths.map(() => 1000))
})

it('applies and changes the setting in name put, and keeps the date of a file that is already there', async () => {
  const { publish, succeed, folder, times, add } = await open()
  await publish({}, '--preserve-mtime')
  await add('sub/new', 2000)
  await utimes(join(folder, 'sub/text'), 3000, 3000)
  await succeed('name', 'put', 'docs', join(folder, 'sub'))
  expect(await times(['sub/new', 'sub/text', 'sub', ''])).toEqual([2000, 1000, 1000, 1000])
  for (const [path, ...flags] of [['off', '--preserve-mtime=false'], ['later']] as const) {
    await add(path, 2000)
    await succeed('name', 'put', 'docs', join(folder, path), ...flags)
    expect(await times([path, 'small'])).toEqual([undefined, 1000])
  }
})

it('continues to store the times of a name whose server did not record the setting', async () => {
  const { publish, times, add, ignoreSettings } = await open()
  const olderServer = ignoreSettings()
  expect((await publish({}, '--preserve-mtime')).stderr).toContain('may not inherit --preserve-mtime')
  olderServer.mockRestore()
  expect(await publish({}, '--preserve-mtime')).toMatchObject({ changed: false, stderr: '' })
  await add('new', 2000)
  await publish()
  expect(await times(['new', 'small'])).toEqual([2000, 1000])
})

it('warns if the token cannot read that the name stores times', async () => {
  const { publish, names } = await open()
  await publish({}, '--preserve-mtime')
  vi.spyOn(names, 'get').mockRejectedValueOnce(forbidden('this token lacks the scope read'))
  expect((await publish()).stderr).toContain('Repeat the command with --preserve-mtime')
})
