/**
 * Tests tab-to-tab WebRTC connections set up through a relay peer, also after the relay has failed.
 */
import { createHash, randomBytes } from 'node:crypto'
import { idOf } from '../../processes.ts'
import { watchForDirectConnection } from '../support/direct-connection.ts'
import { expect, joinTab, statusesOf, test } from '../support/fixtures.ts'

test('two tabs connect directly and still exchange pins and content after the relay is killed', async ({ browser, cluster, tabs }) => {
  const relay = await cluster.peer('relay')
  const link = await cluster.link([relay])
  const [one, other] = [await tabs.open(browser), await tabs.open(browser)]
  const connectedDirectly = await watchForDirectConnection(one, other)
  const [oneId, otherId] = [await joinTab(one, { join: link }), await joinTab(other, { join: link })]
  const { id: relayId } = await idOf(relay)
  for (const page of [one, other]) {
    await expect.poll(async () => await page.evaluate(async () => await lab.members()), { timeout: 60_000 }).toEqual(
      [oneId, otherId, relayId].toSorted()
    )
  }

  await connectedDirectly()
  await relay.stop('SIGKILL')
  const bytes = randomBytes(1_500_000)
  const cid = await one.evaluate(async (given) => await lab.addBytes('direct.bin', Uint8Array.from(given)), [...bytes])
  await expect.poll(async () => await other.evaluate(async () => await lab.pins())).toEqual([cid])
  expect(await other.evaluate(async (given) => await lab.digest(given), cid)).toEqual({
    sha256: createHash('sha256').update(bytes).digest('hex'),
    size: bytes.length
  })
  await other.evaluate(async (given) => {
    await lab.peer.client.unpin(given)
  }, cid)
  await expect.poll(async () => await one.evaluate(async () => await lab.pins())).toEqual([])

  // After the relay restarts, the tabs reconnect automatically and the relay receives the pins that it missed.
  const late = await other.evaluate(async () => await lab.addBytes('late.txt', new Uint8Array([7])))
  await relay.start()
  await expect.poll(async () => (await statusesOf(relay, late))[otherId], { timeout: 60_000 }).toBe('pinned')
})
