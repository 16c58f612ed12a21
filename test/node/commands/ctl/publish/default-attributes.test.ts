/** Tests that a private name that a command creates keeps modes and dates, and that a new date alone is no change. */
import { execFileSync } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { cpSync, renameSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, expect, it, onTestFinished, vi } from 'vitest'
import { publishFolder } from '../../../../../node/folders/library/publish.ts'
import { writePartialFile } from '../../../../../node/folders/receive/partial-file.ts'
import { ClusterClient } from '../../../../../src/api/client.ts'
import { generateKey } from '../../../../../src/content/encryption/age.ts'
import { pathLookup } from '../../../../../web/dashboard/content/blocks.ts'
import { datedEntries } from '../../../../../web/dashboard/uploads/dated-entries.ts'
import { mountWithoutLinks } from '../../../../small-file-system.ts'
import { datesIn, modesIn, setDates, setModes } from '../../../folders/modes.ts'
import { temporaryFolder } from '../../../temporary-folder.ts'
import { publisher } from './publisher.ts'

afterEach(() => void vi.restoreAllMocks())

const modes = { '': '750', 'run.sh': '755', large: '644', private: '700', 'private/key': '600' }

/** Writes a folder in which everything has the date 1000. */
async function open () {
  const opened = await publisher()
  const { folder, write, succeed, env } = opened
  await write({ 'run.sh': 'echo', large: randomBytes(600_000), 'private/key': 'secret' })
  setModes(folder, modes)
  setDates(folder, 1000)
  async function restored (name = 'docs', ...flags: string[]): Promise<string> {
    const copy = join(await temporaryFolder(), 'copy')
    await succeed('get', name, '-o', copy, ...flags)
    return copy
  }
  function forget (...folders: readonly string[]): void {
    for (const each of folders) rmSync(join(each, 'pinswarm'), { recursive: true })
  }
  return { ...opened, restored, forget, forgetAll: () => forget(env.XDG_CACHE_HOME, env.XDG_STATE_HOME) }
}

it('restores the modes and dates of a checkout, of its links and of the top folder', async () => {
  const { folder, publish, restored } = await open()
  const git = (at: string, ...args: string[]): string =>
    execFileSync('git', ['-C', at, '-c', 'user.name=a', '-c', 'user.email=a@example.com', ...args], {
      encoding: 'utf8'
    })
  symlinkSync('run.sh', join(folder, 'link'))
  for (const args of [['init', '-q', '--template='], ['add', '.'], ['commit', '-qm', 'one']]) git(folder, ...args)
  setDates(folder, 1000)
  expect((await publish()).stderr).not.toMatch(/warning/i)
  const copy = await restored()
  expect([modesIn(copy), datesIn(copy)]).toEqual([modesIn(folder), datesIn(folder)])
  expect(git(copy, 'status', '--porcelain')).toBe('')
})

it('stores neither in a site, a shared or an existing name, nor for the library, nor with =false', async () => {
  const { folder, succeed, peer, state, port, env } = await open()
  async function stored (name: string) {
    const { mode, mtime } = await peer.content(`/ipfs/${(await state(name))?.current.content}/run.sh`)
    return [mode?.toString(8), mtime]
  }
  await publishFolder(new ClusterClient({ url: `http://127.0.0.1:${port}` }), folder, {
    name: 'library',
    environment: env
  })
  const cases = [
    ['library', [], [undefined, undefined]],
    ['shared', ['--share'], [undefined, undefined]],
    ['site:example.com', ['--share'], [undefined, undefined]],
    ['no-mode', ['--preserve-mode=false'], [undefined, 1000]],
    ['no-date', ['--preserve-mtime=false'], ['755', undefined]]
  ] as const
  for (const [name, flags] of cases) await succeed('publish', folder, '--name', name, ...flags)
  writeFileSync(join(folder, 'run.sh'), 'changed')
  setDates(folder, 1000)
  for (const [name, flags, expected] of cases) {
    await succeed('publish', folder, '--name', name, ...flags.filter((flag) => flag === '--share'))
    expect(await stored(name), name).toEqual(expected)
  }
})

it('creates no version for a fresh checkout, and uploads only the file that has changed in one', async () => {
  const { folder, publish, write, restored, forgetAll } = await open()
  symlinkSync('run.sh', join(folder, 'link'))
  setDates(folder, 1000)
  await publish()
  setDates(folder, 2000)
  expect(await publish()).toMatchObject({ changed: false, uploaded: { files: 0 } })
  forgetAll()
  expect(await publish()).toMatchObject({ changed: false, uploaded: { files: 0 } })

  forgetAll()
  await write({ 'run.sh': 'other' })
  setDates(folder, 3000)
  expect(await publish()).toMatchObject({ changed: true, uploaded: { files: 1, bytes: 5 } })
  expect(datesIn(await restored())).toMatchObject({ '': 3000, 'run.sh': 3000, large: 1000, private: 1000, link: 1000 })

  setModes(folder, { '': '700', private: '500', 'run.sh': '700' })
  expect(await publish()).toMatchObject({ changed: true, uploaded: { files: 1 } })
  expect(modesIn(await restored())).toEqual(modesIn(folder))
  setModes(folder, { private: '700' })
})

it('keeps the ciphertexts of files that have only a new date or mode', async () => {
  const [{ folder, publish, write, restored, forget, env }, key] = [await open(), await generateKey()]
  const identity = join(await temporaryFolder(), 'key')
  writeFileSync(identity, key.identity)
  await publish({}, '--encrypt-to', key.recipient)
  setDates(folder, 2000)
  forget(env.XDG_CACHE_HOME)
  expect(await publish()).toMatchObject({ changed: false, uploaded: { files: 0 } })
  await write({ 'run.sh': 'other' })
  setModes(folder, { 'private/key': '400' })
  expect(await publish()).toMatchObject({ changed: true, uploaded: { files: 2 } })
  const copy = await restored('docs', '--identity', identity)
  expect(modesIn(copy)).toEqual(modesIn(folder))
  expect(datesIn(copy)).toMatchObject({ '': 2000, large: 1000 })
})

it.for(['first', 'later'])('counts a new date as a change once --preserve-mtime was given in a %s run', async (run) => {
  const { folder, publish, restored } = await open()
  if (run === 'later') await publish()
  await publish({}, '--preserve-mtime')
  setDates(folder, 2000)
  expect(await publish()).toMatchObject({ changed: true })
  expect(datesIn(await restored())).toEqual(datesIn(folder))
})

it('keeps the default after a program has replaced the content without attributes', async () => {
  const { folder, publish, names, restored } = await open()
  await publish()
  await names.publish('docs', { kind: 'folder', entries: [{ kind: 'directory', path: 'empty' }] })
  await publish()
  expect(datesIn(await restored())).toEqual(datesIn(folder))
  setDates(folder, 2000)
  expect(await publish()).toMatchObject({ changed: false })
})

it('keeps the mode of a file that the dashboard replaces, and rescues it into a private folder', async () => {
  const { publish, state, port, restored, succeed } = await open()
  await publish()
  const client = new ClusterClient({ url: `http://127.0.0.1:${port}` })
  const file = { kind: 'file', path: 'private/key', content: new File(['other'], 'key') } as const
  const { entries, ...options } = await datedEntries(
    { client },
    await state() ?? expect.unreachable(),
    { kind: 'edit', entries: [file] },
    { cidAt: pathLookup({ client }, {}) }
  )
  await client.names.publish('docs', { kind: 'edit', entries }, options)
  expect(modesIn(await restored())).toEqual(modes)
  await publish()
  const [rescue = ''] = /docs\.rescued-[\d-]+/.exec(await succeed('ls')) ?? []
  expect(modesIn(await restored(rescue))).toMatchObject({ '': '700', 'private/key': '600' })
})

it.runIf(process.getuid?.() === 0)('restores a file without any permission as it was', async () => {
  const { folder, publish, restored } = await open()
  setModes(folder, { 'private/key': '0' })
  await publish()
  expect(await publish()).toMatchObject({ changed: false })
  expect(modesIn(await restored())).toEqual(modesIn(folder))
})

it('gives a private file its mode before it has content', async () => {
  const [folder, seen] = [await temporaryFolder(), [] as Array<string | undefined>]
  async function* content (): AsyncGenerator<Uint8Array> {
    seen.push(await vi.waitUntil(() => modesIn(folder)['partial']))
    yield Uint8Array.of(1)
  }
  const options = { stored: 0o600, hasWindowsModes: false, replaces: undefined, decrypt: undefined, onBytes: () => {} }
  await writePartialFile(join(folder, 'partial'), content(), { ...options, signal: new AbortController().signal })
  expect(seen).toEqual(['600'])
})

it('neither invents nor removes modes on exFAT', async ({ skip }) => {
  const [{ folder, publish, succeed, restored, peer, state }, disk] = [await open(), await temporaryFolder()]
  const unmount = mountWithoutLinks(disk, join(await temporaryFolder(), 'image')) ?? skip('exFAT cannot be mounted')
  onTestFinished(unmount)
  const copy = join(disk, 'copy')
  await publish()
  await succeed('get', 'docs', '-o', copy)
  expect(await succeed('get', '--update', 'docs', '-o', `${copy}/.`)).toBe('')
  await succeed('publish', copy, '--name', 'docs')
  expect((await state())?.versions).toHaveLength(1)

  for (const path of ['private/key', 'new']) writeFileSync(join(copy, path), 'changed')
  await succeed('publish', copy, '--name', 'docs')
  expect((await peer.content(`/ipfs/${(await state())?.current.content}/new`)).mode).toBeUndefined()
  renameSync(join(copy, 'private'), join(copy, 'moved'))
  await succeed('publish', copy, '--name', 'docs')
  cpSync(join(folder, 'private/key'), join(copy, 'run.sh'))
  await succeed('name', 'put', 'docs', join(copy, 'run.sh'))
  expect(modesIn(await restored())).toMatchObject({ '': '750', 'run.sh': '755', moved: '700', 'moved/key': '600' })
})
