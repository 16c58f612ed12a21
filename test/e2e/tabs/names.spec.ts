/** Tests names in real tabs, and through the REST client, with embedded and kubo servers. */
import { createHash, randomBytes } from 'node:crypto'
import { ClusterClient } from '../../../src/api/client.ts'
import { createKubo } from '../../interop/programs.ts'
import { needs } from '../../prerequisites.ts'
import { expect, joinTab, test } from '../support/fixtures.ts'

for (const store of ['embedded', 'kubo']) {
  const missing = store === 'kubo' ? needs('kubo') : ''
  test(`the second tab of a profile changes a name on a server (${store})${missing}`, async ({ browser, cluster, tabs }) => {
    test.skip(missing !== '', 'needs kubo')
    const kubo = store === 'kubo' ? await createKubo() : undefined
    try {
      await kubo?.start()
      const server = await cluster.peer('server', { ipfs: kubo?.apiPort ?? 'helia' })
      const { names } = new ClusterClient({ url: server.base })
      // The folder is larger than the storage of the tab.
      const options = { join: await cluster.link([server]), storageMax: 1_000_000n, keepEverywhere: false }
      const leader = await tabs.open(browser)
      await joinTab(leader, options)
      const page = await tabs.another(leader)
      await joinTab(page, options)

      const { version, sha256, ...seen } = await page.evaluate(async () => {
        const { names, role } = lab.peer
        const large = new File(
          Array.from({ length: 80 }, () => crypto.getRandomValues(new Uint8Array(65_536))),
          'large'
        )
        await names.publish('folder', [large, new File(['old'], 'old')], { share: true })
        const refusal = await names.publish('folder', [large]).catch((error: unknown) => String(error))
        await names.unshare('folder')
        const entries = [{ kind: 'file', path: 'sub/new', content: new Blob(['new']) }] as const
        const { version } = await names.update('folder', () => ({ kind: 'edit', entries, remove: ['old'] }))
        const text = await (await names.read(version, { path: 'sub/new' })).text()
        const sha256 = [...new Uint8Array(await crypto.subtle.digest('SHA-256', await large.arrayBuffer()))]
        return { role, refusal, text, version, sha256 }
      })
      expect(seen).toEqual({ role: 'follower', refusal: expect.stringContaining('is shared'), text: 'new' })
      const stored = await (await names.read(version, { path: 'large' })).bytes()
      expect([...createHash('sha256').update(stored).digest()]).toEqual(sha256)
      await expect(names.read(version, { path: 'old' })).rejects.toMatchObject({ errorCode: 'path_not_found' })

      // A watch continues when its tab takes over the peer.
      const watched = page.evaluate(async () => {
        for await (const state of lab.peer.names.watch('folder')) if (state?.current.keep === 3) return lab.peer.role
        return 'ended'
      })
      await leader.close()
      // The server refuses the first attempt while its body is still being sent.
      let attempts = 0
      await names.update('folder', async () => {
        if (++attempts === 1) await names.publish('folder', 'concurrent')
        return randomBytes(16_000_000)
      }, { keep: 3 })
      expect([attempts, await watched]).toEqual([2, 'leader'])
      expect(await page.evaluate(async () => await lab.peer.names.remove('folder'))).toHaveLength(4)
      expect(await names.get('folder')).toBeUndefined()
    } finally {
      await kubo?.stop()
      await kubo?.remove()
    }
  })
}
