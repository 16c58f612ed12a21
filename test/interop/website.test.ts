/** Follows docs/website.md with a daemon behind Caddy, which serves HTTPS with a certificate of its own authority. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdir, readFile, writeFile } from 'node:fs/promises'
import type { IncomingMessage } from 'node:http'
import { get } from 'node:https'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { expect, onTestFinished, test, vi } from 'vitest'
import { temporaryFolder } from '../node/temporary-folder.ts'
import { freePort } from '../ports.ts'
import { has, needs } from '../prerequisites.ts'
import { createPeerProcess, end, run } from '../processes.ts'

const page = await readFile(join(import.meta.dirname, '../../docs/website.md'), 'utf8')
const blocks = (language: string): string =>
  [...page.matchAll(new RegExp(`\`\`\`${language}\n(.*?)\`\`\``, 'gs'))].map(([, block]) => block).join('')

/** Starts a daemon and Caddy with the documented settings. The API has the host name `localhost`. */
async function startServer (home: string) {
  const [port, gatewayPort] = [await freePort(), await freePort()]
  const env = { CLUSTER_RESTAPI_BASICAUTHCREDENTIALS: 'ana:a long password' }
  const peer = await createPeerProcess({
    name: 'web',
    secret: 'ab'.repeat(32),
    ipfs: 'helia',
    env,
    folder: await temporaryFolder()
  })
  const local = (settings: string): string =>
    settings.replace('8090', `${gatewayPort}`).replace(':9094', `:${new URL(peer.base).port}`).replace(
      'pins.example.org',
      'localhost'
    )
  const config = join(peer.folder, 'service.json')
  await writeFile(
    config,
    JSON.stringify({ ...JSON.parse(await readFile(config, 'utf8')), ...JSON.parse(local(blocks('json'))) })
  )
  onTestFinished(async () => await peer.stop())
  await peer.start()

  const options = [
    'admin off',
    'default_bind 127.0.0.1',
    `https_port ${port}`,
    'auto_https disable_redirects',
    'local_certs',
    'skip_install_trust'
  ]
  await writeFile(join(home, 'Caddyfile'), `{\n${options.join('\n')}\n}\n${local(blocks('caddyfile'))}`)
  const caddy = spawn('caddy', ['run'], {
    cwd: home,
    stdio: 'ignore',
    env: { ...process.env, XDG_DATA_HOME: home, XDG_CONFIG_HOME: home }
  })
  onTestFinished(async () => await end(caddy))
  return { peer, port, authority: join(home, 'caddy/pki/authorities/local/root.crt') }
}

test.skipIf(!has('caddy'))(`deploys a site with a token, and serves it over HTTPS${needs('caddy')}`, async () => {
  const home = await temporaryFolder()
  const { peer, port, authority } = await startServer(home)
  const visit = async (path = '/', host = 'blog.example.com') => {
    const request = get({
      host: '127.0.0.1',
      port,
      path,
      servername: host,
      headers: { host },
      ca: await readFile(authority)
    })
    const [response] = await once(request, 'response') as [IncomingMessage]
    return { status: response.statusCode, body: await text(response) }
  }
  const pinswarm = async (line: string, env = peer.env) => {
    const { code, stdout, stderr } = await run('pinswarm', line.split(' '), { cwd: home, env })
    expect(code, stderr).toBe(0)
    return { stdout: stdout.toString(), stderr }
  }
  const [dryRun = '', publish = '', log = '', rollback = '', unshare = '', share = '', createToken = '', ciJob = ''] =
    (blocks('sh') + blocks('yaml')).match(/(?<=pinswarm ).*/g) ?? []
  await vi.waitFor(async () => await Promise.all([visit(), visit('/health', 'localhost')]), { timeout: 20_000 })

  await mkdir(join(home, 'dist'))
  for (const file of ['index.html', '.env']) await writeFile(join(home, 'dist', file), 'one')
  expect((await pinswarm(dryRun)).stdout).toBe('added    index.html\n')
  const first = await pinswarm(publish)
  expect(first.stdout).toContain('\nhttps://blog.example.com/\n')
  expect(first.stderr).not.toContain('warning')
  expect([await visit(), await visit('/.env')]).toMatchObject([{ body: 'one' }, { status: 404 }])
  await writeFile(join(home, 'dist/index.html'), 'other')
  expect((await pinswarm(publish.replace('blog', 'other'))).stderr).toContain('gateway.site_hosts')

  await writeFile(join(home, 'dist/index.html'), 'two')
  await pinswarm(ciJob.replace('pins.example.org', `localhost:${port}`), {
    CLUSTER_CREDENTIALS: /pwt_\S+/.exec((await pinswarm(createToken)).stdout)?.[0],
    NODE_EXTRA_CA_CERTS: authority
  })
  expect(await visit()).toEqual({ status: 200, body: 'two' })

  const [earlier = ''] = /^\w+(?=.*replaced)/m.exec((await pinswarm(log)).stdout) ?? []
  await pinswarm(rollback.replace('VERSION', earlier))
  expect(await visit()).toEqual({ status: 200, body: 'one' })
  for (const [command, body] of [[share, 'one'], [publish, 'two']] as const) {
    await pinswarm(unshare)
    expect(await visit()).toMatchObject({ status: 404 })
    await pinswarm(command)
    expect(await visit()).toEqual({ status: 200, body })
  }
}, 120_000)
