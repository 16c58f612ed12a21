import { once } from 'node:events'
import { mkdir, mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises'
import { createRequire } from 'node:module'
import type { AddressInfo } from 'node:net'
import { createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest'
import { runService } from '../../../../node/commands/service/program.ts'
import { lockFolder } from '../../../../node/folder/lock.ts'
import { freePort } from '../../../ports.ts'
import { certificate } from '../../http/certificate.ts'
import type { RunResult } from '../run-in-process.ts'
import { runInProcess } from '../run-in-process.ts'

const anyPort = '/ip4/127.0.0.1/tcp/0'
const quiet = {
  CLUSTER_LISTENMULTIADDRESS: anyPort,
  CLUSTER_MDNSINTERVAL: '0s',
  CLUSTER_RESTAPI_HTTPLISTENMULTIADDRESS: anyPort,
  CLUSTER_PINSVCAPI_HTTPLISTENMULTIADDRESS: anyPort,
  CLUSTER_IPFSPROXY_LISTENMULTIADDRESS: anyPort
}

let folder = ''
const service = async (args: readonly string[], env: Readonly<Record<string, string>> = {}): Promise<RunResult> =>
  await runInProcess(runService, args, { env: { IPFS_CLUSTER_PATH: folder, ...env } })
const check = async (env: Readonly<Record<string, string>> = {}, ...flags: readonly string[]): Promise<RunResult> =>
  await service(['config', 'check', ...flags], env)
const linesOf = ({ stdout }: RunResult): readonly string[] => stdout.split('\n').filter((line) => line !== '')

beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), 'pinswarm-check-'))
  expect(await service(['init', '--ipfs', 'helia'], quiet)).toMatchObject({ code: 0 })
})
afterEach(async () => {
  await rm(folder, { recursive: true, force: true })
})

async function edit (change: (section: Record<string, Record<string, unknown>>) => void): Promise<void> {
  const document = JSON.parse(await readFile(join(folder, 'service.json'), 'utf8')) as Record<
    string,
    Record<string, unknown>
  >
  change(document)
  await writeFile(join(folder, 'service.json'), JSON.stringify(document))
}

test('reports no findings for a valid configuration and does not modify it', async () => {
  const before = await readFile(join(folder, 'service.json'), 'utf8')
  expect(await check()).toEqual({ code: 0, stdout: '', stderr: `No errors in ${folder}, 0 warnings.\n` })
  expect(await readFile(join(folder, 'service.json'), 'utf8')).toBe(before)
})

test('lists errors before warnings, shows each value and its source, and reports the same errors as the daemon', async () => {
  await edit(({ cluster }) => {
    Object.assign(cluster ?? {}, {
      dial_peer_timeout: 'soon',
      secret: 'hunter2',
      leave_on_shutdown: true,
      colour: 'hunter2'
    })
  })
  const env = {
    CLUSTER_PUBSUB_DFACTOR: '0',
    CLUSTER_FOLLOWERMODE: '',
    CLUSTER_RESTAPI_BASICAUTHCREDENTIALS: 'hunter2',
    CLUSTER_CRDT_TRUSTEDPEERS: ''
  }
  const found = await check(env)
  expect(found).toMatchObject({
    code: 1,
    stderr: 'error checking the configuration: 5 errors, 3 warnings. `daemon` would not start\n'
  })
  expect(linesOf(found)).toEqual([
    'error: cluster.follower_mode: is set, but empty: set a value (true or false) or unset it [from CLUSTER_FOLLOWERMODE]',
    'error: api.restapi.basic_auth_credentials: expected key:value pairs, separated by commas [from CLUSTER_RESTAPI_BASICAUTHCREDENTIALS]',
    expect.stringMatching(
      /^error: cluster\.secret: must be exactly 64 hexadecimal characters .* \[from service\.json\]$/
    ),
    'error: cluster.pubsub.d_factor: must be greater than zero [value 0, from CLUSTER_PUBSUB_DFACTOR]',
    'error: cluster.dial_peer_timeout: "soon" is not a duration such as "1m30s" [value "soon", from service.json]',
    'warning: consensus.crdt.trusted_peers is [], not ["*"], because the variable is set, but empty: this machine trusts only itself [from CLUSTER_CRDT_TRUSTEDPEERS]',
    'warning: cluster.colour is not a known key: ignored, and kept in the file [from service.json]',
    'warning: cluster.leave_on_shutdown has no effect: it applies only to Raft [value true, from service.json]'
  ])
  expect(found.stdout).not.toContain('hunter2')
  const { code, stderr } = await service(['daemon'], env)
  expect(code).toBe(1)
  for (const part of [
    'CLUSTER_FOLLOWERMODE: ',
    'CLUSTER_RESTAPI_BASICAUTHCREDENTIALS: ',
    'cluster.secret: ',
    'CLUSTER_PUBSUB_DFACTOR: ',
    'cluster.dial_peer_timeout: '
  ]) expect(stderr).toContain(part)
})

test('reports invalid certificates, missing files and an unparsable service.json', async () => {
  const [one, other] = [certificate(), certificate()]
  await writeFile(join(folder, 'cert.pem'), one.cert)
  await writeFile(join(folder, 'key.pem'), other.key)
  const env = {
    CLUSTER_RESTAPI_SSLCERTFILE: 'cert.pem',
    CLUSTER_RESTAPI_SSLKEYFILE: 'key.pem',
    CLUSTER_PINSVCAPI_SSLCERTFILE: 'none.pem',
    CLUSTER_PINSVCAPI_SSLKEYFILE: 'key.pem'
  }
  const found = await check(env)
  expect(linesOf(found)).toEqual([
    expect.stringMatching(
      /^error: api\.restapi\.ssl_cert_file: the certificate cannot be used with the key in api\.restapi\.ssl_key_file: .* \[from CLUSTER_RESTAPI_SSLCERTFILE\]$/
    ),
    expect.stringMatching(/^error: api\.pinsvcapi\.ssl_cert_file: ENOENT.* \[from CLUSTER_PINSVCAPI_SSLCERTFILE\]$/)
  ])
  expect((await service(['daemon'], env)).stderr).toContain('api.restapi.ssl_cert_file: the certificate cannot be used')
  await rm(join(folder, 'identity.json'))
  expect(linesOf(await check())).toEqual([
    `error: open ${folder}/identity.json: no such file or directory. Restore it from a backup`
  ])
  await writeFile(join(folder, 'service.json'), '{\n  "cluster": { "secret": hunter2 }\n}')
  expect(linesOf(await check())).toEqual(['error: service.json: not valid JSON at line 2 column 26'])
  await writeFile(join(folder, 'service.json'), Buffer.from('{"cluster":{"peername":"caf\u00e9"}}', 'latin1'))
  expect(linesOf(await check())).toEqual(['error: service.json: line 1 is not valid UTF-8: save it as UTF-8'])
})

test('config export prints configuration errors and warnings to stderr, as config check does', async () => {
  await edit((document) => {
    Object.assign(document, {
      shard_size: 1,
      ipfs_connector: { ipfshttp: { node_multiaddress: '/ip4/127.0.0.1/tcp/1' } },
      consensus: { raft: { max_append_entries: 2000 } },
      datastore: undefined
    })
  })
  const { code, stdout, stderr } = await service(['config', 'export'])
  expect([code, Object.keys(JSON.parse(stdout) as object)]).toEqual([
    0,
    expect.arrayContaining(['consensus', 'shard_size'])
  ])
  expect(stderr.split('\n')).toEqual([
    'error: consensus.raft.max_append_entries: must be between 1 and 1024 [value 2000, from service.json]',
    'warning: shard_size is not a known section: ignored, and kept in the file [from service.json]',
    'A pinswarm server would not start with this configuration.',
    ''
  ])
})

test('warns if CLUSTER_SECRET differs from the secret in the file', async () => {
  const other = 'ab'.repeat(32)
  const found = await check({ CLUSTER_SECRET: other })
  expect(found).toMatchObject({ code: 0, stderr: `No errors in ${folder}, 1 warning.\n` })
  expect(linesOf(found)).toEqual([
    expect.stringMatching(
      /^warning: CLUSTER_SECRET differs from cluster\.secret .*`pinswarm join`$/
    )
  ])
  await edit(({ cluster }) => {
    Object.assign(cluster ?? {}, { secret: other.toUpperCase() })
  })
  expect(await check({ CLUSTER_SECRET: other })).toMatchObject({ code: 0, stdout: '' })
})

test('reports an error if the folder contains the datastore of a Go peer, unless --resync is given', async () => {
  await mkdir(join(folder, 'pebble'))
  await writeFile(join(folder, 'pebble/CURRENT'), '')
  const found = await check()
  expect([found.code, linesOf(found)]).toEqual([1, [expect.stringContaining('holds the state of a Go peer')]])
  expect(await check({}, '--resync')).toMatchObject({ code: 0, stdout: '' })
})

test('reports an address in use, unless a server is running in the folder', async () => {
  const taken = createServer().listen(0, '127.0.0.1')
  await once(taken, 'listening')
  onTestFinished(() => {
    taken.close()
  })
  const { port } = taken.address() as AddressInfo
  const env = {
    CLUSTER_LISTENMULTIADDRESS: `/ip4/127.0.0.1/tcp/${port}/ws`,
    CLUSTER_RESTAPI_HTTPLISTENMULTIADDRESS: `/ip4/127.0.0.1/tcp/${port}`
  }
  expect(linesOf(await check(env))).toEqual(
    ['cluster.listen_multiaddress', 'api.restapi.http_listen_multiaddress'].map((key) =>
      expect.stringMatching(
        new RegExp(`^error: ${key}: 127\\.0\\.0\\.1:${port} is already in use by another program`)
      ) as string
    )
  )
  const lock = await lockFolder(folder)
  onTestFinished(lock.release)
  expect(await check(env)).toMatchObject({
    code: 0,
    stdout: '',
    stderr: expect.stringContaining('a server is running in this folder') as string
  })
})

test('names the checks that it skips while kubo and the server are stopped', async () => {
  const kubo = `/ip4/127.0.0.1/tcp/${await freePort()}`
  await service(['init', '--force', '--ipfs', 'kubo'], { ...quiet, CLUSTER_IPFSHTTP_NODEMULTIADDRESS: kubo })
  expect((await check()).stderr).toMatch(/^Skipped .* syncs its blocks.*\nSkipped .* no other server uses this kubo/)
})

test('reports a missing LevelDB binary, and creates no database to find out', async () => {
  const before = await readdir(folder)
  expect([(await check()).code, await readdir(folder)]).toEqual([0, before])
  const binding = createRequire(import.meta.url)('classic-level/binding.js') as Record<'db_init', () => unknown>
  const init = vi.spyOn(binding, 'db_init').mockImplementation(() => {
    throw new Error('no usable binary')
  })
  onTestFinished(() => init.mockRestore())
  expect(await check()).toMatchObject({ code: 1, stdout: expect.stringContaining('no usable binary') as string })
})

test('does not take the lock of the folder, and so leaves a stale one in place', async () => {
  const stale = JSON.stringify({ pid: 2 ** 22 + 1, started: '' })
  await writeFile(join(folder, 'cluster.lock'), stale)
  expect(await check()).toMatchObject({ code: 0, stderr: expect.stringMatching(/^No errors/) as string })
  expect(await readFile(join(folder, 'cluster.lock'), 'utf8')).toBe(stale)
})

test('warns about each API that listens on a non-loopback address without credentials', async () => {
  // Lock the folder, so that `config check` does not try to bind these addresses.
  const lock = await lockFolder(folder)
  onTestFinished(lock.release)
  const warned = async (address: string, env: Readonly<Record<string, string>> = {}): Promise<readonly string[]> =>
    linesOf(
      await check({
        CLUSTER_RESTAPI_HTTPLISTENMULTIADDRESS: `${anyPort},${address}`,
        CLUSTER_PINSVCAPI_HTTPLISTENMULTIADDRESS: address,
        CLUSTER_IPFSPROXY_LISTENMULTIADDRESS: address,
        ...env
      })
    ).flatMap((line) => /^warning: (\S+) opens the API to other machines without credentials/.exec(line)?.[1] ?? [])
  const proxy = 'api.ipfsproxy.listen_multiaddress'
  const all = ['api.restapi.http_listen_multiaddress', 'api.pinsvcapi.http_listen_multiaddress', proxy]
  for (const host of ['/ip4/0.0.0.0', '/ip6/::', '/ip4/192.168.1.2', '/dns4/pins.example']) {
    expect(await warned(`${host}/tcp/1`), host).toEqual(all)
  }
  for (const address of ['/ip4/127.0.0.2/tcp/1', '/ip6/::1/tcp/1', '/dns4/localhost/tcp/1', '/unix/tmp/api.sock']) {
    expect(await warned(address), address).toEqual([])
  }
  const credentials = { CLUSTER_RESTAPI_BASICAUTHCREDENTIALS: 'a:b', CLUSTER_PINSVCAPI_BASICAUTHCREDENTIALS: 'a:b' }
  expect(await warned('/ip4/0.0.0.0/tcp/1', credentials)).toEqual([])
  expect(await warned('/ip4/0.0.0.0/tcp/1', { ...credentials, CLUSTER_OPENAPIS: 'ipfsproxy' })).toEqual([proxy])
  const { id, private_key: key } = JSON.parse(await readFile(join(folder, 'identity.json'), 'utf8')) as {
    id: string,
    private_key: string
  }
  expect(
    await warned(anyPort, {
      CLUSTER_RESTAPI_LIBP2PLISTENMULTIADDRESS: '/ip4/0.0.0.0/tcp/1',
      CLUSTER_RESTAPI_ID: id,
      CLUSTER_RESTAPI_PRIVATEKEY: key
    })
  ).toEqual(['api.restapi.libp2p_listen_multiaddress'])
})

test('warns about the terms of a payer, and about a payout address that cannot be paid', async () => {
  await service('rewards init --rate 0.08 --pool 10 --unit EUR --only-this-peer-pins'.split(' '))
  expect(linesOf(await check())).toEqual([])
  const terms = JSON.parse(await readFile(join(folder, 'rewards.json'), 'utf8')) as object
  expect(terms).toMatchObject({ slots: 96, slotSeconds: 900 })
  expect(terms).not.toHaveProperty('rules')
  await writeFile(join(folder, 'rewards.json'), JSON.stringify({ ...terms, pool: 1 }))
  const result = await check({ CLUSTER_REWARDS_PAYTO: 'ethereum:0x1' })
  expect(result.code).toBe(0)
  expect(linesOf(result)).toEqual([
    'warning: rewards.pay_to is not a valid payout address: use the scheme eth: instead of ethereum: [from CLUSTER_REWARDS_PAYTO]',
    'warning: rewards.json cannot be used, so the payer signs no new terms: pool: is not a known key'
  ])
  expect(linesOf(await check({ CLUSTER_REWARDS_PAYER: '12D3KooWD3eckifWpRn9wQpMG9R9hX3sD158z7EqHWmweQAJU5SA' })))
    .toEqual(['warning: rewards.json has no effect, because rewards.payer is not the ID of this server'])
})
