/** Tests three months of a laptop that sleeps, publishes a folder, and backs up to a disk that is sometimes missing. */
import { existsSync } from 'node:fs'
import { mkdir, readdir, rename, rmdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { listsIn } from '../../../../node/features/backup/file-lists.ts'
import { temporaryFolder } from '../../temporary-folder.ts'
import { day } from './jobs.ts'
import { type AlertEvent, laptopAndHome } from './laptop.ts'

const range = (first: number, last: number): number[] => Array.from({ length: last - first + 1 }, (_, at) => first + at)

const diskIsMissing = [...range(10, 11), ...range(20, 29)]
const laptopIsInDrawer = range(40, 51)
const sourceIsMissing = range(70, 72)
const workDays = range(1, 90).filter((each) => !laptopIsInDrawer.includes(each))

/** Returns a function that replaces a folder with an empty mount point, or brings it back. */
const mountable = (path: string) => async (isMounted: boolean): Promise<void> => {
  const away = `${path}.away`
  if (isMounted !== existsSync(away)) return
  // This fails if a job has written to the mount point.
  if (isMounted) await rmdir(path)
  await (isMounted ? rename(away, path) : rename(path, away))
  if (!isMounted) await mkdir(path)
}

const summaryOf = (events: readonly AlertEvent[]): string[] =>
  events.map((event) => `day ${event.day}: ${event.alert} ${event.status}`)

it('publishes and backs up for three months, and raises an alert for each long gap', async () => {
  const { laptop, home, start, pinswarm, work, sleep, settle, restart } = await laptopAndHome()
  const [source, disk] = [join(await temporaryFolder(), 'docs'), join(await temporaryFolder(), 'disk')]
  const [mountSource, mountDisk] = [mountable(source), mountable(disk)]
  const dayOf = (time: string): number => Math.floor((Date.parse(time) - start) / day)
  async function succeed (...args: string[]): Promise<string> {
    const { code, stdout, stderr } = await pinswarm(...args)
    expect(code, stderr).toBe(0)
    return stdout
  }
  await mkdir(source)
  await writeFile(join(source, 'diary'), 'day 0')
  await sleep(8)
  await work(1)
  await succeed('publish', source, '--name', 'docs', '--every', '4h')
  await succeed('backup', disk, '--every', '1d')
  await work(7)
  await sleep(16)

  // The laptop is awake from 8:00 to 16:00. Its owner edits the diary before the first publish of the day.
  for (const today of range(1, 90)) {
    if (laptopIsInDrawer.includes(today)) {
      await sleep(24)
      continue
    }
    await mountDisk(!diskIsMissing.includes(today))
    await mountSource(!sourceIsMissing.includes(today))
    if (!sourceIsMissing.includes(today)) await writeFile(join(source, 'diary'), `day ${today}`)
    await work(8)
    if (today % 7 === 0) await restart()
    await sleep(16)
  }
  await work(1)
  await settle()

  // Each day with a change has one version, and the last 30 stay.
  const published = [0, ...workDays.filter((each) => !sourceIsMissing.includes(each))]
  const { versions = [], conflicts } = await laptop.peer.names?.get('docs') ?? {}
  const diaries = []
  for (const { cid } of versions.toReversed()) diaries.push(await succeed('cat', `docs@${cid.slice(-6)}/diary`))
  expect([diaries, conflicts]).toEqual([published.slice(-30).map((each) => `day ${each}`), []])

  // Each such day with the disk has one snapshot, with that day's version. Removing old versions can cause others.
  const snapshots = (await listsIn(join(disk, 'pins'))).filter(({ time }) => !sourceIsMissing.includes(dayOf(time)))
  const saved = []
  for (const { number, time } of snapshots) {
    saved.push([dayOf(time), await succeed('cat', '--backup', disk, '--snapshot', String(number), 'docs/diary')])
  }
  expect(saved).toEqual(published.filter((each) => !diskIsMissing.includes(each)).map((each) => [each, `day ${each}`]))
  await succeed('backup', '--verify', disk)
  expect(await readdir(source)).toEqual(['diary'])

  // The laptop counts only its own running time, so neither two days without the disk nor the drawer raise its alert.
  expect(summaryOf(laptop.events)).toEqual([
    'day 25: job firing',
    'day 30: job resolved',
    'day 70: job firing',
    'day 73: job resolved'
  ])
  expect(laptop.events[0]?.text).toContain(`The last error was: ${disk} holds no backup`)
  expect(laptop.events[2]?.text).toMatch(/^The publish of docs on laptop .*The last error was: /)
  // The home server waits for a week.
  expect(summaryOf(home.events)).toEqual([
    'day 26: job_silent firing',
    'day 30: job_silent resolved',
    'day 46: job_silent firing',
    'day 52: job_silent resolved'
  ])
  expect(JSON.stringify(home.events)).not.toContain(disk)
}, 180_000)
