/** Follows docs/from-kubo.md: a large kubo moves in, and its links keep working after it has stopped. */
import { readFileSync } from 'node:fs'
import { mkdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest'
import type { SharingInfo } from '../../../src/api/definitions/sharing.ts'
import type { Settings } from '../../../src/config/settings/types.ts'
import { has, needs } from '../../prerequisites.ts'
import { editConfig, end, programPath } from '../../processes.ts'
import { documented } from '../community/manual.ts'
import { Daemon } from '../daemon.ts'
import { Internet } from '../internet.ts'
import { eventually } from '../schedule.ts'
import { Kubo } from './kubo.ts'

const pinCount = Number(process.env['MOVE_IN_PINS'] ?? 10_000)
/** The size of the large files, in units of 100 MB. */
const largeCount = Number(process.env['MOVE_IN_LARGE'] ?? 20)
const gatewayHost = 'files.example.com'
const patiently = { timeout: 600_000, interval: 200 }

let internet: Internet
let peer: Daemon
let old: Kubo
const servers: Kubo[] = []
/** Files inside a pinned folder and inside the MFS, with their SHA-256 digests. */
const inner: Array<{ readonly cid: string, readonly digest: string }> = []

const report = (text: string): void => void process.stdout.write(`${text}\n`)
const announcements = async (): Promise<SharingInfo['announce']> => (await peer.get<SharingInfo>('/sharing')).announce

/** Returns the keys of `ipfs_connector.helia` in the JSON example of a page that contains `text`. */
function documentedKeys (page: string, text: string): Record<string, unknown> {
  const markdown = readFileSync(join(import.meta.dirname, '../../..', page), 'utf8')
  const json = Array.from(markdown.matchAll(/```json\n([^`]*)```/g), ([, block = '']) => block)
    .find((block) => block.includes(text))
  return (JSON.parse(json ?? '') as { ipfs_connector: { helia: Record<string, unknown> } }).ipfs_connector.helia
}

async function fill (): Promise<void> {
  const folder = join(internet.folder, 'files')
  await mkdir(join(folder, 'small'), { recursive: true })
  // Every tenth file has several blocks.
  for (let number = 0; number < pinCount; number++) {
    await writeFile(join(folder, 'small', `${number}`), `${number} `.repeat(number % 10 === 0 ? 60_000 : 100))
  }
  const lines = await old.shell(`cd ${folder}
    ipfs add -qr --pin=false small | head -n -1 | xargs ipfs pin add > /dev/null
    for number in $(seq ${largeCount}); do head -c 100MB /dev/urandom | ipfs add -Q --pin-name large-$number > /dev/null; done
    mkdir -p album/2026; for name in album/2026/a album/2026/b c; do head -c 3MB /dev/urandom > $name; done
    ipfs add -Qr --pin-name album album > /dev/null
    ipfs files mkdir -p /notes/old; ipfs add -Q --pin=false --to-files /notes/old/ c > /dev/null
    for name in album/2026/a album/2026/b c; do echo $(ipfs add -Qn $name) $(sha256sum < $name); done`)
  for (const [cid = '', digest = ''] of lines.split('\n').map((line) => line.split(' '))) inner.push({ cid, digest })
}

async function expectFetched (visitor: Kubo, files: typeof inner): Promise<void> {
  for (const { cid, digest } of files) {
    expect(await visitor.shell(`ipfs --timeout=120s cat ${cid} | sha256sum`)).toContain(digest)
  }
}

describe.runIf(has('network', 'kubo', 'caddy'))(`moving in from kubo${needs('network', 'kubo', 'caddy')}`, () => {
  beforeAll(async () => {
    internet = await Internet.create()
    for (let number = 1; number <= 3; number++) {
      servers.push(await Kubo.start(internet, `dht${number}`, 'dhtserver', servers))
    }
    // This kubo announces nothing, so that no provider record of its own can help or delay a visitor.
    old = await Kubo.start(internet, 'home', 'dhtclient', [], { settings: [['Provide.Enabled', false]] })
    await internet.setNames({ [gatewayHost]: old.address.split('/')[2] ?? '' })
    await fill()
    peer = new Daemon(internet, old.host, { CLUSTER_HELIA_BOOTSTRAP: servers[0]?.address })
    await peer.start()
  }, 1_200_000)

  afterAll(async () => await internet.remove())

  it('copies all pins and the MFS, although the command and the server are killed', async () => {
    // The size of the repository is left out, because a running kubo writes records of its own to its datastore.
    const state = `ipfs pin ls --type=recursive --names | sort | sha256sum
      ipfs files stat --hash /
      ipfs refs local | sort | sha256sum`
    const before = await old.shell(state)
    await peer.run(documented('docs/from-kubo.md', 'storage-limit'))
    const [program, ...args] = documented('docs/from-kubo.md', 'import-kubo')
    const start = performance.now()
    const command = old.host.spawn([process.execPath, programPath(program), '-c', peer.folder, ...args])
    await vi.waitFor(async () => {
      expect((await peer.get<Settings>('/settings')).storage_used).toBeGreaterThan(largeCount * 50e6)
    }, patiently)
    expect(command.exitCode).toBeNull()
    await Promise.all([end(command, 'SIGKILL'), peer.kill()])
    await peer.start()
    report(await peer.run([program, ...args]))
    report(`the import, with its restart, took ${((performance.now() - start) / 1000).toFixed(0)} s`)
    // The listing also has the album and the MFS.
    expect((await peer.ctl('status', '--filter', 'pinned')).match(/PINNED/g)).toHaveLength(pinCount + largeCount + 2)
    expect(await peer.run(documented('docs/from-kubo.md', 'pinswarm ls'))).toMatch(
      /album[^]*kubo-mfs-|kubo-mfs-[^]*album/
    )
    await peer.ctl('ipfs', 'verify', '--full')
    expect(await old.shell(state)).toBe(before)
  }, 1_200_000)

  it('lets a fresh kubo fetch a file inside a folder by its own CID, over libp2p', async () => {
    await peer.stop()
    await editConfig(peer, 'ipfs_connector.helia', documentedKeys('docs/from-kubo.md', 'announce_entries'))
    await peer.start()
    await peer.run(documented('docs/from-kubo.md', 'import-kubo --share'))
    const roots = pinCount + largeCount + 2
    await vi.waitFor(async () => {
      expect(await announcements()).toMatchObject({ roots, announced: roots, entries: { total: 6, announced: 6 } })
    }, patiently)
    report(await peer.run(documented('docs/from-kubo.md', 'share --status')))
    const chunk = await old.shell(`ipfs refs ${inner[0]?.cid} | tail -1`)
    await old.shell('ipfs shutdown')
    const visitor = await Kubo.start(internet, 'visitor', 'dhtclient', servers)
    expect(await visitor.shell(`ipfs routing findprovs ${chunk}`)).toBe('')
    await expectFetched(visitor, inner.toSpliced(1, 1))
  }, 1_200_000)

  it('lets a fresh kubo fetch another one over HTTPS, while the libp2p port is blocked', async () => {
    await peer.stop()
    await editConfig(peer, 'ipfs_connector.helia', documentedKeys('docs/sharing.md', 'announce_gateway'))
    const home = join(internet.folder, 'caddy')
    await mkdir(home)
    await writeFile(
      join(home, 'Caddyfile'),
      `{\nadmin off\nlocal_certs\nskip_install_trust\n}\n${gatewayHost} {\nreverse_proxy 127.0.0.1:8090\n}\n`
    )
    old.host.spawn(['caddy', 'run', '--config', join(home, 'Caddyfile')], { HOME: home, XDG_DATA_HOME: home })
      .stderr.resume()
    await old.host.shell(
      `nft 'table inet filter { chain input { type filter hook input priority 0; tcp dport 4011 ct state new drop; }; }'`
    )
    peer = new Daemon(internet, old.host, {
      CLUSTER_HELIA_BOOTSTRAP: servers[0]?.address,
      CLUSTER_GATEWAY_LISTENMULTIADDRESS: '/ip4/127.0.0.1/tcp/8090',
      CLUSTER_GATEWAY_URL: `https://${gatewayHost}`
    })
    await peer.start()
    const address = `/dns/${gatewayHost}/tcp/443/tls/http`
    expect((await announcements())?.addresses).toContain(address)
    const router = `http://${servers[0]?.address.split('/')[2]}:8080/routing/v1/providers/${inner[1]?.cid}`
    await eventually(async () => expect(await old.host.run(['curl', '-fsS', router])).toContain(address))

    const visitor = await Kubo.start(internet, 'browser', 'dhtclient', servers, {
      settings: [['HTTPRetrieval.Enabled', true]],
      env: { SSL_CERT_FILE: join(home, 'caddy/pki/authorities/local/root.crt') }
    })
    await expectFetched(visitor, inner.slice(1, 2))
    expect(await visitor.shell('ipfs swarm peers')).not.toContain(old.address.split('/')[2])
    await peer.stop()
    expect(peer.log).not.toMatch(/^\s+at |Warning:/m)
  }, 1_200_000)
})
