/** A peer in a DHT that has more servers than its connection limit. Its DNS server never responds. */
import { once } from 'node:events'
import { mkdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest'
import { maxConnections } from '../../../node/ipfs/public/connection-trimmer.ts'
import type { SharingInfo } from '../../../src/api/definitions/sharing.ts'
import { has, needs } from '../../prerequisites.ts'
import { Daemon } from '../daemon.ts'
import { Internet } from '../internet.ts'
import { Kubo } from './kubo.ts'

const serverCount = maxConnections * 1.5
const rootCount = 40
const entryCount = 10_000
const silentDns = 'dgram.createSocket("udp4").bind(53, "127.0.0.1", () => console.log("ready"))'

let internet: Internet
let peer: Daemon

describe.runIf(has('network', 'kubo'))(`a DHT of ${serverCount} servers${needs('network', 'kubo')}`, () => {
  beforeAll(async () => {
    internet = await Internet.create()
    const [dht, { host }] = [await internet.server('dht'), await internet.server('peer')]
    await internet.assertClosed()
    const program = join(import.meta.dirname, '../../node/ipfs/mock-dht.ts')
    const servers = dht.host.spawn([process.execPath, program, dht.ip4, String(serverCount)])
    const bootstrapper = String(await once(servers.stdout, 'data'))
    await once(host.spawn([process.execPath, '-e', silentDns]).stdout, 'data')
    peer = new Daemon(internet, host, {
      CLUSTER_HELIA_NETWORK: 'public',
      CLUSTER_HELIA_ANNOUNCE: 'true',
      CLUSTER_HELIA_ANNOUNCEENTRIES: 'true',
      CLUSTER_HELIA_BOOTSTRAP: bootstrapper
    })
    await peer.start()
  })

  afterAll(async () => await internet.remove())

  it(`announces ${rootCount} roots, and still accepts the connection of a kubo`, async () => {
    const folder = join(internet.folder, 'files')
    const paths = Array.from({ length: rootCount }, (_, number) => join(folder, `${number}`))
    await mkdir(folder)
    for (const path of paths) await writeFile(path, path)
    const add = 'for path; do curl -fsS -F "file=@$path" http://127.0.0.1:9094/add; done'
    const cids: readonly string[] = (await peer.host.run(['sh', '-ec', add, 'sh', ...paths])).match(/Qm\w{44}/g) ?? []
    const before = await peer.usage()
    const counts: number[] = []
    const counter = peer.host.spawn([
      'sh',
      '-c',
      'while sleep 1; do ss -Htn state established dst 11.0.0.0/8 | wc -l; done'
    ])
    createInterface(counter.stdout).on('line', (line) => counts.push(Number(line)))
    await peer.run(['pinswarm', 'share', ...cids])
    await vi.waitFor(
      async () => expect((await peer.get<SharingInfo>('/sharing')).announce).toMatchObject({ announced: rootCount }),
      { timeout: 600_000, interval: 1000 }
    )
    const [cpu, peak] = [(await peer.usage()).cpu - before.cpu, Math.max(...counts)]
    process.stdout.write(`${rootCount} roots took ${cpu.toFixed(1)} s of CPU time, and up to ${peak} connections\n`)
    expect(peak).toBeGreaterThan(0)
    expect(peak).toBeLessThan(maxConnections * 0.8)

    const visitor = await Kubo.start(internet, 'visitor', 'dhtclient', [])
    const { ipfs } = await peer.get<{ ipfs: { addresses: string[] } }>('/id')
    const address = ipfs.addresses.find((each) => each.startsWith('/ip4/11.'))
    // Without peering, kubo does not ask a node for blocks merely because it is connected.
    await visitor.shell(`ipfs swarm peering add ${address}; ipfs swarm connect ${address}`)
    expect(await visitor.shell(`ipfs --timeout=120s cat ${cids[0]}`)).toBe(paths[0])
  })

  it(`announces ${entryCount} files inside a folder`, async () => {
    const folder = join(internet.folder, 'folder')
    await mkdir(folder)
    for (let number = 0; number < entryCount; number++) await writeFile(join(folder, `${number}`), `${number}`)
    const cid = (await peer.ctl('add', '-r', '-Q', '--wait', '--cid-version=1', folder)).trim()
    const sent = async (): Promise<number> =>
      Number(/eth0:(?:\s+\d+){8}\s+(\d+)/.exec(await peer.host.shell('cat /proc/net/dev'))?.[1])
    const [before, sentBefore] = [await peer.usage(), await sent()]
    await peer.run(['pinswarm', 'share', cid])
    await vi.waitFor(async () => {
      const entries = (await peer.get<SharingInfo>('/sharing')).announce?.entries
      expect(entries?.announced).toBeGreaterThanOrEqual(entryCount)
    }, { timeout: 600_000, interval: 5000 })
    const [cpu, bytes] = [(await peer.usage()).cpu - before.cpu, await sent() - sentBefore]
    process.stdout.write(`${entryCount} entries took ${cpu.toFixed(1)} s of CPU time, and sent ${bytes} bytes\n`)
    await peer.stop()
    expect(peer.log).not.toMatch(/^\s+at |Warning:|failed to announce/m)
  })
})
