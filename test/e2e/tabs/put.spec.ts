/** Tests `peer.put`, `peer.url` without a service worker, and the messages for common mistakes. */
import { idOf } from '../../processes.ts'
import { ctl, expect, joinTab, statusesOf, test } from '../support/fixtures.ts'

test('put names the pin and waits for a server, in both tabs of a profile', async ({ browser, cluster, tabs }) => {
  const server = await cluster.peer('server')
  const [{ id }, join] = [await idOf(server), await cluster.link([server])]
  const first = await tabs.open(browser)
  const second = await tabs.another(first)
  for (const [role, page] of Object.entries({ leader: first, follower: second })) {
    await joinTab(page, { join })
    const { cid, progress } = await page.evaluate(async () => {
      const progress: number[] = []
      const file = new File([lab.peer.role, new Uint8Array(5e6)], `of/${lab.peer.role}`)
      const cid = await lab.peer.put(file, { onProgress: ({ loaded, total }) => progress.push(loaded / total) })
      return { cid: String(cid), progress }
    })
    expect((await statusesOf(server, cid))[id]).toBe('pinned')
    expect(await ctl(server, 'pin', 'ls', cid)).toContain(`of/${role}`)
    expect([progress[0], progress.length > 2, progress.at(-1)]).toEqual([0, true, 1])
  }
  expect(
    await second.evaluate(async () => {
      const { peer } = lab
      const stored = [
        await peer.put('a', { name: 'chosen' }),
        await peer.put(new File(['a'], 'again')),
        await peer.put(Uint8Array.of(98)),
        await peer.put(new Blob())
      ]
      return await Promise.all(
        stored.map(async (cid) =>
          `${(await peer.client.pinGet(cid)).name}=${await (await fetch(await peer.url(cid))).text()}`
        )
      )
    })
  ).toEqual(['chosen=a', 'chosen=a', '=b', '='])

  await server.stop()
  const waiting = second.evaluate(async () => String(await lab.peer.put('while the server is down')))
  await expect(second.evaluate(async () => await lab.peer.put('impatient', { signal: AbortSignal.timeout(2000) })))
    .rejects.toThrow('timed out')
  await first.close()
  await server.start()
  expect(await (await fetch(`${server.base}/ipfs/${await waiting}`)).text()).toBe('while the server is down')
})

test('explains common mistakes', async ({ browser, cluster, tabs }) => {
  const page = await tabs.open(browser)
  await joinTab(page, { join: await cluster.link([await cluster.peer('server')]) })
  const warning = page.waitForEvent('console', (message) => message.text().includes('adds nothing'))
  await page.evaluate(async () => void await Promise.resolve(lab.peer.add('never read')))
  await warning
  const keptExpiry = page.waitForEvent('console', (message) => message.text().includes('The expiry was not applied'))
  expect(
    await page.evaluate(async () => {
      await lab.peer.put('permanent')
      return (await lab.peer.client.pinGet(await lab.peer.put('permanent', { expireAt: Date.now() + 60_000 }))).expireAt
    })
  ).toBeUndefined()
  await keptExpiry
  const errors = await page.evaluate(async () => {
    const { peer, peer: { client } } = lab
    let folder = ''
    for await (const { cid } of peer.add(new File(['a'], 'a.txt'), { wrapWithDirectory: true })) folder = String(cid)
    const listings = [client.pinSet([folder], { name: 'b' }), client.removedPins(), client.pinRestore([folder])]
    const results = await Promise.allSettled([
      peer.url(`${folder}/a.txt`),
      peer.url(folder),
      peer.put(undefined as never),
      client.replication(),
      client.peerDrain(peer.peerId),
      client.giveUpMissing(),
      client.token(),
      ...listings.map(async (listing) => await listing[Symbol.asyncIterator]().next())
    ])
    return results.map((result) => result.status === 'rejected' ? String(result.reason) : 'no error')
  })
  expect(errors).toEqual(
    [
      'no error',
      'is a directory',
      'the content must be a File',
      ...Array<string>(7).fill('not available in a browser tab')
    ]
      .map((text) => expect.stringContaining(text))
  )
})
