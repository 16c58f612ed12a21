/** Runs the Windows builds of Node.js and of the addons in Wine. */
import { once } from 'node:events'
import { globSync } from 'node:fs'
import { chmod, mkdir, readdir, readFile, rm, stat, symlink, truncate, writeFile } from 'node:fs/promises'
import { basename, dirname, join } from 'node:path'
import { describe, expect, onTestFinished, test } from 'vitest'
import { eventually } from '../network/schedule.ts'
import { has, needs } from '../prerequisites.ts'
import type { Computer } from './computer.ts'
import { homeNetwork, linux } from './home-network.ts'
import { invitationOf, readmeFlow, waitForCopies } from './readme-flow.ts'
import { windows } from './wine.ts'

/** Creates these files below the home folder. Each contains its own path. */
async function createFiles ({ system }: Computer, paths: readonly string[]): Promise<void> {
  for (const path of paths) {
    await mkdir(dirname(join(system.home, path)), { recursive: true })
    await writeFile(join(system.home, path), path)
  }
}

/** Returns a command that lets cmd parse `line`. As an argument, the line would get Wine's quoting first. */
async function inCmd ({ system }: Computer, line: string): Promise<readonly string[]> {
  await writeFile(join(system.home, 'typed.bat'), `@${line}\r\n`)
  return ['wine', 'cmd', '/c', 'typed.bat']
}

/** Gives the process ID in a lock file to a program that runs until the test ends, as a reboot can. */
async function reuseProcessId ({ system }: Computer, lockFile: string): Promise<void> {
  const pidFile = join(system.home, 'other.pid')
  const script = 'fs.writeFileSync(process.argv[1], `${process.pid}\\n`); setInterval(() => {}, 1000)'
  const other = system.host.spawn(['wine', 'node', '--eval', script, `Z:${pidFile}`], system.env)
  onTestFinished(() => void other.kill('SIGKILL'))
  await eventually(async () => expect(await readFile(pidFile, 'utf8')).toContain('\n'))
  const lock = JSON.parse(await readFile(lockFile, 'utf8')) as object
  await writeFile(lockFile, JSON.stringify({ ...lock, pid: Number(await readFile(pidFile, 'utf8')) }))
}

/** Opens files in another program, which shares them with no other. Returns the function that ends that program. */
async function openExclusively ({ system }: Computer, paths: readonly string[]): Promise<() => Promise<void>> {
  const mark = join(system.home, 'opened')
  // The flag is UV_FS_O_EXLOCK. The program ends when its mark is deleted.
  const script = `const [mark, ...paths] = process.argv.slice(1)
    for (const path of paths) fs.openSync(path, 0x10000000)
    fs.writeFileSync(mark, '')
    setInterval(() => fs.existsSync(mark) || process.exit(), 50)`.replaceAll('\n', ';')
  const files = [mark, ...paths.map((path) => join(system.home, path))].map((path) => `Z:${path}`)
  const other = system.host.spawn(['wine', 'node', '--eval', script, ...files], system.env)
  onTestFinished(() => void other.kill('SIGKILL'))
  await eventually(async () => await stat(mark))
  return async () => void await Promise.all([once(other, 'exit'), rm(mark)])
}

/** Returns the Linux IDs of the processes that have this argument. */
async function processesWith (argument: string): Promise<string[]> {
  const ids = (await readdir('/proc')).filter((name) => /^\d+$/.test(name))
  const lines = await Promise.all(ids.map(async (id) => await readFile(`/proc/${id}/cmdline`, 'utf8').catch(() => '')))
  return ids.filter((_, index) => lines[index]?.split('\0').includes(argument))
}

describe.runIf(has('wine', 'network'))(`Windows${needs('wine', 'network')}`, () => {
  const computer = homeNetwork({ server: linux, member: windows })
  readmeFlow(computer)

  test('syncs a folder while another program has files open', async () => {
    const pc = computer('member')
    const at = (path: string): string => join(pc.system.home, path)
    await createFiles(pc, ['one/edited.txt', 'one/replaced.txt', 'one/removed.txt', 'one/free.txt'])
    const server = await pc.start()
    for (const folder of ['one', 'two']) await pc.run(['sync', folder, '--name', 'team'])
    for (const path of ['one/edited.txt', 'one/free.txt', 'two/replaced.txt', 'two/new.txt']) {
      await writeFile(at(path), 'new')
    }
    await rm(at('two/removed.txt'))
    await pc.run(['sync', 'two'])

    const close = await openExclusively(pc, ['one/edited.txt', 'one/replaced.txt', 'one/removed.txt'])
    expect(await pc.attempt(['sync', 'one'])).toMatchObject({
      code: 1,
      stderr: expect.stringMatching(
        /3 entries were not synced: edited.txt \(another program is using it\)/
      ) as string
    })
    expect(await pc.run(['cat', 'team/free.txt', 'team/edited.txt'])).toBe('newone/edited.txt')
    expect(await readFile(at('one/new.txt'), 'utf8')).toBe('new')

    await close()
    for (const folder of ['one', 'two']) await pc.run(['sync', folder])
    for (const folder of ['one', 'two']) {
      const names = (await readdir(at(folder))).filter((name) => name !== '.pinswarm').sort()
      expect(names).toEqual(['edited.txt', 'free.txt', 'new.txt', 'replaced.txt'])
      for (const name of names) expect(await readFile(at(`${folder}/${name}`), 'utf8')).toBe('new')
    }
    await server.kill()
  })

  test('runs jobs with Windows paths, and ends a run with its server', async () => {
    const pc = computer('member')
    const { home } = pc.system
    // The process ID distinguishes the job's process from that of another test run.
    const [source, backup] = [`My Notes ${process.pid}`, 'C:\\Job Backup']
    const absolute = `C:\\users\\${basename(home)}\\${source}`
    await createFiles(pc, [`${source}/2026/first.txt`])
    const server = await pc.start()
    await pc.run(['publish', '--name', 'notes', '--every', '1d', `.\\${source}`])
    await pc.run(['backup', '--every', '1d', backup])
    expect(JSON.parse(await pc.run(['--enc', 'json', 'jobs']))).toMatchObject([
      { kind: 'backup', target: backup, last_error: null },
      { kind: 'publish', args: expect.arrayContaining([absolute]) as string[], last_error: null }
    ])

    await createFiles(pc, [`${source}/second.txt`])
    for (const job of ['notes', backup]) await pc.run(['jobs', 'run', job])
    expect(await pc.run(['cat', '--backup', backup, 'notes/second.txt'])).toBe(`${source}/second.txt`)

    // This sparse file takes the run many minutes.
    await createFiles(pc, [`${source}/large.bin`])
    await truncate(join(home, source, 'large.bin'), 2 ** 36)
    const running = pc.attempt(['jobs', 'run', 'notes'])
    await eventually(async () => expect(await processesWith(absolute)).toHaveLength(1))
    await server.kill()
    await eventually(async () => expect(await processesWith(absolute)).toEqual([]))
    expect(await running).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('the server has stopped') as string
    })
  })

  test('stores the files of a OneDrive folder, and expands wildcards', async () => {
    const pc = computer('member')
    await createFiles(pc, ['cloud/cat.txt', 'work/plan.txt', 'one.md', 'two.md', 'three.txt'])
    // Wine shows a Unix link to a folder as a reparse point that is no link, as Windows does with a OneDrive folder.
    await symlink('../cloud', join(pc.system.home, 'work/photos'))
    await pc.start()

    await pc.run(['add', '-r', '--name', 'added', 'work'])
    await pc.run(['publish', '--name', 'published', '~\\work'])
    expect(await pc.run(['cat', 'added/photos/cat.txt', 'published/photos/cat.txt'])).toBe('cloud/cat.txt'.repeat(2))
    expect((await pc.run(['add', '*.md'])).match(/\w+\.(?:md|txt)$/gm)).toEqual(['one.md', 'two.md'])
  })

  test('downloads a folder with entries that Windows cannot create, and stores modes that work on Linux', async () => {
    const [pc, server] = [computer('member'), computer('server')]
    const files = ['notes/10:30.txt', 'notes/aux.c', 'notes/plain.txt', 'notes/why?.txt']
    await createFiles(server, files)
    await symlink('plain.txt', join(server.system.home, 'notes/latest'))
    await server.start()
    await server.run(['add', '-r', 'notes'])
    await pc.start(['join', await invitationOf(server)])
    await waitForCopies(server, ['notes/'])

    await pc.run(['backup', 'backup'])
    for (const [target, flags] of [['from-cluster', []], ['from-backup', ['--backup', 'backup']]] as const) {
      const { code, stderr } = await pc.attempt(['get', ...flags, '-o', target, 'notes'])
      expect(code, stderr).toBe(1)
      for (const entry of ['10:30.txt', 'aux.c', 'why?.txt', 'latest']) expect(stderr).toContain(entry)
      const folder = join(pc.system.home, target)
      const names = await readdir(folder)
      expect(names.filter((name) => /[:?]|^aux\./.test(name))).toEqual([])
      const contents = await Promise.all(names.map(async (name) => await readFile(join(folder, name), 'utf8')))
      expect(contents.toSorted()).toEqual(files)
    }

    await createFiles(pc, ['letters/2026/draft.txt', 'letters/2026/sent.txt'])
    await chmod(join(pc.system.home, 'letters/2026/sent.txt'), 0o444)
    await pc.run(['add', '-r', '--preserve-mode', 'letters'])
    await waitForCopies(server, ['letters/'])
    await server.run(['get', 'letters'])
    // The other bits depend on the umask.
    const modeOf = async (path: string): Promise<number> => (await stat(join(server.system.home, path))).mode & 0o702
    expect(await modeOf('letters/2026')).toBe(0o700)
    expect(await modeOf('letters/2026/draft.txt')).toBe(0o600)
    expect(await modeOf('letters/2026/sent.txt')).toBe(0o400)
  })

  test('starts after a shutdown although the process ID is reused, and reports lost changes below a non-ASCII path', async () => {
    const pc = computer('member')
    const [folder, config] = [join(pc.system.home, 'Данные é'), ['-c', 'Данные é']]
    await createFiles(pc, ['kept.txt'])
    const first = await pc.start(config)
    await pc.run([...config, 'add', '--wait', 'kept.txt'])
    expect((await pc.attempt(config)).stderr).toContain('a server is running')
    await first.kill()

    await reuseProcessId(pc, join(folder, 'cluster.lock'))
    const second = await pc.start(config)
    expect(await second.output()).not.toContain('has lost changes')
    expect(await pc.run([...config, 'cat', 'kept.txt'])).toBe('kept.txt')
    await pc.run([...config, 'rm', 'kept.txt'])
    await second.kill()

    // Damage only the last record. The loss of the first, a counter, would be noticed in another way.
    const log = globSync(join(folder, 'leveldb/*.log')).toSorted().at(-1) ?? expect.fail('no write-ahead log')
    await writeFile(log, (await readFile(log)).map((byte, index, { length }) => index === length - 1 ? ~byte : byte))
    expect(await (await pc.start(config)).output()).toContain('has lost changes')
  })

  test('prints commands that work in cmd, and warns about a folder outside the profile', async () => {
    const pc = computer('member')
    const config = ['-c', 'C:\\Shared Data']
    await createFiles(pc, ['my note.txt'])
    const summary = await (await pc.start(config)).output()
    expect(summary).toContain('outside your user profile')
    const runPrinted = async (line: string | undefined): Promise<string> => {
      const { code, stdout, stderr } = await pc.execute(await inCmd(pc, line ?? expect.fail(summary)))
      expect(code, `${line}: ${stdout}${stderr}`).toBe(0)
      return stdout
    }
    await runPrinted(/^ +Add a file +(.+)/m.exec(summary)?.[1]?.replace(/FILE$/, '"my note.txt"'))

    const invitation = await runPrinted(/^ +A second peer +(.+)/m.exec(summary)?.[1])
    const line = /^On this computer.*\n +(.+)/m.exec(invitation)?.[1] ?? expect.fail(invitation)
    const second = await pc.launch(await inCmd(pc, line))
    expect(await second.output()).not.toContain('outside your user profile')
    await eventually(async () => expect(await pc.run([...config, 'ls'])).toMatch(/^my note\.txt .* 2 +safe\b/m))
  })
})
