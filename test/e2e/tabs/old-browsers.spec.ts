/**
 * Tests the oldest supported browsers. A current Chromium imitates an older browser by losing every function that MDN's
 * data lists as newer.
 */
import type { BrowserName, Identifier } from '@mdn/browser-compat-data'
import compat from '@mdn/browser-compat-data' with { type: 'json' }
import type { Page } from '@playwright/test'
import { copyFile, mkdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { oldestBrowsers } from '../../../web/errors.ts'
import { addFile, errorsOf, isLive, textFile } from '../support/dashboard.ts'
import { expect, root, test } from '../support/fixtures.ts'
import { serveFolder } from '../support/static-site.ts'

type Versions = Partial<Record<BrowserName, number>>

const isMissing = ({ __compat }: Identifier, versions: Versions): boolean =>
  Object.entries(versions).some(([browser, version]) =>
    ![__compat?.support[browser as BrowserName] ?? []].flat().some(({ version_added: added, flags, prefix }) =>
      flags === undefined && prefix === undefined && Number.parseFloat(String(added).replace('≤', '')) <= version
    )
  )

/** Returns the globals, as `[name]`, and their members, as `[name, member]`, that one of these browsers lacks. */
const missingIn = (versions: Versions): string[][] =>
  Object.entries({ ...compat.api, ...compat.javascript['builtins'] } as Record<string, Identifier>).flatMap((
    [name, feature]
  ) => [
    ...name !== '__compat' && feature.__compat !== undefined && isMissing(feature, versions) ? [[name]] : [],
    ...Object.keys(feature).filter((member) =>
      member !== '__compat' && isMissing(feature[member] as Identifier, versions)
    )
      .map((member) => [name, member.replace(/_static$/, '')])
  ])

async function imitate (page: Page, versions: Versions): Promise<void> {
  await page.addInitScript((paths) => {
    const scope = globalThis as unknown as Record<string, { prototype?: object } | undefined>
    const owners = Object.fromEntries(paths.map(([name = '']) => [name, scope[name]]))
    for (const [name = '', member] of paths) {
      if (member === undefined) Reflect.deleteProperty(scope, name)
      const key = member === '@@asyncIterator' ? Symbol.asyncIterator : member
      const owner = name === 'TypedArray' ? Object.getPrototypeOf(Uint8Array) as { prototype: object } : owners[name]
      for (const target of [owner, owner?.prototype]) if (key && target) Reflect.deleteProperty(target, key)
    }
  }, missingIn(versions))
}

test('the oldest supported browsers run a peer and the dashboard', async ({ cluster, page }) => {
  const [chrome, firefox, safari] = oldestBrowsers.match(/\d+(?:\.\d+)?/g)?.map(Number) ?? []
  await imitate(page, { chrome, firefox, safari } as Versions)
  const [server, errors] = [await cluster.peer('server'), errorsOf(page)]
  await page.goto(`${server.base}/webui/#${await cluster.link([server])}`)
  expect(await page.evaluate(() => ['union' in Set.prototype, Symbol.asyncIterator in ReadableStream.prototype]))
    .toEqual([false, false])
  await page.getByRole('button', { name: 'Join' }).click()
  await isLive(page)
  const cid = await addFile(page, textFile('old.txt', 'from an old browser'))
  await expect(page.getByRole('main')).toContainText('from an old browser')
  expect([await (await fetch(`${server.base}/ipfs/${cid}`)).text(), errors]).toEqual(['from an old browser', []])
})

test('Chrome 116 gets UnsupportedPageError, and the dashboard names the versions', async ({ cluster, page }, info) => {
  await imitate(page, { chrome: 116 })
  await mkdir(info.outputDir, { recursive: true })
  await copyFile(join(root, 'dist/web.js'), info.outputPath('web.js'))
  await writeFile(
    info.outputPath('index.html'),
    `<!doctype html><body><script type="module">
      import { createWebPeer } from './web.js'
      createWebPeer({ join: location.hash }).catch((error) => document.body.append(String(error)))
    </script>`
  )
  const [server, site] = [await cluster.peer('server'), await serveFolder(info.outputDir)]
  await page.goto(`${site.url}#${await cluster.link([server])}`)
  await expect(page.locator('body')).toContainText(/UnsupportedPageError: .*Promise.withResolvers.*Update the browser/)
  await page.goto(`${server.base}/webui/`)
  await expect(page.getByRole('main')).toContainText(oldestBrowsers)
  await site.close()
})
