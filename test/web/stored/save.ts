/**
 * Runs `makeStored` in Chromium with the build of a released version, and saves the databases as `VERSION.json`.
 *
 * Usage: node test/web/stored/save.ts VERSION PATH/TO/THAT/VERSION/dist/web.js
 */
import { build } from 'esbuild'
import { writeFile } from 'node:fs/promises'
import { join, resolve } from 'node:path'
import { chromium } from 'playwright'
import { needBrowser } from '../../browser.ts'
import { chromiumOptions } from '../../launch-options.ts'

const [version, bundle] = process.argv.slice(2)
if (version === undefined || bundle === undefined) throw new Error('expected a version and its browser bundle')
const { outputFiles: [script] } = await build({
  entryPoints: [join(import.meta.dirname, 'make.ts')],
  bundle: true,
  format: 'esm',
  write: false
})
if (script === undefined) throw new Error('esbuild returned no output')

const browser = await chromium.launch({ ...chromiumOptions, executablePath: needBrowser({ prefersShell: true }) })
try {
  const page = await browser.newPage()
  // The peer needs a secure context, which localhost is. These routes respond instead of a server.
  const origin = 'http://localhost'
  await page.route(`${origin}/**`, async (route) => await route.fulfill({ contentType: 'text/html', body: '' }))
  await page.route(`${origin}/web.js`, async (route) => await route.fulfill({ path: resolve(bundle) }))
  await page.route(
    `${origin}/make.js`,
    async (route) => await route.fulfill({ contentType: 'text/javascript', body: script.text })
  )
  await page.goto(origin)
  const databases: unknown = await page.evaluate(
    `Promise.all([import('/make.js'), import('/web.js')])
      .then(([{ makeStored }, release]) => makeStored(release, ${JSON.stringify(`pinswarm-stored-${version}`)}))`
  )
  await writeFile(join(import.meta.dirname, `${version}.json`), `${JSON.stringify(databases, undefined, 1)}\n`)
} finally {
  await browser.close()
}
