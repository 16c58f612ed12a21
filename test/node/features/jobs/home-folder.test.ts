/** Tests that a job with default settings brings a home folder back as it was on a given day. */
import { execFileSync } from 'node:child_process'
import * as fs from 'node:fs'
import { dirname, join } from 'node:path'
import { expect, it } from 'vitest'
import { LiveDisk } from '../../folders/live-disk.ts'
import { temporaryFolder } from '../../temporary-folder.ts'
import { day } from './jobs.ts'
import { laptopAndHome } from './laptop.ts'

const log = 'logs/app.log'

const git = (folder: string, ...args: string[]): string =>
  execFileSync('git', ['-c', 'user.name=test', '-c', 'user.email=test@example.com', '-c', 'gc.auto=0', ...args], {
    cwd: join(folder, 'project'),
    env: { PATH: process.env['PATH'], GIT_CONFIG_GLOBAL: '/dev/null' },
    encoding: 'utf8'
  })

/** Describes each entry that no other program uses during the publish. The times are in ms. */
const stateOf = (folder: string): Record<string, unknown> =>
  Object.fromEntries(
    ['', ...fs.readdirSync(folder, { recursive: true, encoding: 'utf8' })].flatMap((path) => {
      const [full, stats] = [join(folder, path), fs.lstatSync(join(folder, path))]
      if (path === log || /^(?:tmp|\.pinswarm)\b/.test(path)) return []
      const content = stats.isFile() ? fs.readFileSync(full, 'base64') : stats.isSymbolicLink() && fs.readlinkSync(full)
      return [[path, { content, mode: stats.mode.toString(8), time: Math.round(stats.mtimeMs) }]]
    })
  )

it('restores the bytes, modes and dates of a given day after 100 days', async () => {
  const { laptop, home, start, pinswarm, work, sleep, settle } = await laptopAndHome()
  const [source, disk, states] = [join(await temporaryFolder(), 'home'), new LiveDisk(), new Map<number, unknown>()]
  const at = (path: string): string => join(source, path)
  function write (today: number, path: string, mode = 0o644): void {
    fs.mkdirSync(dirname(at(path)), { recursive: true })
    fs.writeFileSync(at(path), `${path} on day ${today}`, { mode })
    fs.utimesSync(at(path), new Date(start), new Date(start + today * day - 1500))
  }
  async function succeed (...args: string[]): Promise<string> {
    const { code, stdout, stderr } = await pinswarm(...args)
    expect(code, stderr).toBe(0)
    return stdout + stderr
  }
  write(-400, '.ssh/id', 0o600)
  write(-300, 'project/build.sh', 0o755)
  write(-200, 'letters/old', 0o444)
  write(0, log)
  write(0, 'tmp/build/part')
  fs.chmodSync(at('.ssh'), 0o700)
  fs.symlinkSync('letters/old', at('latest'))
  git(source, 'init', '--quiet', '--template=')
  disk.duringRead.set(at(log), () => fs.appendFileSync(at(log), ' more'))
  disk.beforeOpen.set(at('tmp/build'), (count) => count % 3 === 0 && fs.rmSync(at('tmp/build'), { recursive: true }))
  await sleep(12)
  await work(1)
  await succeed('publish', source, '--name', 'home', '--every', '12h')

  for (let today = 1; today <= 100; today++) {
    await sleep(22)
    write(today, 'diary', 0o600)
    write(today, 'tmp/build/part')
    if (today % 20 === 1) {
      write(today, 'project/main.c')
      git(source, 'add', '.')
      git(source, 'commit', '--quiet', '--message', `Day ${today}`)
    }
    if (today === 78) fs.chmodSync(at('letters'), 0o750)
    if (today === 90) fs.rmSync(at('.ssh'), { recursive: true })
    states.set(today, stateOf(source))
    await work(2)
  }

  const dateOf = (today: number): string => `${new Date(start + today * day).toISOString().slice(0, 10)}T23:59Z`
  for (const today of [72, 85]) {
    const copy = join(await temporaryFolder(), 'copy')
    await succeed('get', `home@${dateOf(today)}`, '-o', copy)
    expect(stateOf(copy)).toEqual(states.get(today))
    expect(fs.readFileSync(join(copy, log), 'utf8')).toMatch(/^logs\/app\.log on day 0(?: more){72,}$/)
    expect(git(copy, 'status', '--porcelain')).toBe('')
    git(copy, 'fsck', '--strict')
  }
  await settle()
  expect((await laptop.peer.names?.get('home'))?.versions).toHaveLength(30)
  expect(await pinswarm('get', `home@${dateOf(70)}`, '-o', at('../old'))).toMatchObject({ code: 1 })
  expect([laptop.events, home.events]).toEqual([[], []])
}, 180_000)
