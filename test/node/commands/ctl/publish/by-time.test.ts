/** Tests dates and durations as versions in arguments, and the advice for paths that `restore` cannot restore. */
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, it, onTestFinished, vi } from 'vitest'
import { temporaryFolder } from '../../../temporary-folder.ts'
import { failure, publisher } from './publisher.ts'

/** Publishes `docs` at noon UTC on November 10, 15 and 20. The commands then run on November 22, in Berlin. */
async function start () {
  const server = await publisher({ hasRealClock: true })
  const { cluster: { clock }, publish } = server
  const { now } = clock
  vi.stubEnv('TZ', 'Europe/Berlin')
  vi.useFakeTimers({ toFake: ['Date'], now: now(), shouldAdvanceTime: true })
  onTestFinished(() => void vi.useRealTimers().unstubAllEnvs())
  const publishOn = async (day: number) => {
    const shift = Date.UTC(2026, 10, day, 12) - now()
    const spy = vi.spyOn(clock, 'now').mockImplementation(() => now() + shift)
    return await publish({ a: `day ${day}`, [`only${day}`]: '' }).finally(() => spy.mockRestore())
  }
  const [first, second, third] = [await publishOn(10), await publishOn(15), await publishOn(20)]
  const ids = async () => (await server.state())?.versions.map(({ cid }) => cid.slice(-6))
  return { ...server, first, second, third, ids }
}

it('reads, compares and rolls back by a date or duration, and prints the time to stderr', async () => {
  const { run, succeed, first, second, state } = await start()
  expect(await run('cat', 'docs@2026-11-16/a')).toEqual({
    code: 0,
    stdout: 'day 15',
    stderr:
      `The newest kept version up to 2026-11-16 23:59:59 local time (UTC+01:00) is docs@${second.id} from 2026-11-15 13:00:00.\n`
  })
  expect(await succeed('cat', 'docs@3d/a', '/name/docs@1w2d/a', 'docs@2026-11-20 13:00/a')).toBe('day 15day 10day 20')
  const listed = await succeed('--enc', 'json', 'ls', 'docs@3d')
  expect(listed.replaceAll('docs@3d', '')).toBe(
    (await succeed('--enc', 'json', 'ls', `docs@${second.id}`)).replaceAll(`docs@${second.id}`, '')
  )
  const saved = await temporaryFolder()
  await succeed('get', 'docs@2026-11-10', '-o', saved)
  expect(await readFile(join(saved, 'docs/a'), 'utf8')).toBe('day 10')
  expect(await succeed('status', 'docs@3d')).toContain(second.version.cid)
  expect(await succeed('name', 'diff', 'docs', '10d', '2026-11-15'))
    .toBe(await succeed('name', 'diff', 'docs', first.id, second.id))
  expect((await run('name', 'rollback', 'docs', '2026-11-14')).stderr).toContain(`docs@${first.id} from 2026-11-10`)
  expect((await state())?.current.content).toBe(first.version.content)
})

it('explains a time that is too early or invalid', async () => {
  const { run, succeed, first, folder } = await start()
  const tooEarly = failure(`no kept version as old as 30d. The oldest is docs@${first.id} from 2026-11-10 13:00:00`)
  for (const words of [['cat', 'docs@30d/a'], ['ls', 'docs@30d'], ['name', 'rollback', 'docs', '30d']]) {
    expect(await run(...words)).toMatchObject(tooEarly)
  }
  expect(await run('cat', 'docs@2026-11-31/a')).toMatchObject(failure('error: "2026-11-31" is not a valid time'))
  for (const words of [['cat', 'docs@yesterday/a'], ['name', 'diff', 'docs', '1y']]) {
    expect(await run(...words)).toMatchObject(failure('or a duration such as 3d'))
  }
  await succeed('publish', folder, '--site', 'a.example')
  expect(await run('cat', 'a.example@3d/a')).toMatchObject(failure('Did you mean site:a.example@3d/a?'))
})

it('prefers the names that contain a time, and never takes a short duration for an ID', async () => {
  const { run, succeed, cluster, folder } = await start()
  await succeed('name', 'put', 'docs@3d', join(folder, 'a'))
  await cluster.add('below', { name: 'docs@4d/below' })
  expect(await run('cat', 'docs@3d/a')).toEqual({ code: 0, stdout: 'day 20', stderr: '' })
  expect(await succeed('cat', 'docs@3d@2030-01-01/a', 'docs@4d/a')).toBe('day 20day 15')
  expect(await succeed('ls', 'docs@4d')).toContain('docs@4d/below')
  await succeed('name', 'rm', '--yes', 'docs@3d')
  expect(await succeed('cat', 'docs@3d/a')).toBe('day 15')

  let cid = ''
  for (let at = 0; !/\dm$/.test(cid); at++) cid = String(await cluster.add(`file ${at}`, { name: 'plain' }))
  expect(await run('cat', `plain@${cid.slice(-2)}`)).toMatchObject(failure('no file is named'))
})

it('removes and gives up nothing by a time, and names the ID instead', async () => {
  const { run, succeed, second, ids } = await start()
  const [before, refusal] = [await ids(), failure(`If you mean that one, give docs@${second.id}`)]
  for (const line of ['name rm -y docs', 'name rm -y', 'rm -y', 'pin set --expire-in 1s', 'pin accept-loss']) {
    expect(await run(...line.split(' '), line.endsWith('docs') ? '3d' : 'docs@3d'), line).toMatchObject(refusal)
  }
  expect(await run('name', 'rm', 'docs', '2026-01-01')).toMatchObject(failure('name rm docs --path 2026-01-01\n'))
  expect(await ids()).toEqual(before)

  await succeed('rm', `docs@${second.id}`)
  expect(await run('pin', 'erase', 'docs@3d')).toMatchObject(refusal)
  // The version of that time is still kept, so the older one that was removed stays removed.
  await succeed('pin', 'restore', 'docs@1d')
  expect(await ids()).toHaveLength(2)
  await succeed('pin', 'restore', 'docs@3d')
  expect(await ids()).toEqual(before)
})

it('selects among the versions of all snapshots of a backup', async () => {
  const { run, succeed, first, second, third, ids } = await start()
  const backup = await temporaryFolder()
  await succeed('backup', backup)
  await succeed('rm', `docs@${second.id}`)
  await succeed('backup', backup)
  await succeed('rm', `docs@${first.id}`)
  expect(await succeed('cat', '--backup', backup, 'docs@3d/a')).toBe('day 15')
  expect(await succeed('cat', '--backup', backup, '--snapshot', '2', 'docs@3d/a')).toBe('day 10')
  expect(await succeed('restore', '--list', backup, 'docs@10d')).toMatch(new RegExp(`^.* docs@${first.id}\n$`))
  expect(await run('restore', backup, 'docs@30d')).toMatchObject(failure('no kept version as old as 30d'))
  expect(await run('restore', backup, 'docs@3d')).toMatchObject(
    failure(` restore ${backup} --snapshot 1 docs@${second.id}\n`)
  )
  expect(await ids()).toEqual([third.id])
  await succeed('restore', backup, '--snapshot', '1', 'docs@3d')
  expect(await ids()).toEqual([third.id, second.id])
})

it('points from restore and pin restore to name restore for a path inside a name', async () => {
  const { run, succeed, cluster, first, second } = await start()
  const backup = await temporaryFolder()
  await cluster.add('plain', { name: 'plain' })
  await succeed('backup', backup)
  for (const command of [['restore'], ['restore', backup], ['pin', 'restore']]) {
    for (const path of ['docs/gone/b', '/name/docs/a', `docs@${first.id}/a`, 'docs@3d/a']) {
      expect(await run(...command, path)).toMatchObject(failure(` name restore ${path}\n`))
    }
    for (const other of ['plain/a', 'unknown/a']) {
      expect(await run(...command, other)).toEqual({
        code: 1,
        stdout: '',
        stderr: expect.not.stringContaining('name restore') as string
      })
    }
  }
  expect((await run('name', 'log', 'docs/a')).stderr).toContain(` name restore docs@${second.id}/a\n`)
  expect((await run('name', 'log', '--backup', backup, 'docs/a')).stderr).not.toContain('name restore')
  await succeed('rm', `docs@${first.id}`)
  expect((await run('pin', 'restore', `docs@${first.id}/a`)).stderr).toMatch(
    new RegExp(`First run: .* pin restore /name/docs@${first.id}\\. Then.* run: .* name restore docs@${first.id}/a\n$`)
  )
  await succeed('rm', '--yes', 'docs')
  expect(await run('pin', 'restore', 'docs/a')).toMatchObject(failure(' pin restore /name/docs. '))
})
