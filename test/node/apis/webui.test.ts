/**
 * Tests how the API listener serves the dashboard: content types, caching, no authentication, and no path traversal.
 */
import { once } from 'node:events'
import { mkdir, writeFile } from 'node:fs/promises'
import type { IncomingMessage } from 'node:http'
import { request } from 'node:https'
import { connect } from 'node:net'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { webUi, webUiFolder } from '../../../node/apis/webui.ts'
import type { HttpServerOptions } from '../../../node/http/server.ts'
import { createApi } from '../../../src/api/api.ts'
import { loginWith } from '../../../src/api/auth/auth.ts'
import { MemoryCluster } from '../../src/api/memory-cluster.ts'
import { certificate } from '../http/certificate.ts'
import { serveApi } from '../http/serve-api.ts'
import { temporaryFolder } from '../temporary-folder.ts'

const script = 'assets/index-Ab3_dE-9.js'

async function serve (
  options: Partial<HttpServerOptions> = {}
): Promise<{ readonly folder: string, readonly port: number, readonly base: string }> {
  const outer = await temporaryFolder()
  const folder = join(outer, 'webui')
  await mkdir(join(folder, 'assets'), { recursive: true })
  await Promise.all([
    writeFile(join(outer, 'secret.txt'), 'not for the world'),
    writeFile(join(folder, '.hidden'), 'hidden'),
    writeFile(join(folder, 'index.html'), '<!doctype html>'),
    writeFile(join(folder, script), 'export {}'),
    writeFile(join(folder, 'icon.svg'), '<svg/>')
  ])
  const api = createApi(new MemoryCluster(), { pages: webUi(folder), login: loginWith({ ana: 'secret' }) })
  return { folder, ...await serveApi(api, options) }
}

/** Sends a GET request without normalizing the path, and returns the raw response. */
async function raw (port: number, path: string): Promise<string> {
  const socket = connect(port, '127.0.0.1')
  socket.write(`GET ${path} HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n`)
  let response = ''
  for await (const data of socket) response += String(data)
  return response
}

test('serves the dashboard without credentials, but requires them for API calls', async () => {
  const { base } = await serve()
  const page = await fetch(`${base}/webui/`)
  expect(page.status).toBe(200)
  expect(page.headers.get('content-type')).toBe('text/html; charset=utf-8')
  expect(await page.text()).toBe('<!doctype html>')
  expect((await fetch(`${base}/id`)).status).toBe(401)
  expect((await fetch(`${base}/webuix`)).status).toBe(401)
  const moved = await fetch(`${base}/webui`, { redirect: 'manual' })
  expect([moved.status, moved.headers.get('location')]).toEqual([307, '/webui/'])
  expect((await fetch(`${base}/webui/`, { method: 'POST' })).status).toBe(405)
  expect((await fetch(`${base}/`, { headers: { authorization: `Basic ${btoa('ana:secret')}` } })).status).toBe(404)
})

test('a browser that opens / is redirected to the dashboard, without credentials', async () => {
  const { base } = await serve()
  const page = await fetch(`${base}/`, { headers: { accept: 'text/html,application/xhtml+xml,*/*;q=0.8' } })
  expect([page.status, page.url]).toEqual([200, `${base}/webui/`])
  expect((await fetch(`${base}/`)).status).toBe(401)
})

test('makes browsers revalidate index.html on every load, and marks hashed assets as immutable', async () => {
  const { base, folder } = await serve()
  const page = await fetch(`${base}/webui/index.html`)
  expect(page.headers.get('cache-control')).toBe('no-cache')
  const etag = page.headers.get('etag') ?? ''
  expect((await fetch(`${base}/webui/`, { headers: { 'if-none-match': `"other", W/${etag}` } })).status).toBe(304)
  await writeFile(join(folder, 'index.html'), '<!doctype html>new')
  expect((await fetch(`${base}/webui/`, { headers: { 'if-none-match': etag } })).status).toBe(200)
  const asset = await fetch(`${base}/webui/${script}`)
  expect(asset.headers.get('cache-control')).toBe('public, max-age=31536000, immutable')
  expect(asset.headers.get('content-type')).toBe('text/javascript; charset=utf-8')
  expect((await fetch(`${base}/webui/icon.svg`)).headers.get('content-type')).toBe('image/svg+xml')
  const head = await fetch(`${base}/webui/${script}`, { method: 'HEAD' })
  expect([head.status, head.headers.get('content-length'), await head.text()]).toEqual([200, '9', ''])
})

test('sets a Content-Security-Policy that allows only same-origin scripts and forbids framing', async () => {
  const { base } = await serve()
  const policy = (await fetch(`${base}/webui/`)).headers.get('content-security-policy') ?? ''
  const directives = new Map(policy.split('; ').map((directive) => [directive.split(' ')[0], directive]))
  expect(directives.get('default-src')).toBe("default-src 'none'")
  expect(directives.get('script-src')).toBe("script-src 'self' 'wasm-unsafe-eval'")
  expect(directives.get('connect-src')).toBe('connect-src http: https: ws: wss:')
  expect(directives.get('frame-ancestors')).toBe("frame-ancestors 'none'")
  expect(policy).not.toContain('unsafe-inline')
})

test('serves nothing outside the dashboard folder', async () => {
  const { port } = await serve()
  for (const path of [
    '/webui/../secret.txt',
    '/webui/..%2fsecret.txt',
    '/webui/%2e%2e/secret.txt',
    '/webui/assets/../../secret.txt',
    '/webui//secret.txt',
    '/webui/..\\secret.txt',
    '/webui/.hidden',
    '/webui/assets',
    '/webui/assets/',
    '/webui/%00',
    `/webui/${'a'.repeat(3000)}`
  ]) {
    const response = await raw(port, path)
    expect(response, path).toMatch(/^HTTP\/1\.1 404 /)
    expect(response, path).not.toContain('not for the world')
  }
})

test('explains how to build the dashboard if it is missing', async () => {
  const missing = webUi(join(await temporaryFolder(), 'webui'))
  const response = await missing({
    method: 'GET',
    url: 'http://x/webui/',
    headers: new Headers(),
    body: null,
    signal: new AbortController().signal
  }, '/webui/')
  expect(response?.status).toBe(404)
  expect(response?.body).toContain('npm run build')
})

test('locates the dashboard folder relative to the package root', async () => {
  const outer = await temporaryFolder()
  await mkdir(join(outer, 'dist/chunks/node'), { recursive: true })
  await writeFile(join(outer, 'package.json'), '{}')
  for (const from of ['node', 'dist/bin', 'dist/chunks/node']) {
    expect(webUiFolder(join(outer, from))).toBe(join(outer, 'dist/webui'))
  }
})

test('serves the dashboard over TLS', async () => {
  const { port } = await serve({ tls: certificate() })
  const outgoing = request({ host: '127.0.0.1', port, path: '/webui/', rejectUnauthorized: false })
  outgoing.end()
  const [incoming] = await once(outgoing, 'response') as [IncomingMessage]
  let text = ''
  for await (const data of incoming) text += String(data)
  expect([incoming.statusCode, text]).toEqual([200, '<!doctype html>'])
})
