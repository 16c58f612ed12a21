/** Tests that the watches of a REST client leave connections for its other calls. */
import type { Request } from '@playwright/test'
import { expect, test } from '../support/fixtures.ts'

test('a page watches eight names over HTTP/1.1, and can still call the server', async ({ browser, cluster, site, tabs }) => {
  const server = await cluster.peer('server', {
    env: {
      CLUSTER_RESTAPI_CORSALLOWEDORIGINS: new URL(site.url).origin,
      CLUSTER_RESTAPI_CORSALLOWEDMETHODS: 'GET,POST'
    }
  })
  const page = await tabs.open(browser)
  const streams = new Set<Request>()
  page.on('request', (request) => request.url().includes('/events') && streams.add(request))
  page.on('requestfailed', (request) => streams.delete(request))
  page.on('requestfinished', (request) => streams.delete(request))
  const seen = await page.evaluate(async (url) => {
    const client = new lab.ClusterClient({ url })
    const watches = Array.from({ length: 8 }, (_, index) => client.names.watch(`name ${index}`)[Symbol.asyncIterator]())
    for (const watch of watches) await watch.next()
    // This subscription needs more types of events than the stream of the watches has.
    const status = client.events({ types: ['status:changed'] }).next()
    const texts: string[] = []
    for (const [index, watch] of watches.entries()) {
      await client.names.publish(`name ${index}`, `text ${index}`)
      const { done, value } = await watch.next()
      if (done !== true && value !== undefined) texts.push(await (await client.names.read(value.current)).text())
    }
    return { texts, hasStatus: (await status).done === false }
  }, server.base)
  expect(seen).toEqual({ texts: Array.from({ length: 8 }, (_, index) => `text ${index}`), hasStatus: true })
  await expect.poll(() => streams.size).toBe(1)
})
