/** A tab that acts at once after `connected`, while its server delays the heads and withholds the history. */
import { CID } from 'multiformats/cid'
import { isShared, shareKey } from '../../../src/model/pin/sharing.ts'
import { joinLinkTo } from '../../join-link.ts'
import { type SlowSource, startSlowSource } from '../../slow-source.ts'
import { expect, joinTab, test as base } from '../support/fixtures.ts'

const text = 'a file that the tab does not know'

const test = base.extend<{ source: SlowSource & { readonly cid: CID, readonly join: string } }>({
  // eslint-disable-next-line no-empty-pattern -- Playwright requires a pattern here
  source: async ({}, use, info) => {
    let cid = CID.parse('bafkqaaa')
    const source = await startSlowSource(info.outputPath('server'), async (peer) => {
      cid = await peer.put(text)
      await peer.pin(cid, { name: 'report', metadata: { owner: 'ada', [shareKey]: cid.toString() } })
      await peer.names.publish('notes', 'the shared document')
      await peer.put('a later file', { name: 'later' })
    })
    const addresses = source.addresses.filter((address) => address.includes('/ws/'))
    await use({ ...source, cid, join: joinLinkTo(addresses, { secret: source.secret }) })
    source.release()
    await source.peer.stop()
  }
})

/** Waits until the server has the tab's add, and checks that the pin has kept everything else. */
async function expectMerged ({ peer, cid }: SlowSource & { readonly cid: CID }): Promise<void> {
  await expect.poll(async () => (await peer.cluster.pinGet(cid)).metadata['by']).toBe('tab')
  const pin = await peer.cluster.pinGet(cid)
  expect([pin.name, pin.metadata['owner'], isShared(pin), pin.expireAt]).toEqual(['report', 'ada', true, undefined])
}

test('a new tab keeps the pin that it adds again, and reads the present', async ({ browser, tabs, source }) => {
  const page = await tabs.open(browser)
  await joinTab(page, { join: source.join })
  const seen = await page.evaluate(async (content) => {
    const { peer } = lab
    const watched = peer.names.watch('notes')[Symbol.asyncIterator]()
    const [lacking, state, first, cid] = await Promise.all([
      peer.client.lacking(),
      peer.names.get('notes'),
      watched.next(),
      peer.put(content, { expireAt: Date.now() + 60_000, metadata: { by: 'tab' } })
    ])
    await watched.return?.()
    return {
      lacking: [lacking, await peer.client.lacking()].map((each) => each.includes('sync')),
      document: state && await (await peer.names.read(state.current)).text(),
      isWatched: first.value?.current.cid === state?.current.cid,
      name: (await peer.client.pinGet(cid)).name
    }
  }, text)
  expect(seen).toEqual({ lacking: [true, true], document: 'the shared document', isWatched: true, name: 'report' })

  const listing = page.evaluate(async () => {
    const progress: Array<{ readonly synced: number, readonly known: number }> = []
    await lab.peer.synced({ onProgress: (each) => progress.push(each) })
    const names: string[] = []
    for await (const { name } of lab.peer.pins()) names.push(name)
    return { names: names.sort(), last: progress.at(-1) }
  })
  source.release()
  expect(await listing).toEqual({ names: ['later', 'pinswarm/names/notes', 'report'], last: { synced: 5, known: 5 } })
  await expectMerged(source)
})

test('an offline add survives a reload, and is merged once the tab connects', async ({ browser, tabs, source }) => {
  const page = await tabs.open(browser)
  let isOnline = false
  await page.routeWebSocket(/./, async (socket) => void (isOnline ? socket.connectToServer() : await socket.close()))
  await page.reload()
  await page.evaluate(async ([join, content]) => {
    await lab.join({ join, askBeforeClose: false })
    const pin = { expireAt: Date.now() + 600_000, metadata: { by: 'tab' } }
    for await (const _ of lab.peer.add(content, { pin }));
  }, [source.join, text] as const)
  await page.reload()
  const offline = await page.evaluate(async (join) => {
    await lab.join({ join, askBeforeClose: false })
    const cids: string[] = []
    for await (const { cid } of lab.peer.pins()) cids.push(String(cid))
    return { cids, height: (await lab.peer.client.sync()).height }
  }, source.join)
  expect(offline).toEqual({ cids: [source.cid.toString()], height: 0 })
  isOnline = true
  // The tab commits the add on top of the server's head, without the history below it.
  await expect.poll(async () => await page.evaluate(async () => (await lab.peer.client.sync()).height)).toBe(5)
  source.release()
  await expectMerged(source)
})
