/** Tests a tab in an unmodified cluster of two Go peers backed by kubo. */
import { createHash, randomBytes } from 'node:crypto'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { buildHeliaApp, exampleFile, runHeliaApp } from '../../helia-app.ts'
import type { GoPeer, Kubo } from '../../interop/programs.ts'
import { createGoPeer, createKubo, newSecret } from '../../interop/programs.ts'
import { joinLinkTo } from '../../join-link.ts'
import { install, pack } from '../../packed.ts'
import { freePort } from '../../ports.ts'
import { needs } from '../../prerequisites.ts'
import { expect, joinTab, test } from '../support/fixtures.ts'

const missing = needs('go', 'kubo')

test.describe(`a tab among two Go peers${missing}`, () => {
  test.skip(missing !== '', 'needs the Go programs and kubo')
  const kubos: Kubo[] = []
  const gos: GoPeer[] = []
  let link = ''

  test.beforeAll(async () => {
    const secret = newSecret()
    for (const name of ['go1', 'go2']) {
      const kubo = await createKubo()
      kubos.push(kubo)
      await kubo.start()
      // Adds a WebSocket listener to kubo, because tabs connect over WebSocket.
      const { Value: swarm } = JSON.parse(await kubo.call('config?arg=Addresses.Swarm')) as { Value: string[] }
      await kubo.call(
        `config?arg=Addresses.Swarm&arg=${
          JSON.stringify([...swarm, `/ip4/127.0.0.1/tcp/${await freePort()}/ws`])
        }&json=true`
      )
      await kubo.stop()
      await kubo.start()
      const go = await createGoPeer({
        name,
        secret,
        kuboApiPort: kubo.apiPort,
        env: {
          CLUSTER_CRDT_REBROADCASTINTERVAL: '5s',
          ...gos[0] === undefined ? {} : { CLUSTER_PEERADDRESSES: gos[0].addresses.tcp }
        }
      })
      gos.push(go)
      await go.start()
    }
    link = joinLinkTo(gos.map(({ addresses }) => addresses.ws), { secret })
  })

  test.afterAll(async () => {
    for (const each of [...gos, ...kubos]) await each.stop()
    for (const each of [...gos, ...kubos]) await each.remove()
  })

  const go = (index: number): GoPeer => {
    const found = gos[index]
    if (found === undefined) throw new Error(`no Go peer ${index}`)
    return found
  }
  const statusAtGo = (cid: string): string[] => {
    const { peer_map: map } = JSON.parse(go(0).ctl('--enc', 'json', 'status', cid)) as {
      peer_map: Record<string, { peername: string, status: string }>
    }
    return Object.values(map).map(({ peername, status }) => `${peername.replace(/^tab-.*/, 'tab')} ${status}`)
      .toSorted()
  }

  test('works as a full member: exchanges pins and content with the Go peers, also after a partition', async ({ browser, tabs }) => {
    test.setTimeout(240_000)
    const page = await tabs.open(browser)
    const tab = await joinTab(page, { join: link })
    for (const peer of gos) {
      await expect.poll(() => peer.ctl('peers', 'ls'), { timeout: 60_000 }).toContain(`${tab} |`)
      await expect.poll(() => peer.ctl('peers', 'ls')).not.toContain('ERROR')
    }

    await expect(page.evaluate(async () => await lab.peer.names.publish('notes', 'text')))
      .rejects.toThrow('the reachable servers run Go IPFS Cluster')

    // Content added by the tab reaches both kubo nodes.
    const bytes = randomBytes(700_000)
    const added = await page.evaluate(async (given) => await lab.addBytes('from-tab.bin', Uint8Array.from(given)), [
      ...bytes
    ])
    await expect.poll(() => statusAtGo(added), { timeout: 60_000 }).toEqual(['go1 pinned', 'go2 pinned', 'tab pinned'])
    for (const kubo of kubos) {
      const response = await fetch(`http://127.0.0.1:${kubo.apiPort}/api/v0/cat?arg=${added}&offline=true`, {
        method: 'POST'
      })
      expect(createHash('sha256').update(new Uint8Array(await response.arrayBuffer())).digest('hex')).toBe(
        createHash('sha256').update(bytes).digest('hex')
      )
    }

    // A pin added on a Go peer reaches the tab, and `--wait` completes.
    const other = JSON.parse(await addToKubo(kubos[0], 'in kubo only')) as { Hash: string }
    go(1).ctl('pin', 'add', '--wait', '--wait-timeout', '60s', other.Hash)
    await expect.poll(async () => await page.evaluate(async () => await lab.pins())).toContain(other.Hash)
    expect(['tab pinned', 'tab remote']).toContain(statusAtGo(other.Hash).find((line) => line.startsWith('tab')))

    // An unpin in the tab reaches the Go peers.
    await page.evaluate(async (cid) => {
      await lab.peer.client.unpin(cid)
    }, added)
    await expect.poll(() => go(0).ctl('pin', 'ls')).not.toContain(added)

    // Partition: both Go peers are stopped, and each side adds a pin before they reconnect.
    for (const peer of gos) await peer.stop()
    // The add fails because there are too few replicas, but the content is still pinned.
    const result = await page.evaluate(async () =>
      await lab.addBytes('alone.txt', new Uint8Array([8])).then((cid) => cid, String)
    )
    const [alone = ''] = /Qm\w{44}/.exec(result) ?? []
    expect(alone, result).not.toBe('')
    for (const peer of gos) await peer.start()
    const meanwhile = JSON.parse(await addToKubo(kubos[1], 'meanwhile')) as { Hash: string }
    go(1).ctl('pin', 'add', '--no-status', meanwhile.Hash)
    await expect.poll(async () => await page.evaluate(async () => await lab.pins()), { timeout: 90_000 }).toContain(
      meanwhile.Hash
    )
    await expect.poll(() => go(0).ctl('pin', 'ls'), { timeout: 90_000 }).toContain(alone)
    // Only the tab has the content, so the Go peers' kubo nodes fetch it from the tab.
    await expect.poll(() => statusAtGo(alone), { timeout: 60_000 }).toEqual(['go1 pinned', 'go2 pinned', 'tab pinned'])
  })

  test("replicates a directory that an installed app writes through Helia to the Go peers' kubo", async ({ browser }) => {
    test.setTimeout(600_000)
    const folder = await mkdtemp(join(tmpdir(), 'pinswarm-helia-app-'))
    try {
      const app = await buildHeliaApp(await install(folder, pack(folder).tarball))
      // The writing browser is closed before the second one reads, so the bytes come from a kubo.
      const cid = await runHeliaApp(browser, app, link)
      const read = async ({ apiPort }: Kubo): Promise<string> => {
        const url = `http://127.0.0.1:${apiPort}/api/v0/cat?arg=${cid}/${exampleFile.path}&offline=true`
        return await (await fetch(url, { method: 'POST' })).text()
      }
      expect(await Promise.all(kubos.map(read))).toContain(exampleFile.text)
    } finally {
      await rm(folder, { recursive: true, force: true })
    }
  })

  test("receives the pinset on joining, without waiting for the Go peer's rebroadcast", async ({ browser, tabs }) => {
    const secret = newSecret()
    const quiet = await createGoPeer({
      name: 'quiet',
      secret,
      kuboApiPort: kubos[0]?.apiPort ?? 0,
      env: { CLUSTER_CRDT_REBROADCASTINTERVAL: '10m' }
    })
    gos.push(quiet)
    await quiet.start()
    const { Hash: cid } = JSON.parse(await addToKubo(kubos[0], 'before the tab came')) as { Hash: string }
    quiet.ctl('pin', 'add', '--no-status', cid)
    const page = await tabs.open(browser)
    await joinTab(page, { join: joinLinkTo([quiet.addresses.ws], { secret }) })
    await expect.poll(async () => await page.evaluate(async () => await lab.pins()), { timeout: 35_000 }).toEqual([cid])
  })
})

async function addToKubo (kubo: Kubo | undefined, text: string): Promise<string> {
  const body = new FormData()
  body.append('file', new Blob([text]))
  const response = await fetch(`http://127.0.0.1:${kubo?.apiPort}/api/v0/add?pin=false`, { method: 'POST', body })
  return await response.text()
}
