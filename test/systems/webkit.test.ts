/** Runs the dashboard of the installed package in WebKitGTK, which has Safari's engine. */
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { describe, expect, test } from 'vitest'
import { eventually } from '../network/schedule.ts'
import { has, needs } from '../prerequisites.ts'
import { homeNetwork, linux } from './home-network.ts'
import { openBrowser, type Page } from './webdriver.ts'

async function goTo (page: Page, view: string): Promise<void> {
  await page.click(`//nav[@aria-label="Main"]//a[contains(., "${view}")]`)
}

async function upload (page: Page, folder: string, name: string, text: string): Promise<void> {
  await writeFile(join(folder, name), text)
  await goTo(page, 'Add')
  await page.selectFile('//input[@aria-label="Files to add"]', join(folder, name))
  await page.click(`//button[contains(., "Add ${name}")]`)
}

async function expectPreview (page: Page, name: string, text: string): Promise<void> {
  await goTo(page, 'Files')
  await page.click(`//*[@role="grid"]//a[contains(., "${name}")]`)
  await page.shows(text)
}

describe.runIf(has('webkit', 'network'))(`WebKit${needs('webkit', 'network')}`, () => {
  const computer = homeNetwork({ server: linux })

  test('uses the dashboard of a server, joins as a tab, and keeps the files of both after a reload', async () => {
    const server = computer('server')
    const { home } = server.system
    const running = await server.start()
    const expectOnServer = async (name: string, text: string): Promise<void> => {
      await eventually(async () => expect(await server.run(['cat', name])).toBe(text))
    }
    const page = await openBrowser(server.system)

    await page.open('http://127.0.0.1:9094/')
    await page.shows('Live')
    await upload(page, home, 'from-dashboard.txt', 'sent to the REST API')
    await expectOnServer('from-dashboard.txt', 'sent to the REST API')

    const printed = await server.run(['invite', '--uses', '1'])
    await page.open('about:blank')
    await page.open(/\bhttp:\S+#join=\S+/.exec(printed)?.[0] ?? expect.fail(`no link in: ${printed}`))
    await page.click('//button[normalize-space() = "Join"]')
    await page.shows('Live')
    await expectPreview(page, 'from-dashboard.txt', 'sent to the REST API')
    await upload(page, home, 'from-tab.txt', 'added by a tab')
    await expectOnServer('from-tab.txt', 'added by a tab')

    await page.reload()
    await page.shows('Live')
    await expectPreview(page, 'from-tab.txt', 'added by a tab')
    await page.shows('plus 1 browser tab')
    // Without the server, the content can come only from the tab's IndexedDB.
    await running.stop()
    await expectPreview(page, 'from-dashboard.txt', 'sent to the REST API')
  })
})
