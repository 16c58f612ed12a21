/** Uses `--every` and `pinswarm jobs` with a real daemon. */
import { existsSync } from 'node:fs'
import { chown, mkdir, mkdtemp, readdir, readFile, realpath, rename, rm, stat, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest'
import { runClient } from '../../../node/commands/client.ts'
import { runInProcess } from '../../node/commands/run-in-process.ts'
import { createPeerProcess, type PeerProcess, run } from '../../processes.ts'

let server: PeerProcess
let home: string

beforeAll(async () => {
  home = await realpath(await mkdtemp(join(tmpdir(), 'pinswarm-jobs-')))
  server = await createPeerProcess({ name: 'laptop', secret: '5e'.repeat(32), ipfs: 'helia' })
  await server.start()
})

afterAll(async () => {
  await server.stop()
  await server.remove()
  await rm(home, { recursive: true, force: true })
})

const environment = () => ({ HOME: home, XDG_STATE_HOME: '', XDG_CACHE_HOME: '', IPFS_CLUSTER_PATH: server.folder })

/** Runs a command whose working folder matters. */
async function inFolder (cwd: string, ...args: string[]) {
  const { stdout, ...rest } = await run('pinswarm', args, { cwd: join(home, cwd), env: environment() })
  return { ...rest, stdout: stdout.toString() }
}

const pinswarm = async (...args: string[]) => await runInProcess(runClient, args, { env: environment() })

async function succeed (...args: string[]): Promise<string> {
  const { code, stdout, stderr } = await pinswarm(...args)
  expect(code, stderr).toBe(0)
  return stdout
}

const failure = (text: string) => ({ code: 1, stderr: expect.stringContaining(text) })

const jobsOf = async (target: string) =>
  (JSON.parse(await succeed('jobs', '--enc', 'json')) as Array<{ id: string, target: string }>)
    .filter((job) => job.target === target)

async function write (files: Readonly<Record<string, string>>): Promise<void> {
  for (const [path, text] of Object.entries(files)) {
    await mkdir(dirname(join(home, path)), { recursive: true })
    await writeFile(join(home, path), text)
  }
}

const pathsIn = async (name: string): Promise<string[]> => {
  const copy = join(await mkdtemp(join(home, 'copy-')), name)
  await succeed('get', name, '-o', copy)
  return (await readdir(copy, { recursive: true })).sort()
}

async function jobFiles (): Promise<string> {
  const folder = join(server.folder, 'jobs')
  const names = (await readdir(folder)).filter((name) => /\.(?:job|log|state|request)$/.test(name))
  return (await Promise.all(names.map(async (name) => await readFile(join(folder, name), 'utf8')))).join('\n')
}

test('a publish job keeps the meaning of its paths, applies settings once, and shows its failures', async () => {
  await write({
    'work/site/a.txt': 'a',
    'work/site/drafts/b.txt': 'b',
    'work/site/c.tmp': 'c',
    'work/lists/ignore': 'site/c.tmp\nsite/later.txt\n'
  })
  const command = ['publish', 'site', '--name', 'site', '--exclude', 'site/drafts', '--ignore-file', 'lists/ignore']
  const created = await inFolder('work', ...command, '--keep', '3', '--every', '1d')
  expect(created, created.stderr).toMatchObject({ code: 0, stdout: expect.stringMatching(/^Published site as/) })
  expect(created.stderr).toMatch(/Saved the job \w+, which runs every 1d.*\nAutostart is off.* autostart on\n$/)
  expect(await pathsIn('site')).toEqual(['a.txt'])
  const [job] = await jobsOf('site')
  expect(job).toMatchObject({ kind: 'publish', interval_seconds: 86_400, last_error: null, running: false })
  expect(await succeed('jobs')).toMatch(/^site +\w{8} +publish +1d +\d{4}-\S+ \S+ +\d{4}-\S+ \S+$/m)

  await succeed('name', 'set', 'site', '--keep', '7')
  await write({ 'work/site/new.txt': 'new', 'work/site/later.txt': 'private' })
  const repeated = JSON.parse(await succeed('jobs', 'run', 'site', '--enc', 'json')) as unknown
  expect(repeated).toEqual({ id: job?.id, exit_code: 0, error: null })
  expect(
    JSON.parse(
      await succeed(
        'publish',
        join(home, 'work/site'),
        '--name',
        'site',
        '--exclude',
        '/drafts',
        '--exclude',
        'c.tmp',
        '--exclude',
        'later.txt',
        '--enc',
        'json'
      )
    )
  ).toMatchObject({ changed: false, version: { keep: 7 } })
  expect(await pathsIn('site')).toEqual(['a.txt', 'new.txt'])

  await rename(join(home, 'work/site'), join(home, 'work/moved'))
  expect(await pinswarm('jobs', 'run', 'site')).toMatchObject(failure(join(home, 'work/site')))
  expect(await succeed('jobs')).toMatch(/retrying\n\n\w{8}: publish .*drafts.*\n\nsite has failed: .*work.site/)
  expect(await succeed('jobs', 'log', 'site')).toMatch(/^error: .*work.site/m)
  await rename(join(home, 'work/moved'), join(home, 'work/site'))

  await mkdir(join(home, 'empty'))
  expect(await pinswarm('publish', join(home, 'empty'), '--name', 'site', '--every', '1h'))
    .toMatchObject(failure(`the job ${job?.id} is unchanged`))
  expect(await jobsOf('site')).toMatchObject([{ interval_seconds: 86_400 }])
  expect((await inFolder('work', ...command, '--every', '6h')).stderr).toContain(`Replaced the job ${job?.id}`)
  expect(await jobsOf('site')).toMatchObject([{ interval_seconds: 21_600, last_error: null }])

  await succeed('jobs', 'rm', 'site')
  expect(await jobsOf('site')).toEqual([])
  expect(await pinswarm('jobs', 'run', 'site')).toMatchObject(failure('there is no job "site"'))
  expect(await succeed('cat', 'site/new.txt')).toBe('new')
})

test('replacing a job does not share the files that it has excluded, and shows both commands', async () => {
  await write({ 'blog/index.html': 'public', 'blog/drafts/plan.txt': 'private' })
  const command = ['publish', join(home, 'blog'), '--name', 'blog', '--share', '--every', '1d']
  await succeed(...command, '--exclude', 'drafts')
  expect((await pinswarm(...command)).stderr).toContain('This folder publishes with --exclude "drafts"')
  await succeed('jobs', 'run', 'blog')
  expect(await pathsIn('blog')).toEqual(['index.html'])
  expect((await pinswarm(...command, '--exclude', 'drafts', '--exclude', 'tmp')).stderr)
    .toMatch(/It used to run: publish .*\nIt now runs: publish .*tmp/)

  // A publish by hand also finds the exclusions in the arguments of the job, where 0.7.0 has kept them.
  const byHand = await run('pinswarm', ['-c', server.folder, ...command.slice(0, -2), '--dry-run'], {
    env: { XDG_STATE_HOME: join(home, 'other-state') }
  })
  expect(byHand.stderr).toContain('Left out by patterns: drafts/')

  const withdrawal = await pinswarm('name', 'rm', 'blog', '--path', 'index.html', '--share', '--allow-shrink')
  expect(withdrawal.stderr).toMatch(/The job \w+ publishes blog/)
  expect(await pinswarm('jobs', 'run', 'blog')).toMatchObject(failure('would be public again: index.html'))
  await succeed('jobs', 'rm', 'blog')
})

test('a job raises one alert when it starts to leave out an encrypted folder', async () => {
  await write({ 'papers/letter.txt': 'letter', 'papers/diary/2026.txt': 'tax' })
  await succeed('publish', join(home, 'papers'), '--name', 'papers', '--every', '1d')
  const key = (await succeed('keygen', join(home, 'tax-key'))).trim()
  await succeed('publish', join(home, 'papers/diary'), '--name', 'diary', '--encrypt-to', key)
  await write({ 'papers/long.txt': 'long'.repeat(100) })
  for (let runs = 0; runs < 2; runs++) await succeed('jobs', 'run', 'papers')
  expect(await pathsIn('papers')).toEqual(['letter.txt', 'long.txt'])
  expect((await succeed('health', 'history')).match(/now\s+leaves\s+out/g)).toHaveLength(1)
  await succeed('jobs', 'rm', 'papers')
})

test('a backup has one job for each selection, and saves no token of a link', async () => {
  await write({ 'note.txt': 'note', 'mnt/.keep': '' })
  const [, cid = ''] = (await succeed('add', join(home, 'note.txt'))).split(' ')
  const folder = join(home, 'mnt/backup')
  expect(await inFolder('mnt', 'backup', 'backup', '--every', '1d')).toMatchObject({ code: 0 })
  await write({ 'later.txt': 'later' })
  await succeed('add', join(home, 'later.txt'))
  await succeed('jobs', 'run', folder)
  expect(await succeed('cat', '--backup', folder, 'later.txt')).toBe('later')

  await succeed('backup', folder, `https://me:hunter2@example.org/ipfs/${cid}?token=hunter2`, '--every', '1h')
  expect(await jobFiles()).toContain(cid)
  expect(await jobFiles()).not.toContain('hunter2')
  expect(await pinswarm('jobs', 'rm', folder)).toMatchObject(failure('several jobs write to'))
  const jobs = await jobsOf(folder)
  expect(jobs).toHaveLength(2)
  for (const { id } of jobs) await succeed('jobs', 'rm', id)
  expect(existsSync(folder)).toBe(true)
})

test('an encrypted folder stays encrypted, and its job follows a change of keys', async () => {
  await write({ 'taxes/2026.txt': 'income' })
  const [first, second] = [join(home, 'first.key'), join(home, 'second.key')]
  const keyOf = async (file: string) => /age1\w+/.exec(await succeed('keygen', file))?.[0] ?? ''
  const command = ['publish', join(home, 'taxes'), '--name', 'taxes', '--encrypt-to']
  expect(JSON.parse(await succeed(...command, await keyOf(first), '--every', '1d', '--enc', 'json'))).toMatchObject({
    changed: true
  })
  await succeed(...command, await keyOf(second), '--change-recipients')
  await write({ 'taxes/2027.txt': 'more income' })
  await succeed('jobs', 'run', 'taxes')
  expect(await succeed('cat', 'taxes/2027.txt', '--identity', second)).toBe('more income')
})

test('--every is refused where a job could not do the same as the command', async () => {
  await write({ 'refused/a.txt': 'a' })
  const publish = ['publish', join(home, 'refused'), '--name', 'refused', '--every', '1d']
  const cid = 'bafkreihdwdcefgh4dqkjv67uzcmw7ojee6xedzdetojuzjevtenxquvyku'
  for (
    const [args, text] of [
      [[...publish, '--host', server.host], 'cannot be used with --host'],
      [['jobs', '--host', server.host], 'cannot be used with --host'],
      [['--basic-auth', 'me:hunter2', ...publish], 'a token or a password'],
      [['--timeout', '5', ...publish], 'cannot be used with --timeout'],
      [[...publish, '--dry-run'], 'cannot be used with --dry-run'],
      [[...publish, '--encrypt-to', 'AGE-SECRET-KEY-HUNTER2'], 'is not an age public key'],
      [publish.with(1, cid), 'the content of a CID never changes'],
      [publish.with(1, join(home, 'missing')), 'no such file'],
      [publish.with(1, '/ipns/example.org'), 'Give a limit'],
      [['backup', join(home, 'refused'), '--verify', '--every', '1d'], 'cannot be used with --verify']
    ] as const
  ) expect(await pinswarm(...args), args.join(' ')).toMatchObject(failure(text))
  expect(await runInProcess(runClient, publish, { env: { ...environment(), CLUSTER_CREDENTIALS: 'me:hunter2' } }))
    .toMatchObject(failure('unset CLUSTER_CREDENTIALS'))
  const getuid = vi.spyOn(process as { getuid: () => number }, 'getuid').mockReturnValue(54_321)
  onTestFinished(() => getuid.mockRestore())
  for (const args of [publish, ['jobs', 'rm', 'taxes']]) {
    expect(await pinswarm(...args)).toMatchObject(failure('belongs to another user'))
  }
  getuid.mockRestore()
  expect(await jobsOf('refused')).toEqual([])
  expect(await succeed('name', 'ls')).not.toContain('refused')
})

test.skipIf(process.getuid?.() !== 0)("root creates a job for another user's server [as root only]", async () => {
  await write({ 'team/a.txt': 'a' })
  const publish = ['publish', join(home, 'team'), '--name', 'team']
  await succeed(...publish, '--merge')
  await chown(server.folder, 1234, 1235)
  onTestFinished(async () => await chown(server.folder, 0, 0))
  await chown(join(server.folder, 'jobs'), 1234, 1235).catch(() => {})
  expect(await pinswarm(...publish, '--every', '1d')).toMatchObject(failure('Repeat the command with --merge'))
  await succeed(...publish, '--merge', '--every', '1d')
  const [job] = await jobsOf('team')
  expect(await stat(join(server.folder, `jobs/${job?.id}.job`))).toMatchObject({ uid: 1234, gid: 1235 })
  expect(existsSync(join(server.folder, 'jobs/state/pinswarm/folders'))).toBe(true)
  expect((await pinswarm('jobs', 'run', 'team')).stderr).toContain('This folder publishes with --merge')
})

test('a sync job takes over from a publish job, receives changes, and saves only the path of its key', async () => {
  const [one, two, key] = ['studio-one', 'studio-two', 'studio-key'].map((name) => join(home, name)) as [
    string,
    string,
    string
  ]
  await write({ 'studio-one/a.txt': 'a', 'studio-one/b.txt': 'b' })
  await succeed('keygen', key)
  const recipient = (await succeed('keygen', '--public', key)).trim()
  await succeed('publish', one, '--name', 'studio', '--merge', '--encrypt-to', recipient, '--every', '1d')
  const created = await inFolder('.', 'sync', 'studio-one', '--identity', 'studio-key', '--every', '1h')
  expect(created).toMatchObject({ code: 0, stderr: expect.stringContaining(`saves the path ${key}, and not the key`) })
  expect(await jobsOf('studio')).toMatchObject([{
    kind: 'sync',
    args: ['--name=studio', `--identity=${key}`, '--', one]
  }])
  expect(await jobFiles()).not.toContain('AGE-SECRET-KEY')

  await succeed('sync', two, '--name', 'studio', '--identity', key)
  await rename(join(two, 'a.txt'), join(two, 'c.txt'))
  await rm(join(two, 'b.txt'))
  await succeed('sync', two)
  await succeed('jobs', 'run', 'studio')
  expect((await readdir(one)).sort()).toEqual(['.pinswarm', 'c.txt'])
  await rm(key)
  expect(await pinswarm('jobs', 'run', 'studio')).toMatchObject(failure(key))
  await succeed('jobs', 'rm', 'studio')

  await write({ 'often/a.txt': 'a' })
  const { stderr } = await pinswarm('sync', join(home, 'often'), '--name', 'often', '--every', '1m')
  expect([stderr.includes('keeps each version for 1 day'), stderr.includes('warning')]).toEqual([true, false])
  await succeed('jobs', 'rm', 'often')
})

test('a stopped server takes no job, but its jobs can be listed and removed', async () => {
  await write({ 'stopped/a.txt': 'a' })
  const publish = ['publish', join(home, 'stopped'), '--name', 'stopped', '--every', '1d']
  await succeed(...publish)
  await server.stop()
  expect(await pinswarm(...publish)).toMatchObject(failure('not running'))
  expect(await pinswarm('jobs', 'run', 'stopped')).toMatchObject(failure('no server is running'))
  expect(await pinswarm('jobs')).toMatchObject({ code: 0, stderr: expect.stringContaining('the server is stopped') })
  await succeed('jobs', 'rm', 'stopped')
  expect(await jobsOf('stopped')).toEqual([])
})
