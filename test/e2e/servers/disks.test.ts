/** Real daemons whose pack store spans small mounted file systems. */
import { execFileSync, spawnSync } from 'node:child_process'
import { mkdir, readdir, rm, stat, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, it, type TestContext } from 'vitest'
import { temporaryFolder } from '../../node/temporary-folder.ts'
import { type Output, run } from '../../processes.ts'
import { mountSmall } from '../../small-file-system.ts'
import {
  add,
  createServers,
  eventually,
  factor,
  problems,
  request,
  type Server,
  startServers
} from '../support/servers.ts'
import { type Content, copiesOf } from '../support/stored-bytes.ts'

const timeout = 400_000
const settings = { CLUSTER_HELIA_FORMAT: 'packs', CLUSTER_MONITORPINGINTERVAL: '3s', CLUSTER_DISK_METRICTTL: '6s' }

async function mount (test: TestContext, folder: string, mebibytes: number): Promise<string> {
  await mkdir(folder, { recursive: true })
  if (!mountSmall(folder, mebibytes)) test.skip('needs permission to mount')
  test.onTestFinished(() => void spawnSync('umount', ['-l', folder]))
  return folder
}

const tryDisk = async ({ env }: Server, ...args: string[]): Promise<Output> =>
  await run('ipfs-cluster-service', ['store', 'disk', ...args], { env })

async function disk (server: Server, ...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await tryDisk(server, ...args)
  expect(code, stderr).toBe(0)
  return String(stdout)
}

const listed = async (server: Server): Promise<unknown> => JSON.parse(await disk(server, 'ls', '--json')) as unknown

async function addMany (server: Server, count: number, copies: number): Promise<readonly Content[]> {
  const contents: Content[] = []
  while (contents.length < count) contents.push(await add(server, 1_000_000, `${factor(copies)}&chunker=size-1048576`))
  return contents
}

async function expectPinned (server: Server, contents: readonly Content[]): Promise<void> {
  await eventually(async () => {
    const pinned = await request<{ cid: string }>(server, '/pins?local=true&filter=pinned')
    expect(pinned.map(({ cid }) => cid).sort()).toEqual(contents.map(({ cid }) => cid).sort())
  })
}

async function expectReadable (server: Server, contents: readonly Content[]): Promise<void> {
  await expectPinned(server, contents)
  const { code, stdout } = await server.ctl('ipfs', 'verify', '--full')
  expect(code, String(stdout)).toBe(0)
}

it('loses only the pins of a missing disk, and has them again when it returns', { timeout }, async (test) => {
  const { a } = await createServers(test, settings, { a: { CLUSTER_HELIA_PINTIMEOUT: '10s' } })
  await mount(test, join(a.folder, 'helia/blocks'), 12)
  const [device, second] = [await mount(test, await temporaryFolder(), 12), await temporaryFolder()]
  const plugIn = (): unknown => execFileSync('mount', ['--bind', device, second])
  test.onTestFinished(() => void spawnSync('umount', ['-l', second]))
  plugIn()
  await a.start()
  await disk(a, 'add', second)
  const contents = await addMany(a, 14, 1)
  await expectPinned(a, contents)
  expect(await request(a, '/settings')).toMatchObject([{ disk: { size: 24 << 20 } }])
  const unaffected: Content[] = []
  for (const content of contents) if ((await copiesOf(a.folder, content, second)).length === 0) unaffected.push(content)
  expect([0, contents.length]).not.toContain(unaffected.length)

  execFileSync('umount', ['-l', second])
  await expectPinned(a, unaffected)
  await eventually(async () => expect(await problems(a)).toContain('disk forget'))
  expect(await listed(a)).toMatchObject([{ state: 'active' }, { state: 'missing' }])
  expect((await a.ctl('ipfs', 'gc')).code).not.toBe(0)
  expect((await tryDisk(a, 'empty', second)).code).toBe(1)
  await a.stop('SIGKILL')
  await a.start()
  await expectPinned(a, unaffected)
  expect(await readdir(second)).toEqual([])

  plugIn()
  await expectReadable(a, contents)
  await eventually(async () => expect(await problems(a)).not.toContain('disk forget'))
})

it('empties its first disk while it runs, and fails while the others are too small', { timeout }, async (test) => {
  const { a } = await createServers(test, settings, { a: {} })
  const first = await mount(test, join(a.folder, 'helia/blocks'), 24)
  const [small, large] = [await mount(test, await temporaryFolder(), 4), await mount(test, await temporaryFolder(), 32)]
  await a.start()
  const contents = await addMany(a, 8, 1)
  await disk(a, 'add', small)
  const refused = await tryDisk(a, 'empty', join(first, 'packs'))
  expect([refused.code, refused.stderr]).toEqual([1, expect.stringContaining('no space')])

  await disk(a, 'add', large)
  const [added] = await Promise.all([addMany(a, 3, 1), disk(a, 'empty', join(first, 'packs'))])
  execFileSync('umount', [first])
  await expectReadable(a, [...contents, ...added])
  await a.stop()
  await disk(a, 'empty', small)
  execFileSync('umount', [small])
  await a.start()
  await expectReadable(a, [...contents, ...added])
  expect([await listed(a), await readdir(first)]).toMatchObject([[{ folder: large }], []])
})

it(
  'fetches the pins of its lost first disk again, and collects once that disk is given up',
  { timeout },
  async (test) => {
    const { a, b } = await createServers(test, settings, { a: {}, b: {} })
    const first = await mount(test, join(a.folder, 'helia/blocks'), 16)
    await a.start()
    await startServers(a, [b])
    const contents = await addMany(a, 3, 2)
    await expectPinned(b, contents)
    const second = await mount(test, await temporaryFolder(), 16)
    await disk(a, 'add', second)
    execFileSync('umount', ['-l', first])
    await eventually(async () => {
      for (const content of contents) expect(await copiesOf(a.folder, content, second)).not.toEqual([])
    })
    await disk(a, 'forget', join(first, 'packs'))
    await eventually(async () => expect((await a.ctl('ipfs', 'gc', '--local')).code).toBe(0))
    await b.stop()
    await expectReadable(a, contents)
  }
)

it(
  'spends its reserve to start, and to change the pinset, on a disk that another program has filled',
  { timeout },
  async (test) => {
    const { a } = await createServers(test, settings, { a: {} })
    const device = await mount(test, await temporaryFolder(), 48)
    execFileSync('cp', ['-a', `${a.folder}/.`, device])
    execFileSync('mount', ['--bind', device, a.folder])
    test.onTestFinished(() => void spawnSync('umount', ['-l', a.folder]))
    const ballast = join(device, 'ballast')
    const fill = async (): Promise<void> =>
      await expect(writeFile(ballast, Buffer.alloc(48 << 20))).rejects.toThrow('ENOSPC')
    const reserved = async (): Promise<void> =>
      await eventually(async () => expect((await stat(join(device, 'helia/blocks/packs/reserve'))).size).toBe(6 << 20))
    await a.start()
    const contents = await addMany(a, 2, 1)
    await reserved()
    await a.stop()
    await fill()
    await a.start()
    await expectReadable(a, contents)

    await rm(ballast)
    await reserved()
    await fill()
    // The metadata does not fit into the last page of the database's log.
    await request(a, `/pins/${contents[0]?.cid}?replication=-1&meta-note=${'x'.repeat(5000)}`, { method: 'POST' })
    await request(a, `/pins/${contents[0]?.cid}`, { method: 'DELETE' })
    await expectPinned(a, contents.slice(1))
  }
)
