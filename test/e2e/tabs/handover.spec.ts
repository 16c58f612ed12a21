/** Operations started in other tabs continue when the leader tab, which runs the peer, is reloaded. */
import { createHash, randomBytes } from 'node:crypto'
import { ctl, expect, joinTab, test } from '../support/fixtures.ts'

/** The operations in progress in the second page. */
interface Work {
  readonly events: string[]
  readonly upload: Promise<string>
  readonly download: Promise<string>
  readonly begun: () => boolean
  readonly resume: () => void
}

test('an upload, a download and an event stream survive a reload of the leader tab', async ({ browser, cluster, tabs }) => {
  const node = await cluster.peer('node')
  const first = await tabs.open(browser)
  await joinTab(first, { join: await cluster.link([node]) })
  const content = randomBytes(12_000_000)
  const cid = await first.evaluate(
    async (text) => await lab.addBytes('down.bin', Uint8Array.from(atob(text), (one) => one.charCodeAt(0))),
    content.toString('base64')
  )
  const second = await tabs.another(first)
  await second.evaluate(async () => await lab.join({}))
  expect(await second.evaluate(() => lab.peer.role)).toBe('follower')

  await second.evaluate((given) => {
    const events: string[] = []
    void (async () => {
      for await (const { type } of lab.peer.client.events({ types: ['pin:added'] })) events.push(type)
    })()
    const { promise: go, resolve: resume } = Promise.withResolvers<void>()
    let hasStarted = false
    const download = (async () => {
      const parts: Uint8Array<ArrayBuffer>[] = []
      for await (const part of lab.peer.client.cat(given)) {
        parts.push(new Uint8Array(part))
        hasStarted = true
        await go
      }
      const hash = await crypto.subtle.digest('SHA-256', await new Blob(parts).arrayBuffer())
      return [...new Uint8Array(hash)].map((byte) => byte.toString(16).padStart(2, '0')).join('')
    })()
    const bytes = new Uint8Array(30_000_000)
    for (let at = 0; at < bytes.length; at += 65_536) {
      crypto.getRandomValues(bytes.subarray(at, Math.min(at + 65_536, bytes.length)))
    }
    const upload = lab.addBytes('up.bin', bytes)
    Object.assign(globalThis, { work: { events, upload, download, begun: () => hasStarted, resume } satisfies Work })
  }, cid)
  const work = <T>(read: (work: Work) => T | Promise<T>): Promise<T> =>
    second.evaluate(`(${read.toString()})(globalThis.work)`)
  await expect.poll(async () => await work(({ begun }) => begun())).toBe(true)

  await first.reload()
  await work(({ resume }) => {
    resume()
  })
  expect(await work(({ download }) => download)).toBe(createHash('sha256').update(content).digest('hex'))
  const added = await work(({ upload }) => upload)
  await expect.poll(async () => await ctl(node, 'pin', 'ls')).toContain(added)
  await expect.poll(async () => await work(({ events }) => events)).toEqual(
    expect.arrayContaining(['events:dropped', 'pin:added'])
  )
})
