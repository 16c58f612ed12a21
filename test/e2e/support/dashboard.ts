/** Test helpers for driving the dashboard. */
import AxeBuilder from '@axe-core/playwright'
import type { Locator, Page } from '@playwright/test'
import { expect } from '@playwright/test'
import { readFile } from 'node:fs/promises'

/** Asserts that the current page has no serious or critical accessibility violations. */
export async function expectAccessible (page: Page): Promise<void> {
  const { violations } = await new AxeBuilder({ page }).analyze()
  const serious = violations.filter(({ impact }) => impact === 'serious' || impact === 'critical')
  expect(
    serious.map(({ id, nodes }) =>
      `${id}: ${nodes.map(({ html, failureSummary }) => `${html} ${failureSummary}`).join('\n')}`
    )
  ).toEqual([])
}

/** Asserts that no element overflows its card or the page. Content in clipped or scrollable containers is ignored. */
export async function expectInside (page: Page): Promise<void> {
  const outside = await page.evaluate(() =>
    [...document.querySelectorAll('.panel *, .banner *, .toast *, .dialog *')].flatMap((element) => {
      const card = element.closest('.panel, .banner, .toast, .dialog')
      for (let above = element.parentElement; above !== null && above !== card; above = above.parentElement) {
        if (getComputedStyle(above).overflowX !== 'visible' || above.matches('.sr-only')) return []
      }
      return card === null || element.matches('.sr-only')
          || element.getBoundingClientRect().right <= card.getBoundingClientRect().right + 0.5
        ? []
        : [`${element.tagName}.${element.getAttribute('class') ?? ''}: ${element.textContent.slice(0, 60)}`]
    })
  )
  expect(outside).toEqual([])
  expect(await page.evaluate(() => document.documentElement.scrollWidth - innerWidth)).toBeLessThanOrEqual(0)
}

export const click = async (scope: Page | Locator, name: string): Promise<void> =>
  await scope.getByRole('button', { name, exact: true }).click()

/** Locates the names of the open folder's entries, except for images. */
export const entriesOf = (page: Page): Locator => page.getByRole('list', { name: 'Folder' }).locator('.entry-name')

/** Checks that the page fits a phone and a desktop. */
export async function expectFits (page: Page): Promise<void> {
  for (const width of [390, 1280]) {
    await page.setViewportSize({ width, height: 800 })
    await expectInside(page)
  }
}

/** Checks the open dialog, and clicks one of its buttons. */
export async function answer (page: Page, text: string | RegExp, button: string): Promise<void> {
  await expect(page.getByRole('dialog')).toContainText(text)
  await expectFits(page)
  await click(page.getByRole('dialog'), button)
}

/** Collects the errors that the page throws or logs, except for failed requests. */
export function errorsOf (page: Page): readonly string[] {
  const errors: string[] = []
  page.on('pageerror', (error) => {
    errors.push(error.stack ?? error.message)
  })
  page.on('console', (message) => {
    if (message.type() === 'error' && !message.text().startsWith('Failed to load resource')) errors.push(message.text())
  })
  return errors
}

/** Locates a pin's row in the pin list. */
export const rowOf = (page: Page, text: string): Locator =>
  page.getByRole('grid', { name: 'Files' }).getByRole('row').filter({ hasText: text })

/** Locates an entry under "Needs attention" in the overview. The history may have an entry with the same text. */
export const taskOf = (page: Page, text: string): Locator => page.locator('.tasks > li').filter({ hasText: text })

/** Locates a machine's card in the overview. */
export const machineOf = (page: Page, text: string): Locator =>
  page.getByRole('list', { name: 'Machines' }).locator('> li').filter({ hasText: text })

export const isLive = async (page: Page): Promise<void> => {
  await expect(page.getByRole('banner').getByText('Live')).toBeVisible()
}

/** Opens a view by clicking its navigation link. */
export const goTo = async (page: Page, name: string): Promise<void> => {
  await page.getByRole('navigation', { name: 'Main' }).getByRole('link', { name }).click()
}

export interface NamedFile {
  readonly name: string
  readonly mimeType: string
  readonly buffer: Buffer
}
export const textFile = (name: string, text: string): NamedFile => ({
  name,
  mimeType: 'text/plain',
  buffer: Buffer.from(text)
})

/** Adds one file in the Add view, opens its pin page and returns the CID. */
export async function addFile (page: Page, file: NamedFile): Promise<string> {
  await goTo(page, 'Add')
  await page.getByLabel('Files to add').setInputFiles([file])
  await page.getByRole('button', { name: `Add ${file.name}` }).click()
  await page.getByRole('region', { name: 'Uploads' }).getByRole('listitem').filter({ hasText: file.name }).getByRole(
    'link'
  ).click()
  await expect(page.getByRole('heading', { level: 1, name: file.name })).toBeVisible()
  return decodeURIComponent(new URL(page.url()).hash.split('/')[2] ?? '')
}

/** Simulates dropping files from the desktop onto the page. */
export async function drop (
  page: Page,
  files: ReadonlyArray<NamedFile & { readonly lastModified?: number }>
): Promise<void> {
  const transfer = await page.evaluateHandle((given) => {
    const data = new DataTransfer()
    for (const { name, text, ...options } of given) data.items.add(new File([text], name, options))
    return data
  }, files.map(({ buffer, ...file }) => ({ ...file, text: buffer.toString() })))
  await page.dispatchEvent('body', 'dragover', { dataTransfer: transfer })
  await page.dispatchEvent('body', 'drop', { dataTransfer: transfer })
}

/** Clicks a button, and returns the file that the browser saves. */
export async function download (page: Page, button = 'Download', scope: Page | Locator = page) {
  const [saved] = await Promise.all([page.waitForEvent('download'), click(scope, button)])
  return { name: saved.suggestedFilename(), bytes: await readFile(await saved.path()) }
}

export const checkbox = (page: Page, name: string): Locator =>
  page.getByRole('checkbox', { name: `Select ${name}`, exact: true })

/** Goes to a view without reloading the page. */
export const show = async (page: Page, hash: string): Promise<void> =>
  await page.evaluate((to) => void (location.hash = to), hash)

/** Asks for a fixed number of copies in the Add view. */
export async function chooseCopies (page: Page, count: number): Promise<void> {
  const form = page.locator('form', { has: page.getByRole('list', { name: 'Files to upload' }) })
  await form.getByRole('radio', { name: 'Custom' }).check({ force: true })
  for (const limit of ['Minimum', 'Maximum']) await form.getByLabel(`${limit} copies`).fill(String(count))
}
