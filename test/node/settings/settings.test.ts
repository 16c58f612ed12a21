/** Tests the settings of a real peer, through its REST API and the `settings` command. */
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { chmod, lstat, mkdir, mkdtemp, readFile, rename, rm, stat, statfs, symlink, writeFile } from 'node:fs/promises'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { text } from 'node:stream/consumers'
import { expect, it, onTestFinished, vi } from 'vitest'
import { runClient } from '../../../node/commands/client.ts'
import { urlOf } from '../../../node/commands/service/urls.ts'
import { folderAt } from '../../../node/folder/folder.ts'
import { localToken } from '../../../node/folder/local-tokens.ts'
import { setUpFolder } from '../../../node/folder/setup.ts'
import { changeTokens } from '../../../node/folder/tokens.ts'
import { createNodePeer } from '../../../node/peer.ts'
import { clientOf } from '../../../src/api/client/client-of.ts'
import { JsonClient } from '../../../src/api/client/json-client.ts'
import type { ClientOptions } from '../../../src/api/client/requests/request-sender.ts'
import { historyApi } from '../../../src/api/definitions/history.ts'
import { settingsApi } from '../../../src/api/definitions/settings.ts'
import { tokensApi } from '../../../src/api/definitions/tokens.ts'
import type { ClusterPeer } from '../../../src/cluster/peer.ts'
import type { Environment } from '../../../src/config/config.ts'
import { withSection } from '../../../src/config/document.ts'
import type { JsonObject } from '../../../src/config/json.ts'
import { testCid } from '../../contract/values.ts'
import { temporaryFolder } from '../temporary-folder.ts'

const loopback = '/ip4/127.0.0.1/tcp/0'
const local = {
  CLUSTER_LISTENMULTIADDRESS: loopback,
  CLUSTER_RESTAPI_HTTPLISTENMULTIADDRESS: loopback,
  CLUSTER_IPFSPROXY_LISTENMULTIADDRESS: loopback,
  CLUSTER_PINSVCAPI_HTTPLISTENMULTIADDRESS: loopback,
  CLUSTER_MDNSINTERVAL: '0s'
}

async function started (extra: Environment = {}, blocks?: string) {
  const folder = folderAt(await temporaryFolder())
  await setUpFolder(folder, { ipfs: 'helia', environment: local })
  if (blocks !== undefined) {
    await mkdir(folder.at('helia'), { recursive: true })
    await symlink(blocks, folder.at('helia/blocks'))
  }
  const peer = await createNodePeer({ folder: folder.path, environment: { ...local, ...extra } })
  onTestFinished(async () => await peer.stop())
  await peer.start()
  await peer.ready()
  const url = urlOf(peer.restAddresses()[0] ?? '')
  const as = (credentials?: ClientOptions['credentials']) =>
    clientOf({ ...settingsApi, ...tokensApi }, new JsonClient({ url, credentials }))
  const pinswarm = async (...args: readonly string[]): Promise<string> => {
    let output = ''
    const print = (part: string): void => void (output += part)
    const write = async (bytes: Uint8Array): Promise<void> => print(Buffer.from(bytes).toString())
    const streams = { environment: {}, out: print, err: print, write, onSignal: () => () => {}, exitNow: () => {} }
    const code = await runClient(['-c', folder.path, ...args], streams)
    return `${code} ${output}`
  }
  const document = async (): Promise<JsonObject> => JSON.parse(await readFile(folder.config, 'utf8')) as JsonObject
  return { folder, peer, url, as, pinswarm, document, admin: as({ token: await localToken(folder, 'admin') }) }
}

it('mentions Go peers only if a member sends their kind of ping', async () => {
  const { peer, pinswarm } = await started()
  expect(await pinswarm('settings', 'set', 'repair=on')).toMatch(/every trusted server\.\n$/)
  const { monitor } = (peer.cluster as ClusterPeer).context
  vi.spyOn(monitor, 'latestPing').mockReturnValue({ peerName: 'go', ipfsAddresses: [] })
  expect(await pinswarm('settings', 'set', 'repair=on')).toContain('Go peers and pinswarm 0.2.0 need')
})

it('changes take effect without a restart, and the file keeps its other keys, its mode and its link', async () => {
  const { folder, peer, url, admin, pinswarm, document } = await started({ CLUSTER_REPLICATION_GRACEPERIOD: '1m' })
  await admin.settingsChange({ body: { repair: false } })
  const before = withSection({ ...await document(), note: 'mine' }, ['cluster'], { state_sync_interval: '9m' })
  await writeFile(folder.at('real.json'), JSON.stringify(before))
  await chmod(folder.at('real.json'), 0o640)
  await symlink('real.json', folder.at('link'))
  await rename(folder.at('link'), folder.config)

  const output = await pinswarm('settings', 'set', 'name=attic', 'storage-limit=5MB', '--copies=1-2', 'repair=on')
  expect(output).toMatch(/^0 name +attic\nstorage-limit +5\.0 MB.*\n +The disk.*\ncopies +1-2\nrepair +on\n/)
  expect(output).toContain('Restart pinswarm to apply: cluster.state_sync_interval\n')
  expect((await peer.cluster.id()).peerName).toBe('attic')
  expect((await peer.cluster.storage()).storageMax).toBe(5_000_000n)
  const client = new JsonClient({ url })
  const reconciler = async (): Promise<unknown> => (await client.replication())['reconciler']
  await vi.waitFor(async () => expect(await reconciler()).toMatchObject({ peername: 'attic' }), 30_000)
  expect(await peer.pin(testCid(1))).toMatchObject({ replicationFactorMin: 1, replicationFactorMax: 2 })

  expect(await document()).toMatchObject({ note: 'mine', cluster: { peername: 'attic', state_sync_interval: '9m' } })
  expect(JSON.stringify(await document())).not.toContain('"grace_period":"1m')
  expect([(await lstat(folder.config)).isSymbolicLink(), (await stat(folder.config)).mode & 0o777])
    .toEqual([true, 0o640])
  expect((await clientOf(historyApi, client).history()).map(({ text }) => text)).toContain(
    'The storage limit is now 5.0 MB'
  )
  await admin.settingsChange({ body: { repair: false } })
  await vi.waitFor(async () => expect(await reconciler()).toBeNull(), 30_000)
})

it('bandwidth limits are saved in bytes per second, need no restart, and leave the file when turned off', async () => {
  const { pinswarm, document } = await started()
  expect(await pinswarm('settings', 'set', 'upload-limit=8Mbit/s', 'download-limit=500kB'))
    .toMatch(/\nupload-limit +1 MB\/s\ndownload-limit +500 kB\/s\n$/)
  expect(await document()).toMatchObject({ cluster: { upload_limit: '1MB/s' } })
  expect(await pinswarm('settings', 'set', 'upload-limit=off')).toMatch(/\nupload-limit +off\n/)
  expect(await document()).not.toHaveProperty('cluster.upload_limit')
})

it('portable reaches the pings without a restart, and is read-only on a follower', async () => {
  const { peer, pinswarm, document } = await started()
  const traits = (): unknown => (peer.cluster as ClusterPeer).context.options.traits()
  expect(await pinswarm('settings', 'set', 'portable=on')).toMatch(/^0 .*\nportable +on\n/s)
  expect([await document(), traits()]).toMatchObject([{ cluster: { portable: true } }, ['portable']])
  expect(await pinswarm('settings', 'set', 'portable=yes')).toContain('portable must be "on" or "off"')
  await pinswarm('settings', 'set', 'portable=off')
  expect(await document()).not.toHaveProperty('cluster.portable')
  expect(traits()).toEqual([])
  const follower = await started({ CLUSTER_FOLLOWERMODE: 'true' })
  expect(await follower.pinswarm('settings', 'set', 'portable=on')).toContain('only a trusted one can be portable')
})

it('an invalid or read-only value changes nothing, and the error says why', async () => {
  const { folder, peer, admin, document } = await started({ CLUSTER_HELIA_STORAGEMAX: '1GB' })
  const [before, { name }] = [await document(), peer]
  const refused = [
    [{ storage_max: '2GB' }, 409, 'CLUSTER_HELIA_STORAGEMAX'],
    [{ replication_factor_min: 3, replication_factor_max: 2 }, 400, 'must not be greater'],
    [{ replication_factor_min: 2 }, 400, 'must be -1 if and only if'],
    [{ alert_webhook_url: 'ftp://host/secret' }, 400, /^cluster\.alert_webhook_url: must be a URL [^:]*http:/],
    [{ peername: 'a\nb' }, 400, 'control characters'],
    [{ upload_limit: '50kB/s' }, 400, 'at least 100kB/s'],
    [{ secret: '' }, 400, 'unknown setting']
  ] as const
  for (const [changes, code, reason] of refused) {
    const change = admin.settingsChange({ body: { peername: 'attic', ...changes } })
    await expect(change).rejects.toMatchObject({ code })
    await expect(change).rejects.toThrow(reason)
  }
  expect([await document(), peer.name]).toEqual([before, name])
  expect(Object.keys((await admin.settings()).read_only)).toEqual(['storage_max'])

  await writeFile(folder.config, JSON.stringify({ source: 'https://config.invalid/service.json' }))
  expect((await admin.settings()).read_only.peername).toContain('remote source')
  await expect(admin.settingsChange({ body: { peername: 'attic' } })).rejects.toMatchObject({ code: 409 })
})

it('an API without authentication needs an admin token, and only an admin sees the host of the webhook', async () => {
  const { folder, as, admin, pinswarm, url } = await started()
  const { token: reader } = await admin.tokenCreate({
    body: { owner: 'app', scopes: ['read', 'pin', 'unpin', 'invite'] }
  })
  for (const token of [undefined, 'guess', reader, await localToken(folder, 'invite')]) {
    const calls = as(token === undefined ? undefined : { token })
    const attempts = [
      calls.settingsChange({ body: {} }),
      calls.webhookTest(),
      calls.binEmpty(),
      calls.tokens(),
      calls.tokenRevoke({ id: '0' })
    ]
    const results = await Promise.allSettled([
      ...attempts,
      calls.tokenCreate({ body: { owner: 'x', scopes: ['admin'] } })
    ])
    expect(results).toMatchObject(results.map(() => ({ reason: { code: 403 } })))
  }
  expect(await pinswarm('settings', 'link')).toBe(`0 ${url}/webui/#admin=${await localToken(folder, 'admin')}\n`)

  const bodies: string[] = []
  const receiver = createServer((request, response) => {
    void text(request).then((body) => response.writeHead(bodies.push(body) === 1 ? 200 : 307, { Location: '/' }).end())
  }).listen(0, '127.0.0.1')
  onTestFinished(() => receiver.close().closeAllConnections())
  await once(receiver, 'listening')
  const origin = `http://127.0.0.1:${(receiver.address() as AddressInfo).port}`
  expect((await admin.settingsChange({ body: { alert_webhook_url: `${origin}/secret` } })).values.alert_webhook_url)
    .toBe(`${origin}/…`)
  expect(await as().settings()).toMatchObject({ is_admin: false, values: { alert_webhook_url: '…' } })
  expect(await pinswarm('settings', 'test-webhook')).toMatch(/^0 /)
  expect(await pinswarm('settings', 'test-webhook')).toMatch(/^2 [^]*HTTP status 307/)
  expect(await pinswarm('settings', 'show')).toMatch(/The last test failed, because[^]*307/)
  expect(bodies.map((body) => JSON.parse(body) as unknown)).toMatchObject([{ events: [{ status: 'test' }] }, {}])
})

it('sends plain text to ntfy, and shows the reason of a refusal without the topic', async () => {
  const { pinswarm } = await started()
  const received: unknown[] = []
  const receiver = createServer((request, response) => {
    void text(request).then((body) => {
      received.push(request.url, body)
      response.writeHead(403).end(JSON.stringify({ error: `no access to ${request.url}` }))
    })
  }).listen(0, '127.0.0.1')
  onTestFinished(() => receiver.close().closeAllConnections())
  await once(receiver, 'listening')
  await pinswarm('settings', 'set', `webhook=http://127.0.0.1:${(receiver.address() as AddressInfo).port}/secret#ntfy`)
  expect(await pinswarm('settings', 'test-webhook')).toContain('HTTP status 403 (no access to /…)')
  expect(received).toEqual(['/secret', expect.stringMatching(/^TEST: /)])
})

it('passwords and unlimited admin tokens count as admin, but a password does not from another origin', async () => {
  const { folder, url, as } = await started({
    CLUSTER_RESTAPI_BASICAUTHCREDENTIALS: 'ana:password',
    CLUSTER_RESTAPI_CORSALLOWEDMETHODS: 'GET,POST'
  })
  const ana = as({ user: 'ana', password: 'password' })
  const { token, id, expiresAt: expiry } = await ana.tokenCreate({
    body: { owner: 'ops', scopes: ['admin'], expires: '1h' }
  })
  expect((await as({ token }).tokenCreate({ body: { owner: 'next', scopes: ['read'] } })).expiresAt).toBe(expiry)

  const fromOtherOrigin = async (authorization: string): Promise<number> => {
    const headers = { authorization, origin: 'https://pages.invalid' }
    return (await fetch(`${url}/settings`, { method: 'POST', headers, body: '{}' })).status
  }
  expect(await fromOtherOrigin(`Basic ${btoa('ana:password')}`)).toBe(403)
  expect(await fromOtherOrigin(`Bearer ${token}`)).toBe(200)

  await changeTokens(folder, (tokens) => tokens.map((each) => ({ ...each, namePrefix: 'ops/' })))
  await expect(as({ token }).settingsChange({ body: {} })).rejects.toMatchObject({ code: 403 })
  await ana.tokenRevoke({ id })
  await expect(as({ token }).settings()).rejects.toMatchObject({ code: 401 })
  expect((await ana.tokens()).map(({ owner }) => owner)).toEqual(['next'])
})

it('the storage reports an error while its block folder is missing, and the settings stay readable', async () => {
  const { folder, peer, admin } = await started()
  await rename(folder.at('helia/blocks'), folder.at('unmounted'))
  await expect(peer.cluster.storage()).rejects.toThrow(/blocks(.packs)? has no store ID/)
  expect(await admin.settings()).not.toHaveProperty('storage_used')
  await rename(folder.at('unmounted'), folder.at('helia/blocks'))
  await expect.poll(async () => await admin.settings(), { timeout: 20_000 }).toHaveProperty('storage_used')
})

it.runIf(process.platform === 'linux')('reports the disk that a linked block folder is on', async () => {
  const blocks = await mkdtemp('/dev/shm/pinswarm-')
  onTestFinished(async () => await rm(blocks, { recursive: true }))
  const { admin, pinswarm } = await started({ CLUSTER_HELIA_STORAGEMAX: '900TB' }, blocks)
  const stats = await statfs(blocks)
  expect((await admin.settings()).disk?.size).toBe(stats.blocks * stats.frsize)
  expect(await pinswarm('settings', 'show')).toContain('900 TB, but the disk allows only')
})

it('shows the bin, empties it, and reports a failure to do so', async () => {
  const { folder, admin, pinswarm } = await started({ CLUSTER_HELIA_STORAGEMAX: '9MB' })
  await writeFile(folder.at('file'), randomBytes(2e6))
  const [, cid = ''] = (await pinswarm('add', '-Q', '--wait', folder.at('file'))).split(/\s/)
  const shows = async (text: string): Promise<void> =>
    await vi.waitFor(async () => expect(await pinswarm('settings', 'show')).toContain(text), 30_000)
  await shows('9.0 MB, of which 2.0 MB used, 0 B in the bin, 7.0 MB free\n')
  await pinswarm('pin', 'rm', cid)
  await shows('0 B used, 2.0 MB in the bin, 7.0 MB free')
  expect(await admin.binEmpty()).toEqual({ error: null })
  await shows('0 B used, 0 B in the bin, 9.0 MB free')
  await rename(folder.at('helia/blocks'), folder.at('unmounted'))
  await vi.waitFor(async () => expect((await admin.binEmpty()).error).toContain('blocks'), 30_000)
})
