/** Tests the search inside folders, in the dashboard and in `pinswarm ls`. */
import { toArray } from '../../../src/base/async/to-array.ts'
import { expectAccessible, expectInside } from '../support/dashboard.ts'
import { expect, test } from '../support/fixtures.ts'

test('finds files inside folders and names, shows its progress, and can be cancelled', async ({ machines, page }) => {
  const { client, url, onTerminal } = await machines.start('server')
  const files = ['a.txt', 'Zürich b.txt', 'deep/er/zurich c.txt'].map((
    path
  ) => ({ kind: 'file', path, content: path } as const))
  await toArray(client.add(files, { wrapWithDirectory: true, name: 'a.txt and 2 more' }))
  await toArray(client.add(new File(['plain'], 'plain.txt'), { name: 'plain.txt' }))
  await client.names.publish('trips', [new File(['old'], 'zurich old.txt')])
  await client.names.publish('trips', [new File(['new'], 'zurich new.txt')])
  expect(await onTerminal('ls --search plain')).toContain('To search inside folders too, add -r.')
  expect((await onTerminal('ls -r --search zurich')).match(/z.rich \w+/gi)).toEqual([
    'zurich c',
    'Zürich b',
    'zurich new'
  ])

  await page.setViewportSize({ width: 360, height: 740 })
  await page.goto(`${url}/webui/#/pins`)
  await page.getByRole('searchbox').fill('ZURICH txt')
  await expect(page.getByText('No matching files')).toBeVisible()
  await expectInside(page)
  // Hold back the listings, so that the search is still running when it is cancelled.
  await page.route('**/ipfs/**', () => {})
  await page.getByRole('link', { name: 'Search inside folders' }).click()
  await expect(page.getByRole('progressbar', { name: 'Search' })).toBeVisible()
  await page.getByRole('button', { name: 'Cancel' }).click()
  await expect(page.getByRole('main')).toContainText('The search was cancelled after 0 of 2 folders')

  await page.route('**/ipfs/**/content', async (route) => await route.abort())
  await page.route(/\/ipfs\/\w+$/, async (route) => await route.continue())
  await page.getByRole('button', { name: 'Search again' }).click()
  await expect(page.getByRole('main')).toContainText('The results may be incomplete, because trips could not be read')

  await page.unrouteAll({ behavior: 'ignoreErrors' })
  await page.getByRole('button', { name: 'Search again' }).click()
  await expect(page.getByRole('main')).toContainText('3 matches among 6 items')
  await expectInside(page)
  await expectAccessible(page)
  await page.getByRole('link', { name: 'zurich c.txt' }).click()
  await expect(page.getByRole('main')).toContainText('deep/er/zurich c.txt')
})

test('Ctrl-C makes ls print the matches that it has found so far', async ({ machines }) => {
  const { client, onTerminal } = await machines.start('server')
  await toArray(client.add([new File(['a'], 'match.txt')], { wrapWithDirectory: true, name: 'a' }))
  // No machine has this content, so the search waits for it.
  await client.pin('QmY7Yh4UquoXHLPFo2XbhXkhBvFoPwmQUSa92pxnxjQuPU', { name: 'z' })
  const shown = await onTerminal('ls -r --search match --search-timeout 0', '\x03', /1 of 2 items, 1 folder read/)
  expect(shown).toContain('a/match.txt')
})
