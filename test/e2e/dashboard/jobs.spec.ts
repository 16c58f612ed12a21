/** Browser tests of the jobs in the overview. */
import { rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { JobFiles } from '../../../node/features/jobs/job-files.ts'
import { fastFailureDetection } from '../../processes.ts'
import { expectAccessible, expectFits, expectInside, taskOf } from '../support/dashboard.ts'
import { expect, test } from '../support/fixtures.ts'
import { overdueBackup } from '../support/overdue-job.ts'

test('the overview shows the last success of the jobs of all servers, and the overdue ones first', async ({ page, machines }) => {
  test.slow()
  const [home, laptop] = [
    await machines.create('home', fastFailureDetection),
    await machines.create('laptop', fastFailureDetection)
  ]
  await home.start()
  await laptop.start('join', await home.invite())
  await expect.poll(laptop.servers, { timeout: 60_000 }).toBe(2)
  const notes = join(home.folder, 'notes.txt')
  await writeFile(notes, 'notes')
  await home.pinswarm(`publish ${notes} --name notes --every 90m`)
  const { disk } = await overdueBackup(laptop)
  await expect.poll(async () => await laptop.pinswarm('status --jobs --enc json'), { timeout: 60_000 })
    .toMatch(/"error".*"publish"/s)
  await expect.poll(async () => await home.pinswarm('status --jobs'), { timeout: 60_000 }).toMatch(/\d +overdue/)

  const jobs = page.locator('.jobs > li')
  await page.goto(`${laptop.url}/webui/`)
  await expect(page.locator('.summary')).toContainText('1 job is overdue')
  await expect(jobs).toHaveText([
    /^backup to .*On laptop, every 1 d\. Last success: .*\d{4}.*Last error: .*overdue$/,
    /^publishOn home, every 90 min\. Last success: .*\d{4}.*not overdue$/
  ])
  await expect(jobs.first()).toContainText(disk)
  await expectAccessible(page)
  await page.setViewportSize({ width: 390, height: 844 })
  await expectInside(page)

  await page.goto(`${home.url}/webui/`)
  await expect(jobs).toHaveText([/^backupOn laptop, .*[^ ]overdue$/, /^publish of notesOn home, .*ok$/])
  await expect(page.locator('main')).not.toContainText('usb-disk')
})

test('a job whose last run has failed needs attention at once', async ({ page, machines }) => {
  const home = await machines.start('home')
  const notes = join(home.folder, 'notes.txt')
  await writeFile(notes, 'notes')
  await home.pinswarm(`publish ${notes} --name notes --every 90m`)
  await home.stop()
  await rm(notes)
  const files = new JobFiles(home.folder)
  for (const { id, job: _, ...state } of await files.jobs()) {
    await files.write(id, 'state', { ...state, lastSuccess: Date.now() - 6e6 })
  }
  await home.start()
  await page.goto(`${home.url}/webui/`)
  await expect(taskOf(page, 'publish of notes has failed')).toContainText(
    /\(.*\d:\d\d.*\).*Cause: .*notes\.txt.*Next try: /,
    { timeout: 90_000 }
  )
  await expect(page.locator('.summary')).toContainText('1 job has failed')
  await expectFits(page)
})
