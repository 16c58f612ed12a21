/** Tests what `publish` leaves out and reports, and `name diff`. */
import { chmod, mkdir, rm, stat, symlink, utimes } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, it, vi } from 'vitest'
import { runClient } from '../../../../../node/commands/client.ts'
import { runService } from '../../../../../node/commands/service/program.ts'
import { writeId } from '../../../../../node/ipfs/store/store-id.ts'
import { resolvePath } from '../../../../../src/content/ipfs/dag/resolve.ts'
import { temporaryFolder } from '../../../temporary-folder.ts'
import { runInProcess } from '../../run-in-process.ts'
import { failure, publisher } from './publisher.ts'

it('keeps drafts out of a site, however their path is given', async () => {
  const { run, write, folder } = await publisher()
  await write({ 'dist/index.html': 'home', 'dist/drafts/plan': 'secret', '.gitignore': '/dist/drafts/\n' })
  for (const flags of [['--exclude', join(folder, 'dist/drafts/')], ['--ignore-file', join(folder, '.gitignore')]]) {
    expect((await run('publish', join(folder, 'dist'), '--site', 'example.com', ...flags)).code).toBe(0)
    expect(await run('cat', 'site:example.com/drafts/plan')).toMatchObject(failure('not found', 2))
  }
  const { stderr } = await run(
    'publish',
    join(folder, 'dist'),
    '-n',
    'a',
    '--exclude',
    'draft',
    '--exclude',
    'plan',
    '--dry-run'
  )
  expect(stderr).toContain('Left out by patterns: drafts/plan\nwarning: --exclude "draft" left nothing out')
})

it('skips the folders of peers, their disks and backups, as add does', async () => {
  const { run, succeed, publish, write, folder } = await publisher({ isBare: true })
  await write({ 'site/identity.json': '{}', 'site/service.json': '{}', 'site/format': 'a4', 'site/store-id': '7' })
  await runInProcess(runService, ['-c', join(folder, '.ipfs-cluster'), 'init', '--ipfs', 'helia'])
  // Some systems install the configuration as a link.
  await rm(join(folder, '.ipfs-cluster/service.json'))
  await symlink('elsewhere', join(folder, '.ipfs-cluster/service.json'))
  await writeId(join(folder, 'disk'), 'ab'.repeat(16))
  const first = await publish()
  await succeed('backup', join(folder, 'backup'))
  const { changed, stderr } = await publish()
  expect([changed, stderr.match(/[\w.-]+ is the folder of .*/g)]).toEqual([false, [
    '.ipfs-cluster is the folder of a cluster server',
    'backup is the folder of a pinswarm backup',
    'disk is the folder of a pinswarm store'
  ]])
  expect((await succeed('ls', '-r', 'docs')).match(/^docs\/\S+/gm)).toHaveLength(5)
  expect(await run('add', '-r', '-H', '-Q', '--cid-version', '1', folder)).toMatchObject({
    stdout: `${first.version.content}\n`,
    stderr
  })
  expect((await run('publish', join(folder, '.ipfs-cluster'), '-n', 'a', '--dry-run')).stderr).toContain('private key')
  expect(await run('publish', join(folder, '.ipfs-cluster'), '-n', 'a', '--share')).toMatchObject(failure('key public'))
  await succeed('publish', join(folder, '.ipfs-cluster'), '-n', 'a')
  expect(await run('name', 'set', 'a', '--keep', '3', '--share')).toMatchObject(failure('key in "identity.json"', 2))
  await succeed('publish', join(folder, 'site'), '-n', 'b', '--share')
})

it('lists the same changes in a dry run, in the counts of the real run, and in name diff', async () => {
  const { run, publish, write, folder, state, connector } = await publisher()
  const first = await publish({ 'same/a': 'a', 'old/a': 'a', 'old/b/c': 'c', 'kind': 'file', 'text': 'one' })
  for (const path of ['old', 'kind']) await rm(join(folder, path), { recursive: true })
  await write({ 'kind/now': 'folder', 'text': 'two', 'new/large': 'x'.repeat(300_000) })
  await mkdir(join(folder, 'empty'))
  const stdout =
    'added    empty/\nremoved  kind\nadded    kind/now\nadded    new/large\nremoved  old/a\nremoved  old/b/c\nchanged  text\n'
  const counts = '3 added, 1 changed, 3 removed.\n'

  const before = await state()
  expect(await run('publish', folder, '-n', 'docs', '--dry-run')).toEqual({
    code: 0,
    stdout,
    stderr: `${counts}This was a dry run, so nothing was published.\n`
  })
  expect(await state()).toEqual(before)
  expect((await run('publish', folder, '-n', 'docs')).stderr).toBe(
    `Removed: kind, old/a, old/b/c\nReplaced: text\n${counts}`
  )

  const same = await resolvePath(`${first.version.content}/same`, async (cid) => await connector.blockGet(cid))
  const reads = vi.spyOn(connector, 'blockGet')
  expect(await run('name', 'diff', 'docs')).toMatchObject({
    code: 0,
    stdout,
    stderr: expect.stringContaining(counts) as string
  })
  expect(reads.mock.calls.filter(([cid]) => cid.equals(same))).toEqual([])
  expect((await run('name', 'diff', 'docs', first.id, first.id)).stdout).toBe('')

  const back = ['publish', first.version.content, '-n', 'docs']
  expect((await run(...back, '--dry-run')).stdout).toContain('removed  new/large\n')
  expect((await run(...back)).stderr).toBe(`Removed: empty/, kind/now, new/large\nReplaced: text\n${counts}`)
  expect((await run('publish', folder, '-n', 'docs', '--full')).stderr).toContain(counts)
})

it('fails a dry run that a server would refuse', async () => {
  const { run, publish, folder } = await publisher()
  await publish({ large: 'x'.repeat(5000), small: 'small' }, '--share')
  const dryRun = ['publish', folder, '-n', 'docs', '--dry-run']
  expect(await run(...dryRun)).toMatchObject(failure('sharing is never inherited'))
  await rm(join(folder, 'large'))
  expect(await run(...dryRun, '--share')).toMatchObject({ ...failure('--allow-shrink'), stdout: 'removed  large\n' })
})

it('names the links that leave a site and its _headers, and refuses a password', async () => {
  const { run, publish, write, folder, state } = await publisher()
  await write({
    'index.html': 'home',
    'v2/a': 'a',
    '.env': 's',
    '_headers': '/*\n  # Basic-Auth: a:b\n',
    '_redirects': '/a /b 301!'
  })
  const links = { latest: 'v2', stable: 'latest/a', up: '../x', absolute: '/etc', hidden: '.env' }
  for (const [name, target] of Object.entries(links)) await symlink(target, join(folder, name))
  const deploy = async (source: string, ...flags: string[]) =>
    await run('publish', source, '--site', 'example.com', ...flags)
  for (const flags of [['--dry-run'], []]) {
    const { code, stderr } = await deploy(folder, ...flags)
    expect([code, stderr]).toEqual([
      0,
      expect.stringContaining('served: absolute -> /etc, hidden -> .env, up -> ../x\n')
    ])
    expect(stderr).toContain('_headers is neither applied nor served')
  }
  const before = await state('site:example.com')
  // The line with the password spans two chunks of the file.
  const { version } = await publish({ _headers: `${'#'.repeat(262_138)}\n  Basic-Auth: a:b\n` }, '--exclude', '.env')
  for (
    const [source, flags, code] of [
      [folder, [], 1],
      [folder, ['--dry-run'], 1],
      [version.content, ['--dry-run'], 1],
      [version.content, [], 2]
    ] as const
  ) {
    expect(await deploy(source, ...flags)).toMatchObject(failure('asks for a password', code))
  }
  expect(await state('site:example.com')).toEqual(before)
})

it('stores modes and times with the CIDs of a full upload, also in an edit', async () => {
  const { run, succeed, publish, write, folder, peer, names } = await publisher()
  await write({ 'bin/run': 'run', 'large': 'x'.repeat(300_000), 'text': 'text' })
  const both = ['--preserve-mode', '--preserve-mtime']
  const expectSame = async (...flags: string[]): Promise<void> => {
    const added = await succeed('publish', folder, '-n', 'full', '-q', '--full', ...flags)
    expect(await run('publish', folder, '-n', 'docs', '-q', ...flags)).toEqual({ code: 0, stdout: added, stderr: '' })
  }
  await expectSame(...both)
  await chmod(join(folder, 'bin/run'), 0o750)
  await utimes(join(folder, 'bin'), 1000, 1000)
  await expectSame(...both)
  await chmod(folder, 0o750)
  await expectSame(...both)
  const copy = join(await temporaryFolder(), 'copy')
  await succeed('get', 'docs', '-o', copy)
  expect([(await stat(join(copy, 'bin/run'))).mode, (await stat(join(copy, 'bin'))).mtimeMs]).toEqual([0o100750, 1e6])
  await expectSame('--preserve-mtime=false')
  // An edit from another client keeps the mode of a folder on its path.
  await names.publish('docs', { kind: 'edit', entries: [], remove: ['text'] })
  await rm(join(folder, 'text'))
  expect((await publish({}, '--preserve-mode')).changed).toBe(false)
  await expectSame('--preserve-mode=false')

  vi.spyOn(peer, 'version').mockReturnValue('1.1.6+pinswarm.0.4.0')
  expect(await run('publish', folder, '-n', 'docs', ...both)).toMatchObject(failure('cannot store modes or times'))
})

it('writes a download to stdout, shows a version by its name on a terminal, and removes with rm', async () => {
  const { run, succeed, publish, state, host } = await publisher()
  const { id } = await publish({ a: 'one' })
  expect(await succeed('get', 'docs/a', '-o', '-')).toBe('one')
  expect(await succeed('get', 'docs', '-o', '-', '--format', 'car')).toMatch(/roots.*one$/s)
  expect(await run('get', 'docs', '-o', '-')).toMatchObject(failure('--format car'))

  const onTerminal = await runInProcess(async (args, streams) => await runClient(args, { ...streams, columns: 200 }), [
    '--host',
    host,
    'status',
    'docs'
  ])
  expect(onTerminal.stdout).toContain(`| docs@${id}:\n`)
  expect(await succeed('status', 'docs')).toContain('| pinswarm/names/docs:\n')
  await succeed('rm', '--yes', 'docs')
  expect(await state()).toBeUndefined()
})

it('refuses to share a private key in a subfolder, and names its path', async () => {
  const { run, write, folder } = await publisher()
  await write({ 'old/identity.json': '{"private_key":"x"}' })
  expect(await run('publish', folder, '-n', 'docs', '--share', '--dry-run'))
    .toMatchObject(failure('the private key in "old/identity.json"'))
})
