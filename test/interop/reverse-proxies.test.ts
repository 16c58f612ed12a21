/** Tests a peer behind real reverse proxies, configured as in docs/network.md. */
import type { ChildProcess } from 'node:child_process'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import type { ServerResponse } from 'node:http'
import { createServer } from 'node:http'
import { connect } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest'
import { certificate } from '../node/http/certificate.ts'
import { freePort } from '../ports.ts'
import { has, needs } from '../prerequisites.ts'
import type { PeerProcess } from '../processes.ts'
import { createPeerProcess, end, run } from '../processes.ts'

const [hasNginx, hasCaddy] = [has('nginx'), has('caddy')]
const credentials = 'ana:a long password'

/** The upload size in bytes: more than four times the size of any buffer between the client and the peer. */
const size = 50_000_000

let peer: PeerProcess
let home = ''
beforeAll(async () => {
  if (!hasNginx && !hasCaddy) return
  home = await mkdtemp(join(tmpdir(), 'pinswarm-proxies-'))
  peer = await createPeerProcess({
    name: 'behind',
    secret: 'ab'.repeat(32),
    ipfs: 'helia',
    env: { CLUSTER_RESTAPI_BASICAUTHCREDENTIALS: credentials }
  })
  await peer.start()
  const { cert, key } = certificate()
  await writeFile(join(home, 'cert.pem'), cert)
  await writeFile(join(home, 'key.pem'), key)
  await writeFile(join(home, 'large'), Buffer.alloc(size, 'large'))
  await mkdir(join(home, 'folder'))
  for (let index = 0; index < 40; index++) {
    await writeFile(join(home, 'folder', String(index)), Buffer.alloc(500_000, `${index} `))
  }
})
afterAll(async () => {
  if (home === '') return
  await peer.stop()
  await peer.remove()
  await rm(home, { recursive: true, force: true })
})

/**
 * Returns the code block for `language` from docs/network.md, with this test's peer address and file paths
 * substituted.
 */
async function documented (
  language: string,
  changes: ReadonlyArray<readonly [from: string | RegExp, to: string]>
): Promise<string> {
  const page = await readFile(join(import.meta.dirname, '../../docs/network.md'), 'utf8')
  const block = new RegExp(`^\`\`\`${language}\\n([\\s\\S]*?)^\`\`\``, 'm').exec(page)?.[1] ?? ''
  return [['127.0.0.1:9094', new URL(peer.base).host] as const, ...changes].reduce((text, [from, to]) => {
    expect(text).toMatch(from)
    return text.replace(from, to)
  }, block)
}

async function running (child: ChildProcess, port: number): Promise<void> {
  onTestFinished(async () => {
    await end(child)
  })
  await vi.waitFor(async () => {
    const socket = connect(port, '127.0.0.1')
    await once(socket, 'connect')
    socket.destroy()
  }, { timeout: 20_000, interval: 50 })
}

async function nginx (server: string, port: number): Promise<void> {
  const folder = await mkdtemp(join(home, 'nginx-'))
  const temporary = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map((name) =>
    `${name}_temp_path ${folder}/${name};`
  ).join(' ')
  const user = process.getuid?.() === 0 ? 'user root;' : ''
  await writeFile(
    join(folder, 'nginx.conf'),
    `daemon off; ${user} pid ${folder}/pid; error_log ${folder}/error.log; events {} http { access_log off; ${temporary}\n${server}\n}`
  )
  await running(
    spawn('nginx', ['-p', folder, '-e', join(folder, 'error.log'), '-c', join(folder, 'nginx.conf')], {
      stdio: 'ignore'
    }),
    port
  )
}

/** Checks typical ctl operations through the proxy. */
async function checkCtlCommands (port: number, tls: readonly string[] = []): Promise<void> {
  const ctl = async (...args: string[]) =>
    await run('ipfs-cluster-ctl', [
      '--host',
      `/ip4/127.0.0.1/tcp/${port}`,
      ...tls,
      '--basic-auth',
      credentials,
      ...args
    ])
  const large = await ctl('add', '-Q', join(home, 'large'))
  expect([large.code, large.stderr]).toEqual([0, ''])
  const folder = await ctl('add', '-r', join(home, 'folder'))
  expect([folder.code, folder.stdout.toString().trim().split('\n')]).toEqual([
    0,
    expect.objectContaining({ length: 41 })
  ])
  const whole = await ctl('add', '--no-stream', '-q', join(home, 'large'))
  expect(whole.stdout.toString()).toBe(large.stdout.toString())
  const refused = await ctl('add', '--replication-min', '9', '--replication-max', '9', join(home, 'large'))
  expect([refused.code, refused.stdout.toString()]).toEqual([2, expect.stringContaining('not enough peers') as string])
  const back = await ctl('cat', large.stdout.toString().trim())
  expect(back.stdout.length).toBe(size)
  const stranger = await run('ipfs-cluster-ctl', ['--host', `/ip4/127.0.0.1/tcp/${port}`, ...tls, 'id'])
  expect([stranger.code, stranger.stdout.toString()]).toEqual([2, expect.stringContaining('unauthorized') as string])
}

describe.skipIf(!hasNginx)(`behind nginx${needs('nginx')}`, () => {
  test('works with the documented configuration', async () => {
    const port = await freePort()
    await nginx(
      await documented('nginx', [
        ['listen 443', `listen 127.0.0.1:${port}`],
        [/\S+fullchain\.pem/, join(home, 'cert.pem')],
        [/\S+privkey\.pem/, join(home, 'key.pem')]
      ]),
      port
    )
    await checkCtlCommands(port, ['--https', '--no-check-certificate'])
  })

  test('works with the default proxy settings', async () => {
    const port = await freePort()
    await nginx(
      `server { listen 127.0.0.1:${port}; client_max_body_size 0; location / { proxy_pass ${peer.base}; } }`,
      port
    )
    await checkCtlCommands(port, ['--force-http'])
  })
})

/** Starts Caddy with the documented configuration and returns its port. */
async function caddy (changes: ReadonlyArray<readonly [from: string, to: string]> = []): Promise<number> {
  const port = await freePort()
  const file = join(home, 'Caddyfile')
  const site = await documented('caddyfile', [['pins.example.org', `http://127.0.0.1:${port}`], ...changes])
  await writeFile(file, `{\n  admin off\n  default_bind 127.0.0.1\n}\n${site}`)
  await running(
    spawn('caddy', ['run', '--adapter', 'caddyfile', '--config', file], {
      stdio: 'ignore',
      env: { ...process.env, XDG_DATA_HOME: home, XDG_CONFIG_HOME: home }
    }),
    port
  )
  return port
}

describe.skipIf(!hasCaddy)(`behind Caddy${needs('caddy')}`, () => {
  test('works with the documented configuration', async () => {
    await checkCtlCommands(await caddy(), ['--force-http'])
  })

  test('forwards a stream line by line and closes the upstream request when the client disconnects', async () => {
    const upstreamPort = await freePort()
    const responses: ServerResponse[] = []
    const upstream = createServer((_, response) => {
      responses.push(response)
      response.setHeader('Content-Type', 'application/json').write('{}\n')
    }).listen(upstreamPort, '127.0.0.1')
    onTestFinished(() => upstream.close().closeAllConnections())
    const port = await caddy([[new URL(peer.base).host, `127.0.0.1:${upstreamPort}`]])
    const reader = (await fetch(`http://127.0.0.1:${port}/`)).body?.getReader()
    expect((await reader?.read())?.value).toHaveLength(3)
    await reader?.cancel()
    await vi.waitFor(() => expect(responses.map(({ closed }) => closed)).toEqual([true]), { timeout: 20_000 })
  })
})
