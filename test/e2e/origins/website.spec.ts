/** Opens a pinned static website through the gateway, by its share link and on a host of its own. */
import { CID } from 'multiformats/cid'
import { mkdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { freePort } from '../../ports.ts'
import { editConfig } from '../../processes.ts'
import { rowOf } from '../support/dashboard.ts'
import { ctl, expect, test } from '../support/fixtures.ts'

const files = {
  'index.html': `<!doctype html><link rel="stylesheet" href="assets/style.css"><h1></h1><img src="assets/dot.svg">
<script type="module" src="assets/main.js"></script>`,
  'assets/style.css': 'h1 { color: rgb(0, 128, 0) }',
  'assets/dot.svg': '<svg xmlns="http://www.w3.org/2000/svg" width="7" height="7"/>',
  'assets/main.js': `import { title } from './title.js'\ndocument.querySelector('h1').textContent = title`,
  'assets/title.js': `export const title = await (await fetch('assets/title.txt')).text()`,
  'assets/title.txt': 'It works',
  '_redirects': '/old / 302'
}

test('a website has its styles and scripts, and cannot use the API', async ({ page, cluster }, testInfo) => {
  const folder = testInfo.outputPath('site')
  await mkdir(join(folder, 'assets'), { recursive: true })
  for (const [name, text] of Object.entries(files)) await writeFile(join(folder, name), text)
  const port = await freePort()
  const peer = await cluster.peer('one', { env: { CLUSTER_GATEWAY_LISTENMULTIADDRESS: `/ip4/127.0.0.1/tcp/${port}` } })
  const cid = (await ctl(peer, 'add', '-Q', '-r', folder)).trim()

  const visit = async (url: string, origin: string): Promise<void> => {
    await page.goto(url)
    await expect(page.getByRole('heading')).toHaveText('It works')
    await expect(page.getByRole('heading')).toHaveCSS('color', 'rgb(0, 128, 0)')
    await expect(page.getByRole('img')).toHaveJSProperty('naturalWidth', 7)
    const read = async (api: string): Promise<unknown> => [
      window.origin,
      await fetch(`${api}/allocations`).then(() => 'read', () => 'blocked')
    ]
    expect(await page.evaluate(read, peer.base)).toEqual([origin, 'blocked'])
  }
  await page.goto(`${peer.base}/webui/#/pins/${cid}`)
  await page.getByRole('button', { name: 'Share', exact: true }).click()
  await page.getByRole('button', { name: 'Make public' }).click()
  const link = await page.getByRole('dialog').getByRole('link').innerText()
  await visit(link, 'null')

  await editConfig(peer, 'gateway', {
    sites: { 'blog.localhost': cid },
    site_hosts: ['*.sites.localhost'],
    subdomain_host: 'localhost'
  })
  await expect.poll(peer.log).toContain('gateway.sites')
  await visit(`http://blog.localhost:${port}/old`, `http://blog.localhost:${port}`)
  await visit(`http://localhost:${port}/ipfs/${cid}/`, `http://${CID.parse(cid).toV1()}.ipfs.localhost:${port}`)

  // The browser shows each version of a published site without a reload.
  for (const title of ['First', 'Second']) {
    await writeFile(join(folder, 'assets/title.txt'), title.padEnd(500_000))
    const path = (await ctl(peer, 'add', '-Q', '-r', folder)).trim()
    const published = await fetch(`${peer.base}/names/site:a.sites.localhost?share=true&path=${path}`, {
      method: 'POST'
    })
    expect(published.status).toBe(200)
    const text = page.waitForResponse(/title\.txt$/)
    await page.goto(`http://a.sites.localhost:${port}/index?${title}`)
    await expect(page.getByRole('heading')).toHaveText(title)
    expect((await text).headers()['content-encoding']).toBe('gzip')
  }

  // The dashboard links to a site, and does not call one public whose host the gateway would not serve.
  await ctl(peer, 'add', '-Q', '-r', folder).then(async (path) =>
    await fetch(`${peer.base}/names/site:other.example.com?share=true&path=${path.trim()}`, { method: 'POST' })
  )
  await page.goto(`${peer.base}/webui/#/pins`)
  await expect(rowOf(page, 'site:other.example.com')).toContainText('Not served')
  await expect(rowOf(page, 'site:a.sites.localhost')).toContainText('Public')
  await rowOf(page, 'site:other.example.com').getByRole('link').click()
  await expect(page.getByText('This machine does not serve other.example.com')).toBeVisible()
  await page.goBack()
  await rowOf(page, 'site:a.sites.localhost').getByRole('link').click()
  await page.getByRole('link', { name: `Open http://a.sites.localhost:${port}/` }).click()
  await expect.poll(() => page.context().pages().map((each) => each.url())).toContain(
    `http://a.sites.localhost:${port}/`
  )
})
