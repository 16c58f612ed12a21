/** Tests the examples of the README, the library guide and the API reference that run a peer in a web app. */
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { build } from 'vite'
import { examplesIn } from '../../public-api/examples.ts'
import { ctl, expect, root, test } from '../support/fixtures.ts'
import { serveFolder } from '../support/static-site.ts'

const exampleOf = async (page: string): Promise<string | undefined> =>
  /```ts\n(import \{ createWebPeer \}[\s\S]*?)```/.exec(await readFile(join(root, page), 'utf8'))?.[1]
const examples = [
  { name: 'the README', code: await exampleOf('README.md') },
  { name: 'the library guide', code: await exampleOf('docs/library.md') },
  { name: 'createWebPeer', code: (await examplesIn('web/create-web-peer.ts'))[0] }
]

// Identical examples run only once.
for (const [example, copies] of Map.groupBy(examples, ({ code = '' }) => code.trim())) {
  test(`runs the example of ${copies.map(({ name }) => name).join(' and ')} unmodified`, async ({ browser, cluster }) => {
    expect(example).toContain("from 'pinswarm/web'")
    expect(example.trim().split('\n').filter((line) => line !== '').length).toBeLessThanOrEqual(10)
    const folder = await mkdtemp(join(tmpdir(), 'pinswarm-readme-'))
    try {
      await writeFile(
        join(folder, 'index.html'),
        '<!doctype html><title>ten lines</title><link rel="icon" href="data:,"><script type="module" src="./main.ts"></script>'
      )
      await writeFile(join(folder, 'main.ts'), example)
      await build({
        root: folder,
        base: './',
        configFile: false,
        logLevel: 'error',
        resolve: { alias: { 'pinswarm/web': join(root, 'web/index.ts') } },
        build: { outDir: join(folder, 'dist'), target: 'es2024', minify: false, chunkSizeWarningLimit: 5000 }
      })
      const site = await serveFolder(join(folder, 'dist'))
      const node = await cluster.peer('node')
      const page = await (await browser.newContext()).newPage()
      const output: string[] = []
      page.on('console', (message) => {
        output.push(message.text())
      })
      page.on('pageerror', (error) => {
        output.push(String(error))
      })
      await page.goto(`${site.url}#${await cluster.link([node])}`)
      await expect.poll(() => output.join('\n'), { timeout: 60_000 }).toMatch(/^added (\w+)\n\1 note\.txt$/)
      expect(page.url()).toBe(site.url)
      const [, cid = ''] = /^added (\w+)/.exec(output[0] ?? '') ?? []
      expect(await ctl(node, 'pin', 'ls')).toContain(cid)
      await page.context().close()
      await site.close()
    } finally {
      await rm(folder, { recursive: true, force: true })
    }
  })
}
