/** Tests what web apps do beyond the snippets of the guide: folders, upload progress, `fetch`, and workers. */
import type { Page } from '@playwright/test'
import { randomBytes } from 'node:crypto'
import { copyFile, mkdir, readFile, rm, utimes, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { ClusterClient } from '../../../src/api/client.ts'
import { decodeJoinLink, type JoinLink } from '../../../src/network/join/join-link.ts'
import { joinPageLink } from '../../../src/network/join/join-page.ts'
import { freePort } from '../../ports.ts'
import { ctl, expect, joinTab, root, test } from '../support/fixtures.ts'
import { serveFolder } from '../support/static-site.ts'

declare global {
  var dropped: Promise<readonly string[]>
}

/** Writes a folder with more files than a browser lists at once. */
async function writeSite (folder: string): Promise<string> {
  const many = Array.from({ length: 120 }, (_, index) => `many/${index}.txt`)
  for (const path of ['index.html', 'main.css', 'css/main.css', ...many]) {
    await mkdir(dirname(join(folder, path)), { recursive: true })
    await writeFile(join(folder, path), path)
  }
  return folder
}

async function select (page: Page, path: string, attribute = ''): Promise<void> {
  await page.evaluate((html) => void (document.body.innerHTML = html), `<input type="file" ${attribute}>`)
  await page.locator('input').setInputFiles(path)
}

test(
  'a selected or dropped folder keeps its paths in add, put and publish',
  async ({ browser, cluster, tabs }, info) => {
    const [server, folder] = [await cluster.peer('server'), await writeSite(info.outputPath('site'))]
    const page = await tabs.open(browser)
    await joinTab(page, { join: await cluster.link([server]) })
    await select(page, folder, 'webkitdirectory')
    const selected = await page.locator('input').evaluate(async (input: HTMLInputElement) => {
      const { peer } = lab
      const files = input.files as FileList
      const [added, put, published] = [peer.add(files), peer.put(files), peer.names.publish('selected', files)]
      // Apps clear the element, so that the same folder can be selected again.
      input.value = ''
      const refusal = await peer.names.publish('selected', input.files as FileList).catch(String)
      let last = ''
      for await (const { cid } of added) last = String(cid)
      return { cids: [last, String(await put), (await published).version.content], refusal }
    })
    expect(selected.refusal).toContain('no files are selected')

    await page.evaluate(() => {
      addEventListener('dragover', (event) => event.preventDefault())
      globalThis.dropped = new Promise((resolve) => {
        addEventListener('drop', (event) => {
          event.preventDefault()
          const [{ peer }, files] = [lab, event.dataTransfer as DataTransfer]
          resolve(Promise.all([
            peer.put(files).then(String),
            peer.names.publish('dropped', files).then(({ version }) => version.content),
            lab.readEntries(files).then(async (entries) => String(await peer.put(entries))),
            new Promise((later) => setTimeout(later)).then(async () => await peer.put(files)).then(String, String)
          ]))
        })
      })
    })
    const devtools = await page.context().newCDPSession(page)
    for (const type of ['dragEnter', 'dragOver', 'drop'] as const) {
      await devtools.send('Input.dispatchDragEvent', {
        type,
        x: 200,
        y: 200,
        data: { items: [], files: [folder], dragOperationsMask: 1 }
      })
    }
    const [put, published, kept, late] = await page.evaluate(async () => await dropped)
    expect(late).toContain('during the drop event')

    const expected = (await ctl(server, 'add', '-Q', '-r', folder)).trim()
    expect([selected.cids[0], selected.cids[1], put, kept]).toEqual(Array(4).fill(expected))
    expect(published).toBe(selected.cids[2])
    for (const path of ['main.css', 'css/main.css', 'many/119.txt']) {
      expect(await (await fetch(`${server.base}/ipfs/${published}/${path}`)).text()).toBe(path)
    }
  }
)

test(
  'an upload with a token reports its progress over HTTP/1.1',
  { tag: '@firefox' },
  async ({ browser, cluster, site, tabs }, info) => {
    const server = await cluster.peer('server', {
      env: {
        CLUSTER_RESTAPI_BASICAUTHCREDENTIALS: 'root:password',
        CLUSTER_RESTAPI_CORSALLOWEDORIGINS: new URL(site.url).origin,
        CLUSTER_RESTAPI_CORSALLOWEDMETHODS: 'GET,POST',
        CLUSTER_RESTAPI_CORSALLOWEDHEADERS: 'Authorization,Content-Type'
      }
    })
    const { token } = await new ClusterClient({ url: server.base, credentials: { user: 'root', password: 'password' } })
      .tokens
      .create({ owner: 'ana', scopes: ['publish'], maxBytes: 1e9, expires: '1h' })
    const path = info.outputPath('video.bin')
    await writeFile(path, new Uint8Array(8e6))
    const page = await tabs.open(browser)
    await select(page, path)
    const upload = async (name: string) =>
      await page.locator('input').evaluate(async (input: HTMLInputElement, given) => {
        const { names } = new lab.ClusterClient({ url: given.url, credentials: { token: given.token } })
        const shares: number[] = []
        const onUpload = (bytes: number, total = 0): void => void shares.push(bytes / total)
        const { version } = await names.publish(given.name, input.files?.[0] as File, { onUpload })
        const streamed = await names.publish(`${given.name}-2`, {
          kind: 'file',
          path: 'a',
          content: new Blob(['streamed']).stream()
        })
        return [shares.at(-1), (await names.read(version)).size, await (await names.read(streamed.version)).text()]
      }, { url: server.base, token, name })
    expect(await upload('users/ana/video')).toEqual([1, 8e6, 'streamed'])
    const unreadable = 'could not read video.bin because it was changed or removed'
    await writeFile(path, new Uint8Array(4e6))
    await expect(upload('users/ana/shorter')).rejects.toThrow(unreadable)
    await rm(path)
    await expect(upload('users/ana/gone')).rejects.toThrow(unreadable)
  }
)

test('a tab names a file that was changed after its selection, and stores nothing', { tag: '@firefox' }, async (
  { browser, cluster, tabs },
  info
) => {
  const [server, path] = [await cluster.peer('server'), info.outputPath('notes.txt')]
  const page = await tabs.open(browser)
  await joinTab(page, { join: await cluster.link([server]) })
  await writeFile(path, 'the first, longer text')
  await select(page, path)
  // Browsers record the size and the modification time of a file when they first need them.
  await page.locator('input').evaluate((input: HTMLInputElement) => input.files?.[0]?.size)
  await writeFile(path, 'shorter')
  await utimes(path, 0, 0)
  const errors = await page.locator('input').evaluate(async ({ files }: HTMLInputElement) => {
    const file = files?.[0] as File
    return [await lab.peer.put(file).then(String, String), await lab.peer.names.publish('notes', file).catch(String)]
  })
  expect(errors).toEqual(Array(2).fill(expect.stringContaining('could not read notes.txt because it was changed')))
  expect(await ctl(server, 'pin', 'ls')).toBe('')
})

test(
  'the media worker answers fetch on a single-page host, but nothing that runs code',
  { tag: '@firefox' },
  async ({ cluster, page }, info) => {
    await mkdir(info.outputDir, { recursive: true })
    for (const name of ['web.js', 'media-worker.js']) await copyFile(join(root, 'dist', name), info.outputPath(name))
    const app = `<!doctype html><title>app</title><script type="module">
    import { createWebPeer } from '/web.js'
    globalThis.lab = { createWebPeer }
  </script>`
    await writeFile(info.outputPath('index.html'), app)
    const site = await serveFolder(info.outputDir, 'index.html')
    const server = await cluster.peer('server')
    await page.goto(site.url)
    const results = await page.evaluate(async (link) => {
      const peer = await lab.createWebPeer({ join: link, mediaWorker: '/media-worker.js' })
      await peer.start()
      Object.assign(lab, { peer })
      const code = `postMessage('ran'); document.title = 'ran' //${' '.repeat(3e6)}`
      const url = await peer.url(await peer.put(code))
      const outcome = async (target: EventTarget): Promise<string> =>
        await new Promise((resolve) => {
          for (const type of ['load', 'message', 'error']) target.addEventListener(type, () => resolve(type))
        })
      const append = <Tag extends 'iframe' | 'script'>(tag: Tag) =>
        document.body.appendChild(Object.assign(document.createElement(tag), { src: url }))
      const frame = append('iframe')
      const [, , worker] = await Promise.all([outcome(frame), outcome(append('script')), outcome(new Worker(url))])
      return {
        isFetched: await (await fetch(url)).text() === code,
        range: (await (await fetch(url, { headers: { Range: 'bytes=1-2500000' } })).blob()).size,
        titles: [document.title, frame.contentDocument?.title],
        worker
      }
    }, await cluster.link([server]))
    expect(results).toEqual({ isFetched: true, range: 2_500_000, titles: ['app', 'app'], worker: 'error' })

    // The tab reads only the start of this file before it goes offline.
    await writeFile(info.outputPath('large'), randomBytes(20e6))
    const large =
      (await ctl(server, 'add', '-Q', '--replication-min=1', '--replication-max=1', info.outputPath('large'))).trim()
    const url = await page.evaluate(async (cid) => await lab.peer.url(cid), large)
    await server.stop()
    await expect.poll(async () => await page.evaluate(() => lab.peer.connection)).toBe('offline')
    expect(await page.evaluate(async (given) => (await fetch(given)).status, url)).toBe(502)
    await site.close()
  }
)

const guide = await readFile(join(root, 'docs/library.md'), 'utf8')
const [, workerScript = '', pageScript = ''] = /### In a Web Worker[^]*?```js\n([^]*?)```[^]*?```js\n([^]*?)```/
  .exec(guide) ?? []

test('a peer runs in a Web Worker, and the page can use it and take over', async ({ cluster, page }, info) => {
  await mkdir(info.outputDir, { recursive: true })
  await copyFile(join(root, 'dist/web.js'), info.outputPath('web.js'))
  await writeFile(info.outputPath('worker.js'), workerScript)
  const app = `<!doctype html><title>app</title><link rel="icon" href="data:,"><script type="module">${pageScript}
    import { createWebPeer } from './web.js'
    globalThis.lab = { createWebPeer }
    addEventListener('terminate', () => worker.terminate())
  </script>`
  await writeFile(info.outputPath('index.html'), app)
  const [site, server] = [await serveFolder(info.outputDir), await cluster.peer('server')]
  const logged = page.waitForEvent('console')
  await page.goto(`${site.url}#${await cluster.link([server])}`)
  const [cid = '', text] = (await logged).text().split(' ')
  expect([text, await ctl(server, 'cat', cid), await ctl(server, 'name', 'ls')])
    .toEqual(['hello', 'hello', expect.stringContaining('latest')])

  const fromWorker = await page.evaluate(async () => {
    const peer = await lab.createWebPeer()
    await peer.start()
    Object.assign(lab, { peer })
    await peer.names.update('latest', () => new Response('streamed').body)
    return { role: peer.role, addresses: (await peer.client.id()).addresses.join() }
  })
  // A worker has no WebRTC, so it must not announce such an address.
  expect(fromWorker).toEqual({ role: 'follower', addresses: expect.not.stringContaining('/webrtc') })
  expect(await (await fetch(`${server.base}/names/latest/content`)).text()).toBe('streamed')
  await page.evaluate(() => dispatchEvent(new Event('terminate')))
  await expect.poll(async () => await page.evaluate(() => lab.peer.role)).toBe('leader')
  await site.close()
})

test('the link of a join page works in an app without a certificate error', async ({ browser, machines, tabs }) => {
  const [tcp, udp, https] = [await freePort(), await freePort(), await freePort()]
  const server = await machines.create('server', {
    CLUSTER_LISTENMULTIADDRESS: `/ip4/127.0.0.1/tcp/${tcp},/ip4/127.0.0.1/udp/${udp}/webrtc-direct`,
    CLUSTER_JOINPAGEMULTIADDRESS: `/ip4/127.0.0.1/tcp/${https}`
  })
  await server.start()
  // The server offers no link to a page on loopback, so build the one that it would offer for another address.
  const site = { url: '', address: `/ip4/127.0.0.1/tcp/${https}/tls/ws/p2p/${await server.id()}`, is_private: true }
  const errorsWith = async (fingerprint?: string): Promise<readonly string[]> => {
    const link = decodeJoinLink(/http\S+#\S+/.exec(await server.pinswarm('invite --uses 1'))?.[0] ?? '') as JoinLink
    const page = await tabs.open(browser)
    const errors: string[] = []
    page.on('console', (message) => message.type() === 'error' && errors.push(message.text()))
    await joinTab(page, { join: joinPageLink(site, { enabled: true, sites: [site], fingerprint }, link) })
    return errors
  }
  expect(await errorsWith('of a generated certificate')).toEqual([])
  expect(await errorsWith()).toContainEqual(expect.stringContaining('ERR_CERT'))
})
