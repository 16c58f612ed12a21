/** Opens the gateway's own pages as the recipient of a link does, on a phone. */
import AxeBuilder from '@axe-core/playwright'
import type { Page } from '@playwright/test'
import { mkdir, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { ClusterClient } from '../../../src/api/client.ts'
import { freePort } from '../../ports.ts'
import { ctl, expect, test } from '../support/fixtures.ts'

test.use({ viewport: { width: 360, height: 740 } })

async function expectFinished (page: Page, heading: string): Promise<void> {
  await expect(page.getByRole('heading', { level: 1 })).toHaveText(heading)
  expect(await page.evaluate(() => document.documentElement.scrollWidth - innerWidth)).toBeLessThanOrEqual(0)
  for (const colorScheme of ['dark', 'light'] as const) {
    await page.emulateMedia({ colorScheme })
    // The default mode opens a second page, and cannot exchange its results with a sandboxed one.
    const { violations } = await new AxeBuilder({ page }).setLegacyMode().analyze()
    expect(violations.map(({ id, nodes }) => `${id}: ${nodes[0]?.html}`)).toEqual([])
  }
}

test(
  'a link to 500 photos shows previews, its expiry and a ZIP, and its error pages match',
  async ({ page, cluster }, info) => {
    const folder = info.outputPath('Holiday')
    await mkdir(join(folder, 'zoo'), { recursive: true })
    for (let number = 1; number <= 500; number++) {
      await writeFile(
        join(folder, `photo ${number}.svg`),
        `<svg xmlns="http://www.w3.org/2000/svg" width="${number}" height="7"/>`
      )
    }
    for (const name of ['clip.mp4', `${'long'.repeat(40)}.txt`, 'zoo/<b>.txt']) {
      await writeFile(join(folder, name), name)
    }
    const port = await freePort()
    const peer = await cluster.peer('one', {
      env: { CLUSTER_GATEWAY_LISTENMULTIADDRESS: `/ip4/127.0.0.1/tcp/${port}` }
    })
    const cid = (await ctl(peer, 'add', '-Q', '-r', '--name', 'Holiday', folder)).trim()
    const { links } = new ClusterClient({ url: peer.base })
    const { id, urlPath } = await links.create({ cid, expiresIn: 172_800 })
    const url = `http://127.0.0.1:${port}${urlPath}`

    const requested: string[] = []
    page.on('request', (request) => requested.push(request.url()))
    const response = await page.goto(url)
    expect(response?.headers()).toMatchObject({
      'content-security-policy': expect.stringMatching(/^sandbox(?!.*allow-same-origin)/),
      'referrer-policy': 'no-referrer',
      'cache-control': 'private, no-store'
    })
    const previews = page.getByRole('list', { name: 'Images and videos' }).getByRole('listitem')
    await expect(previews).toHaveCount(50)
    await expect(page.locator('img').first()).toHaveJSProperty('naturalWidth', 1)
    expect(requested.filter((each) => /clip|photo%2049/.test(each))).toEqual([])
    await expect(page.getByRole('main')).toContainText(
      /503 items, about \d+(\.\d)? kB in total\. This link expires on \d+ \w+ \d{4} at \d\d:\d\d UTC/
    )
    await expectFinished(page, 'Holiday')

    await page.getByRole('link', { name: 'Next' }).click()
    await expect(previews.first()).toContainText('photo 50.svg')
    await expect(page.getByRole('navigation', { name: 'Pages' })).toContainText('53 to 102 of 503')

    const [viewer] = await Promise.all([page.waitForResponse(/view=/), previews.first().getByRole('img').click()])
    for (const name of ['content-security-policy', 'referrer-policy', 'cache-control']) {
      expect(viewer.headers()[name]).toBe(response?.headers()[name])
    }
    await page.getByRole('link', { name: 'Next' }).click()
    await expect(page.getByRole('img', { name: 'photo 51.svg' })).toHaveJSProperty('naturalWidth', 51)
    await expect(page.getByRole('link', { name: 'Previous' })).toBeInViewport({ ratio: 1 })
    await expect(page.getByRole('main')).toContainText('52 of 501')
    await expectFinished(page, 'photo 51.svg')
    await page.getByRole('link', { name: 'Back to Holiday' }).click()
    await expect(previews.first()).toContainText('photo 51.svg')
    await page.goto(url)

    const [download] = await Promise.all([
      page.waitForEvent('download'),
      page.getByRole('link', { name: 'ZIP' }).click()
    ])
    expect(download.suggestedFilename()).toBe('Holiday.zip')
    // The archive is not compressed, so the content of each file follows its name.
    const zip = await readFile(await download.path(), 'utf8')
    expect(zip.match(/Holiday\/photo (\d+)\.svg<svg [^>]*width="\1"/g)).toHaveLength(500)
    expect(zip).toMatch(/Holiday\/zoo\/_b_~\w{8}\.txtzoo\/<b>\.txt/)

    await page.getByRole('link', { name: 'zoo' }).click()
    await expect(page.getByRole('link', { name: '<b>.txt' })).toBeVisible()
    await expectFinished(page, 'zoo')
    await page.goto(`${url}/missing`)
    await expectFinished(page, 'Nothing was found here')
    await links.revoke(id)
    await page.goto(url)
    await expectFinished(page, 'This link does not work')
  }
)
