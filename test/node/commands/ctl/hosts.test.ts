/**
 * Tests how `ipfs-cluster-ctl` connects to the API: sockets, DNS names, TLS, credentials and timeouts. Each run is a
 * child process.
 */
import { once } from 'node:events'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import type { AddressInfo } from 'node:net'
import { createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, onTestFinished, test } from 'vitest'
import { createHttpServer } from '../../../../node/http/server.ts'
import { createApi } from '../../../../src/api/api.ts'
import { loginWith } from '../../../../src/api/auth/auth.ts'
import { silentLogger } from '../../../../src/base/component.ts'
import { freePort } from '../../../ports.ts'
import type { Output } from '../../../processes.ts'
import { run } from '../../../processes.ts'
import { MemoryCluster } from '../../../src/api/memory-cluster.ts'
import { certificate } from '../../http/certificate.ts'

let folder = ''
beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), 'pinswarm-hosts-'))
})
afterEach(async () => {
  await rm(folder, { recursive: true, force: true })
})

const users = { ana: 'pa:ss"wörd' }
const basicAuth = 'ana:pa:ss"wörd'

async function serve (listen: string, tls?: ReturnType<typeof certificate>): Promise<string> {
  const server = createHttpServer(
    { api: createApi(new MemoryCluster(), { login: loginWith(users) }), logger: silentLogger },
    { listen: [listen], accessLog: () => {}, stopTimeout: 100, ...tls === undefined ? {} : { tls } }
  )
  await server.start()
  onTestFinished(async () => {
    await server.stop()
  })
  return server.addresses()[0] ?? ''
}
const ctl = async (args: readonly string[], env: NodeJS.ProcessEnv = {}): Promise<Output> =>
  await run('ipfs-cluster-ctl', args, { env })
const version = '1.1.6\n'

test('connects over a Unix socket', async () => {
  const host = await serve(`/unix/${join(folder, 'api')}`)
  for (const address of [host, host.replace('/unix/', '/unix//')]) {
    const { code, stdout, stderr } = await ctl(['--host', address, '-f', '--basic-auth', basicAuth, 'version'])
    expect([code, stdout.toString(), stderr]).toEqual([0, version, ''])
  }
})

test('tries hosts in order and stops at the first that responds', async () => {
  const host = await serve('/ip4/127.0.0.1/tcp/0')
  const closedPort = `/ip4/127.0.0.1/tcp/${await freePort()}`
  const missing = `/unix/${join(folder, 'nothing')}`
  const named = host.replace('/ip4/127.0.0.1', '/dns/localhost')
  const found = await ctl(['--host', `${closedPort},${missing}, ${named}`, '-f', 'version'], {
    CLUSTER_CREDENTIALS: basicAuth
  })
  expect([found.code, found.stdout.toString()]).toEqual([0, version])
  const refused = await ctl(['--host', `${host},${closedPort}`, 'version'])
  expect([refused.code, refused.stdout.toString()]).toEqual([
    2,
    'An error occurred:\n  Code: 401\n  Message: unauthorized: no auth provided\n'
  ])
  const none = await ctl(['--host', `${closedPort},${missing}`, 'version'])
  expect([none.code, none.stdout.toString()]).toEqual([
    1,
    expect.stringMatching(/^An error occurred:\n {2}Code: 0\n {2}Message: .*ECONNREFUSED[\s\S]*ENOENT/)
  ])
})

test('verifies the TLS certificate by default, and uses TLS automatically if credentials are given', async () => {
  const host = await serve('/ip4/127.0.0.1/tcp/0', certificate())
  const strict = await ctl(['--host', host, '--https', 'version'])
  expect([strict.code, strict.stdout.toString()]).toEqual([1, expect.stringContaining('certificate') as string])
  for (const flags of [
    ['--https', '--basic-auth', basicAuth],
    ['--basic-auth', basicAuth],
    ['-s', '--basic-auth', basicAuth]
  ]) {
    const { code, stdout } = await ctl(['--host', host, '--no-check-certificate', ...flags, 'version'])
    expect([code, stdout.toString()], flags.join(' ')).toEqual([0, version])
  }
  expect((await ctl(['--host', host, '--no-check-certificate', 'version'], { CLUSTER_CREDENTIALS: basicAuth })).code)
    .toBe(
      0
    )
  // Plain HTTP to a TLS port gets no response.
  expect((await ctl(['--host', host, '-f', '--basic-auth', basicAuth, 'version'])).code).toBe(1)
})

test('accepts a TLS certificate for the host name from a trusted issuer', async () => {
  const tls = certificate()
  const trusted = join(folder, 'trusted.pem')
  await writeFile(trusted, tls.cert)
  const host = (await serve('/ip4/127.0.0.1/tcp/0', tls)).replace('/ip4/127.0.0.1', '/dns4/localhost')
  const args = ['--host', host, '--basic-auth', basicAuth, 'version']
  const { code, stdout } = await ctl(args, { SSL_CERT_FILE: trusted })
  expect([code, stdout.toString()]).toEqual([0, version])
  expect((await ctl(args)).stdout.toString()).toContain('self-signed certificate')
})

test('--debug logs requests and responses without credentials', async () => {
  const host = await serve('/ip4/127.0.0.1/tcp/0')
  for (const credentials of [basicAuth, 'ana:wrong']) {
    const { stdout, stderr } = await ctl(['--debug', '--host', host, '-f', '--basic-auth', credentials, 'version'])
    expect(stderr).toMatch(
      /^GET: http:\/\/127\.0\.0\.1:\d+\/version\n(200\n\{"version":"1\.1\.6"\}|401\n\{"code":401,"message":"unauthorized: access denied"\}\nAn error occurred:\n {2}Code: 401\n {2}Message: unauthorized: access denied)\n$/
    )
    for (const secret of [credentials.slice(4), Buffer.from(credentials).toString('base64')]) {
      expect(`${stdout.toString()}${stderr}`).not.toContain(secret)
    }
  }
})

test('--timeout aborts a request that gets no response', async () => {
  const silent = createServer(() => {}).listen(0, '127.0.0.1')
  await once(silent, 'listening')
  onTestFinished(() => {
    silent.close()
  })
  const { code, stdout } = await ctl([
    '--timeout',
    '1',
    '--host',
    `/ip4/127.0.0.1/tcp/${(silent.address() as AddressInfo).port}`,
    'id'
  ])
  expect([code, stdout.toString()]).toEqual([
    1,
    expect.stringMatching(/^An error occurred:\n {2}Code: 0\n {2}Message: .*no response within 1 seconds/)
  ])
})

test('a plain HTTP request does not load the slow fetch and TLS modules', async () => {
  const host = await serve('/ip4/127.0.0.1/tcp/0')
  const listing = `data:text/javascript,${
    encodeURIComponent(
      "process.on('exit', () => { process.stderr.write(process.moduleLoadList.filter((name) => /undici|NativeModule (tls|https)$/.test(name)).join()) })"
    )
  }`
  const { code, stderr } = await ctl(['--host', host, '-f', '--basic-auth', basicAuth, 'version'], {
    NODE_OPTIONS: `--import=${listing}`
  })
  expect([code, stderr]).toEqual([0, ''])
})
