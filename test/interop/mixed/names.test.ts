/** Deploys a website with only a token to a cluster of a Go peer, a peer with kubo, and one with the embedded store. */
import { mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { get, type IncomingMessage } from 'node:http'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { expect, onTestFinished, test } from 'vitest'
import { JsonClient } from '../../../src/api/client.ts'
import { nameCalls } from '../../../src/api/client/names.ts'
import { freePort } from '../../ports.ts'
import { has, needs } from '../../prerequisites.ts'
import { run } from '../../processes.ts'
import { startReady } from '../../runs/raft/processes.ts'
import { type Member, pinnedAt, startMixed, statusOf, wait } from '../members.ts'

const host = 'blog.example.com'
const name = `site:${host}`
/** Retention waits for the grace period. `GRACE_SECONDS=3600` runs the test with its default value. */
const grace = Number(process.env['GRACE_SECONDS'] ?? 20) * 1000
const video = Buffer.from(Array.from({ length: 100_000 }, (_, index) => index).join())

/** Restarts a peer with a gateway for the site, and returns the gateway's port. */
async function addGateway (member: Member): Promise<number> {
  const [path, port] = [join(member.folder, 'service.json'), await freePort()]
  await member.stop()
  const config = JSON.parse(await readFile(path, 'utf8')) as object
  const gateway = { listen_multiaddress: [`/ip4/127.0.0.1/tcp/${port}`], site_hosts: ['*.example.com'] }
  await writeFile(path, JSON.stringify({ ...config, gateway }))
  await startReady(member)
  return port
}

async function visit (port: number, path: string, headers = { Host: host }): Promise<string | number | undefined> {
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    get({ host: '127.0.0.1', port, path, headers }, resolve).on('error', reject)
  })
  const body = await text(response)
  return response.statusCode === 200 ? body : response.statusCode
}

test.runIf(has('go', 'kubo')).for(['crdt', 'raft'] as const)(
  `a site keeps ten complete versions after 12 updates and a rollback (%s)${needs('go', 'kubo')}`,
  { timeout: 600_000 + 2 * grace },
  async (consensus, { annotate }) => {
    const env = (): NodeJS.ProcessEnv => ({ CLUSTER_REPLICATION_GRACEPERIOD: `${grace}ms` })
    const cluster = await startMixed([
      { name: 'go', side: 'go', ipfs: 'kubo' },
      {
        name: 'kubo',
        side: 'ours',
        ipfs: 'kubo',
        env: () => ({ ...env(), CLUSTER_RESTAPI_BASICAUTHCREDENTIALS: 'admin:password' })
      },
      { name: 'embedded', side: 'ours', ipfs: 'helia', env }
    ], { consensus })
    onTestFinished(cluster.close)
    const [go, withKubo, embedded] = cluster.members as [Member, Member, Member]
    const ports = [await addGateway(embedded), await addGateway(withKubo)]
    const created = await withKubo.service('token', 'create', 'ci', '--scope', 'read,pin,share', '--name-prefix', name)
    const site = await mkdtemp(join(tmpdir(), 'pinswarm-site-'))
    onTestFinished(async () => await rm(site, { recursive: true }))
    await mkdir(join(site, 'assets'))
    await writeFile(join(site, 'assets/video'), video)
    await writeFile(join(site, '.env'), 'SECRET=1')

    const token = { env: { CLUSTER_CREDENTIALS: /pwt_\S+/.exec(created)?.[0] } }
    expect((await run('pinswarm', ['--host', withKubo.host, 'name', 'ls'], token)).stderr).toContain('add --force-http')

    const names = nameCalls(new JsonClient({ url: embedded.base }))
    const pages = new Map<string, string>()
    let slowest = 0
    const deploy = async (page: string, ...args: string[]): Promise<void> => {
      const { code, stderr } = await run('pinswarm', ['--host', withKubo.host, '--force-http', ...args], token)
      expect(code, stderr).toBe(0)
      const begun = performance.now()
      for (const port of ports) {
        await expect.poll(async () => await visit(port, '/'), { ...wait, interval: 50 }).toBe(page)
      }
      slowest = Math.max(slowest, performance.now() - begun)
      pages.set((await names.get(name))?.current.cid ?? '', page)
    }
    for (let update = 0; update <= 12; update++) {
      await writeFile(join(site, 'index.html'), `page ${update}`)
      await deploy(`page ${update}`, 'publish', site, '--site', host)
    }
    await deploy('page 11', 'name', 'rollback', name, [...pages.keys()][11] ?? '', '--share')
    await annotate(`both gateways served each version within ${Math.round(slowest)} ms`)

    await expect.poll(async () => await pinnedAt(go), { ...wait, timeout: wait.timeout + 2 * grace }).toHaveLength(10)
    await expect.poll(async () => await pinnedAt(embedded), wait).toHaveLength(10)
    const { versions = [] } = await names.get(name) ?? {}
    expect(versions.map(({ cid }) => pages.get(cid))).toEqual([11, 12, 10, 9, 8, 7, 6, 5, 4, 3].map((n) => `page ${n}`))
    for (const { cid } of versions) {
      await expect.poll(async () => Object.values(await statusOf(go, cid)), wait).toEqual([
        'pinned',
        'pinned',
        'pinned'
      ])
    }
    await embedded.ctl('ipfs', 'gc')
    await embedded.ctl('ipfs', 'verify', '--full')
    for (const [index, { cid, content }] of versions.entries()) {
      for (const { kubo } of [go, withKubo]) {
        const read = async (path: string) => await kubo?.call(`cat?offline=true&arg=/ipfs/${cid}/content/${path}`)
        expect([await read('index.html'), await read('assets/video')]).toEqual([pages.get(cid), video.toString()])
      }
      for (const port of ports) {
        expect(await visit(port, `/ipfs/${content}/`, { Host: 'localhost' })).toBe(index === 0 ? 'page 11' : 404)
      }
    }
    for (const port of ports) expect(await visit(port, '/.env')).toBe(404)

    // Go's `pin update` copies the options of a pin, which must not give its private link the new content.
    const old = (await embedded.ctl('add', '-Q', join(site, 'index.html'))).trim()
    const link = (await embedded.ctl('share', '--private', old)).trim()
    await writeFile(join(site, 'index.html'), 'not linked')
    const next = (await go.ctl('add', '-Q', join(site, 'index.html'))).trim()
    await expect.poll(async () => await pinnedAt(go), wait).toHaveLength(12)
    await go.ctl('pin', 'update', '--no-status', '--name', 'updated', old, next)
    await expect.poll(async () => await embedded.ctl('pin', 'ls'), wait).toContain('updated')
    expect(await (await fetch(link)).text()).toBe('page 12')
    await go.ctl('pin', 'rm', '--no-status', old)
    await expect.poll(async () => (await fetch(link, { method: 'HEAD' })).status, wait).toBe(404)
  }
)
