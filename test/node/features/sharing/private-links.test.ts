/** Tests private links, `unshare`, and the gateway's cache and live setting with real peers. */
import { generateKeyPair } from '@libp2p/crypto/keys'
import { multiaddr } from '@multiformats/multiaddr'
import { CID } from 'multiformats/cid'
import { randomBytes } from 'node:crypto'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { brotliDecompressSync, gunzipSync } from 'node:zlib'
import { request } from 'undici'
import { expect, it, onTestFinished, vi } from 'vitest'
import { runClient } from '../../../../node/commands/client.ts'
import { folderAt } from '../../../../node/folder/folder.ts'
import { changeTokens } from '../../../../node/folder/tokens.ts'
import { redactUrl } from '../../../../node/http/access-log.ts'
import { KeyRing } from '../../../../node/ipfs/ipns/key-ring.ts'
import { addressOfKey } from '../../../../node/ipfs/ipns/private-key.ts'
import type { NodePeer } from '../../../../node/node-peer.ts'
import { createNodePeer } from '../../../../node/peer.ts'
import { type Grant, newToken } from '../../../../src/api/auth/tokens.ts'
import { ClusterClient } from '../../../../src/api/client.ts'
import { clientOf } from '../../../../src/api/client/client-of.ts'
import { JsonClient } from '../../../../src/api/client/json-client.ts'
import { nameCalls } from '../../../../src/api/client/names.ts'
import { linksApi } from '../../../../src/api/definitions/links.ts'
import { type ComponentLogger, silentLogger } from '../../../../src/base/component.ts'
import type { Config } from '../../../../src/config/config.ts'
import { readConfig } from '../../../../src/config/decode.ts'
import { encodeConfig } from '../../../../src/config/encode.ts'
import type { JsonObject } from '../../../../src/config/json.ts'
import { defaultsOf } from '../../../../src/config/schema/schema.ts'
import { raftSchema } from '../../../../src/config/sections/raft.ts'
import { ageHeader, hashRecipients } from '../../../../src/content/encryption/cipher.ts'
import { shareKey } from '../../../../src/model/pin/sharing.ts'
import { collect } from '../../../contract/values.ts'
import { file } from '../../../src/content/adder/fake-cluster.ts'
import { runCtlAt } from '../../commands/ctl/peer.ts'
import { failure } from '../../commands/ctl/publish/publisher.ts'
import { runInProcess } from '../../commands/run-in-process.ts'
import { onTerminal } from '../../commands/terminal.ts'
import { temporaryFolder } from '../../temporary-folder.ts'

const anyPort = '/ip4/127.0.0.1/tcp/0'
const withGateway = { CLUSTER_GATEWAY_LISTENMULTIADDRESS: anyPort }

async function start (
  more: Record<string, string>,
  through?: NodePeer,
  consensus: 'crdt' | 'raft' = 'crdt',
  existing?: string,
  logger?: ComponentLogger
): Promise<NodePeer & { readonly folder: string }> {
  const environment = {
    CLUSTER_SECRET: 'ab'.repeat(32),
    CLUSTER_MDNSINTERVAL: '0s',
    CLUSTER_LISTENMULTIADDRESS: anyPort,
    CLUSTER_RESTAPI_HTTPLISTENMULTIADDRESS: anyPort,
    CLUSTER_PINSVCAPI_HTTPLISTENMULTIADDRESS: anyPort,
    CLUSTER_IPFSPROXY_LISTENMULTIADDRESS: anyPort,
    ...more
  }
  const folder = existing ?? join(await temporaryFolder(), 'peer')
  const configure = (config: Config): Config =>
    consensus === 'raft' ? { ...config, consensus: { ...config.consensus, raft: defaultsOf(raftSchema) } } : config
  const peer = await createNodePeer({ folder, environment, configure, logger, bootstrap: through?.addresses() })
  onTestFinished(async () => await peer.stop())
  await peer.start()
  await peer.ready()
  const peers = through === undefined ? [peer] : [peer, through]
  for (const each of peers) {
    const client = new ClusterClient({ url: apiOf(each), credentials: { user: 'user', password: 'password' } })
    for (const name of ['ping', 'freespace']) {
      await vi.waitFor(async () => expect(await client.metrics(name)).toHaveLength(peers.length), 30_000)
    }
  }
  return Object.assign(peer, { folder })
}

const ctl = async (peer: NodePeer, ...args: string[]) => await runCtlAt(peer.restAddresses()[0] ?? '', args)
const apiOf = (peer: NodePeer): string =>
  `http://127.0.0.1:${multiaddr(peer.restAddresses()[0]).getComponents()[1]?.value}`
const statusOf = async (url: string): Promise<number> => (await fetch(url, { method: 'HEAD' })).status
const textOf = async (url: string): Promise<string> => await (await fetch(url)).text()
const gatewayOf = async (peer: NodePeer): Promise<string> =>
  (JSON.parse(await textOf(`${apiOf(peer)}/sharing`)) as { url: string }).url

async function share (peer: NodePeer, ...args: string[]): Promise<string> {
  const { code, out, error } = await ctl(peer, 'share', ...args)
  expect(code, error + out).toBe(0)
  return out.trim()
}

/** Adds a folder that only this peer holds. Returns its CID, and that of its subfolder. */
async function addPhotos (peer: NodePeer): Promise<readonly [root: string, trip: string]> {
  const folders = ['photos', 'photos/trip'].map((path) => ({ kind: 'directory', path }) as const)
  const pin = { name: 'photos', replicationFactorMin: 1, replicationFactorMax: 1 }
  const added = await collect(
    peer.add([...folders, file('photos/trip/a.txt', 'beach'), file('photos/z.txt', 'secret')], { pin })
  )
  return [String(added.at(-1)?.cid), String(added.find(({ name }) => name === 'photos/trip')?.cid)]
}

const pinswarm = async (peer: NodePeer, ...args: string[]) =>
  await runInProcess(runClient, ['--host', peer.restAddresses()[0] ?? '', ...args])

/** Publishes files that contain their own names, and returns `NAME@VERSION`. */
async function publish (peer: NodePeer, name: string, paths: readonly string[], isShared = false): Promise<string> {
  const client = new JsonClient({ url: apiOf(peer), credentials: { user: 'user', password: 'password' } })
  const entries = paths.map((path) => ({ kind: 'file', path, content: new TextEncoder().encode(path) }) as const)
  const { version } = await nameCalls(client).publish(name, { kind: 'folder', entries }, { share: isShared })
  return `${name}@${version.cid.slice(-6)}`
}

it.for(['crdt', 'raft'] as const)(
  'serves only the linked path on every gateway, until it is revoked (%s)',
  async (consensus) => {
    const stopped = await start(withGateway, undefined, consensus)
    const [root, trip] = await addPhotos(stopped)
    const { pathname: first } = new URL(await share(stopped, '--label', 'Ana', `${root}/trip`))
    await stopped.stop()
    const holder = await start(withGateway, undefined, consensus, stopped.folder)
    const other = await start(withGateway, holder, consensus)
    const { pathname: second } = new URL(await share(holder, '--expire-in', '1d', `${root}/trip/a.txt`))
    const gateways = [await gatewayOf(holder), await gatewayOf(other)]
    for (const gateway of gateways) {
      const response = await fetch(`${gateway}${first}/a.txt`)
      expect([await response.text(), await textOf(gateway + second)]).toEqual(['beach', 'beach'])
      expect(
        ['cache-control', 'referrer-policy', 'x-robots-tag', 'x-ipfs-roots'].map((name) => response.headers.get(name))
      )
        .toEqual(['private, no-store', 'no-referrer', 'noindex, nofollow', null])
      expect(await textOf(`${gateway}${first}?format=car`)).not.toContain('z.txt')
      for (const path of [`/ipfs/${root}`, `/ipfs/${trip}`, `${first}/..%2Fz.txt`, `${first}x`]) {
        expect(await statusOf(gateway + path), path).toBe(404)
      }
    }
    expect(redactUrl(`${first}/a.txt`)).toBe('/s/pwl_hidden/a.txt')
    expect(await share(other, '--links')).toMatch(
      /\nphotos\/trip +\w{12} +never +Ana +\S+\nphotos\/trip\/a.txt +\w{12} +20/
    )

    expect(await ctl(other, 'unshare', `http://any.example${first}`)).toMatchObject({ code: 0 })
    for (const gateway of gateways) {
      expect([await statusOf(gateway + first), await statusOf(gateway + second)]).toEqual([404, 200])
    }
    expect((await ctl(holder, 'pin', 'rm', '--no-status', root)).code).toBe(0)
    expect((await ctl(holder, 'pin', 'restore', root)).code).toBe(0)
    for (const gateway of gateways) {
      await vi.waitFor(async () => expect(await statusOf(gateway + second)).toBe(404), 30_000)
    }
  }
)

it('names the shared parent that keeps a folder public, also on a peer that does not hold it', async () => {
  const holder = await start(withGateway)
  const [root, trip] = await addPhotos(holder)
  await ctl(holder, 'pin', 'add', '--no-status', '--name', 'trip', trip)
  await share(holder, root, trip)
  const other = await start({ CLUSTER_GATEWAY_URL: await gatewayOf(holder) }, holder)
  await vi.waitFor(async () => expect((await share(other)).split('\n')).toHaveLength(2), 30_000)
  const stillPublic = { code: 1, out: '', error: expect.stringContaining('still public, because it is part of photos') }
  expect(await ctl(other, 'unshare', trip)).toMatchObject(stillPublic)
  expect(await ctl(holder, 'unshare', trip)).toMatchObject(stillPublic)
  expect(await ctl(other, 'unshare', `${root}/z.txt`)).toMatchObject(stillPublic)
  expect(await ctl(other, 'share', '--private', trip)).toMatchObject({
    code: 1,
    error: expect.stringContaining('through photos')
  })
  expect(await ctl(other, 'unshare', trip, root)).toMatchObject({ code: 0 })

  const link = await share(other, '--private', root)
  expect(await ctl(other, 'unshare', `${root}/trip`)).toMatchObject({
    code: 1,
    error: expect.stringContaining('--link')
  })
  expect(await ctl(other, 'unshare', root)).toMatchObject({ code: 0 })
  expect(await statusOf(link)).toBe(404)
})

it('changes links only for a token with the scope `share` and a matching prefix', async () => {
  const peer = await start({ CLUSTER_RESTAPI_BASICAUTHCREDENTIALS: 'user:password' })
  const body = { cid: (await addPhotos(peer))[0] }
  const callsWith = async (grant: Omit<Grant, 'owner'>) => {
    const { token, record } = await newToken({ owner: 'ana', ...grant }, Date.now())
    await changeTokens(folderAt(peer.folder), (tokens) => [...tokens, record])
    return clientOf(linksApi, new JsonClient({ url: apiOf(peer), credentials: { token } }))
  }
  const { id } = await (await callsWith({ scopes: ['read', 'share'], namePrefix: 'pho' })).linkCreate({ body })
  const creator = { id: peer.peerId.toString(), name: peer.name, token: 'ana' }
  expect(await collect((await callsWith({ scopes: ['read'] })).links())).toMatchObject([{ id, creator }])
  for (const grant of [{ scopes: ['read', 'pin', 'unpin'] }, { scopes: ['read', 'share'], namePrefix: 'x' }] as const) {
    const calls = await callsWith(grant)
    await expect(calls.linkCreate({ body })).rejects.toMatchObject({ code: 403 })
    await expect(calls.linkRevoke({ id })).rejects.toMatchObject({ code: 403 })
  }
})

it('refuses a link if any server serves all pins', async () => {
  const holder = await start(withGateway)
  const [root] = await addPhotos(holder)
  await start({ ...withGateway, CLUSTER_GATEWAY_SERVE: 'all', CLUSTER_PEERNAME: 'mirror' }, holder)
  expect(await ctl(holder, 'share', '--private', root)).toMatchObject({
    code: 1,
    error: expect.stringContaining('mirror serves every')
  })
  expect(await share(holder, '--links')).toBe('')
})

it('shares the content of a name, and never its record', async () => {
  const peer = await start(withGateway)
  const entries = [{ kind: 'file', path: 'a.txt', content: new TextEncoder().encode('one') }] as const
  const { version: { cid } } = await nameCalls(new JsonClient({ url: apiOf(peer) })).publish('notes', {
    kind: 'folder',
    entries
  })
  const whole = await share(peer, '--private', cid)
  const links = [`${whole}/a.txt`, await share(peer, `${cid}/content/a.txt`)]
  expect(await statusOf(`${whole}/record.json`)).toBe(404)
  for (const path of ['record.json', 'content/../record.json']) {
    const body = JSON.stringify({ cid, path })
    expect((await fetch(`${apiOf(peer)}/sharing/links`, { method: 'POST', body })).status).toBe(400)
  }
  links.push(`${await share(peer, cid)}/a.txt`)
  expect(await share(peer)).toBe(`${await gatewayOf(peer)}/name/notes | notes`)
  expect(await Promise.all(links.map(textOf))).toEqual(['one', 'one', 'one'])
  expect(await ctl(peer, 'unshare', cid)).toMatchObject({ code: 0 })
  expect(await Promise.all(links.map(statusOf))).toEqual([404, 404, 404])
})

it('creates no link to an encrypted version', async () => {
  const peer = await start(withGateway)
  const client = new JsonClient({ url: apiOf(peer) })
  const entries = [{ kind: 'file', path: 'a', content: new TextEncoder().encode(`${ageHeader}-> a`) }] as const
  const { version: { cid } } = await nameCalls(client)
    .publish('taxes', { kind: 'folder', entries }, { recipientsHash: hashRecipients(['age1a']) })
  for (const args of [['--private', cid], [`${cid}/content/a`], [cid]]) {
    const { code, error } = await ctl(peer, 'share', ...args)
    expect([code === 0, error]).toEqual([false, expect.stringContaining('cannot be both encrypted and shared')])
  }
  expect(await textOf(`${apiOf(peer)}/sharing/links`)).not.toContain(cid)
})

it('refuses a link that would open dotfiles, unless they are allowed', async () => {
  const peer = await start(withGateway)
  const harmless = ['public/index.html', 'public/.well-known/a', 'public/.DS_Store', 'public/._index.html']
  await publish(peer, 'app', ['.env', 'src/.git/.keep', 'src/main.js', ...harmless])
  const refusal = failure('secrets: .env, src/.git. Share a part of it, or add --allow-hidden')
  expect(await pinswarm(peer, 'share', '--private', 'app')).toMatchObject(refusal)
  expect(await textOf(`${apiOf(peer)}/sharing/links`)).toBe('')
  const { stdout } = await pinswarm(peer, 'share', '--private', '--allow-hidden', 'app')
  expect(await textOf(`${stdout.trim()}/.env`)).toBe('.env')
  expect(await pinswarm(peer, 'share', 'app/public')).toMatchObject({ code: 0 })
  await publish(peer, 'blog', ['a/.htaccess'])
  expect(await pinswarm(peer, 'share', 'blog')).toMatchObject(failure('a/.htaccess'))
  expect(await pinswarm(peer, 'share', '--allow-hidden', 'blog')).toMatchObject({ code: 0 })
  expect(await statusOf(`${await gatewayOf(peer)}/name/blog/a/.htaccess`)).toBe(200)

  const entries = [{ kind: 'directory', path: 'fixed' } as const, file('fixed/.env', 'secret')]
  const cid = String((await collect(peer.add(entries, { pin: { name: 'fixed' } }))).at(-1)?.cid)
  expect(await pinswarm(peer, 'share', 'fixed')).toMatchObject(failure('secrets: .env. Share a part'))
  expect(await statusOf(`${await gatewayOf(peer)}/ipfs/${cid}/.env`)).toBe(404)
  expect(await textOf(`${await share(peer, '--allow-hidden', cid)}/.env`)).toBe('secret')
  expect(await pinswarm(peer, 'share', 'fixed')).toMatchObject({ code: 0 })
})

it('lists the links that still open a removed path, and offers to revoke them', async () => {
  const peer = await start(withGateway)
  await publish(peer, 'trip', ['a', 'b', 'c', 'd', 'e', 'f'])
  const links: string[] = []
  for (const path of ['/a', '/b', '/c', '']) {
    links.push((await pinswarm(peer, 'share', '--private', `trip${path}`)).stdout.trim())
  }
  const { code, stderr } = await pinswarm(peer, 'name', 'rm', 'trip', '--path', 'a')
  expect([code, stderr]).toEqual([0, expect.stringMatching(/2 private links may.*\n.* trip\/a in .*\n.* trip in /)])
  expect(stderr).toMatch(/To revoke them, run: pinswarm unshare --link \w+ --link \w+\n/)
  onTerminal('y')
  expect(await pinswarm(peer, 'name', 'rm', 'trip', '--path', 'b')).toMatchObject({ code: 0 })
  expect(await Promise.all(links.map(statusOf))).toEqual([200, 404, 200, 404])
})

it('asks on a terminal before garbage collection deletes removed files', async () => {
  const peer = await start({})
  const [cid] = await addPhotos(peer)
  await pinswarm(peer, 'pin', 'rm', '--no-status', 'photos')
  onTerminal('n', 'y')
  const declined = await pinswarm(peer, 'ipfs', 'gc')
  expect(declined).toMatchObject({
    ...failure('1 removed item, which can then no longer be restored: photos'),
    stdout: ''
  })
  expect(await textOf(`${apiOf(peer)}/ipfs/${cid}/z.txt`)).toBe('secret')
  expect(await pinswarm(peer, 'ipfs', 'gc')).toMatchObject({ code: 0 })
})

it('starts and stops the gateway while it runs, and closes the API to its pages for good', async () => {
  const peer = await start({})
  const configure = (gateway: JsonObject) =>
    peer.reconfigure(readConfig({ ...encodeConfig(peer.config), gateway }, {}, { peername: 'a' }).config)
  const allowedOrigin = async (): Promise<string | null> =>
    (await fetch(`${apiOf(peer)}/health`, { headers: { origin: 'http://localhost' } })).headers.get(
      'access-control-allow-origin'
    )
  expect((await fetch(`${apiOf(peer)}/sharing/gateway`, { method: 'DELETE' })).status).toBe(403)
  expect(configure({ listen_multiaddress: anyPort, serve: 'all' }).waiting).toEqual(['gateway'])
  expect(await allowedOrigin()).toBe('http://localhost')

  configure({ listen_multiaddress: anyPort })
  expect(await allowedOrigin()).toBeNull()
  await vi.waitFor(async () => expect(await gatewayOf(peer)).not.toBe(''), 30_000)
  const link = await share(peer, (await addPhotos(peer))[0])
  expect(await textOf(`${link}/z.txt`)).toBe('secret')

  configure({})
  await vi.waitFor(async () => await expect(statusOf(link)).rejects.toThrow('fetch failed'), 30_000)
  expect(await allowedOrigin()).toBeNull()
  expect((await ctl(peer, 'share', '--private', (await addPhotos(peer))[0])).error).toMatch(
    /become public:\n {2}photos\n.*--gateway on/
  )
})

it('ends all links to a name, however it is given, also those to a file that it no longer has', async () => {
  const peer = await start(withGateway)
  const linkTo = async (...args: string[]): Promise<string> => (await pinswarm(peer, 'share', ...args)).stdout.trim()
  await publish(peer, 'trip', ['cat.txt', 'dog.txt'])
  for (const args of [['name', 'unshare', 'trip'], ['unshare', `${await gatewayOf(peer)}/name/trip/`]]) {
    const links = [await linkTo('--private', 'trip'), await linkTo('trip')]
    expect(await pinswarm(peer, ...args)).toMatchObject({
      code: 0,
      stdout: expect.stringContaining('\ntrip is no longer')
    })
    expect(await Promise.all(links.map(statusOf))).toEqual([404, 404])
  }
  const link = await linkTo('trip/cat.txt')
  await publish(peer, 'trip', ['dog.txt'])
  expect([await statusOf(link), (await pinswarm(peer, 'unshare', 'trip/cat.txt')).code, await statusOf(link)]).toEqual([
    200,
    0,
    404
  ])
  for (const command of ['share', 'unshare']) {
    expect(await pinswarm(peer, command, 'trip/cat.txt')).toMatchObject(failure('trip has no file cat.txt\n'))
  }

  const version = await publish(peer, 'trip', ['bird.txt'])
  expect((await pinswarm(peer, 'share', '--private', 'trip')).stderr)
    .toContain(`It opens version ${version.slice(-6)}, and does not show later changes`)
  expect((await pinswarm(peer, 'share', 'trip@0s/bird.txt')).stderr)
    .toMatch(new RegExp(`is ${version} from .*It opens version ${version.slice(-6)}`, 's'))

  await publish(peer, 'site:a.example', ['.well-known/.env', '.well-known/.git/config'])
  const refused = await pinswarm(peer, 'share', 'site:a.example')
  expect(refused).toMatchObject(failure('hidden files: ".well-known/.env", ".well-known/.git".'))
  expect(await pinswarm(peer, .../with: pinswarm (.*)/.exec(refused.stderr)?.[1]?.split(' ') ?? []))
    .toMatchObject({ code: 0 })
  expect(await linkTo('site:a.example')).toBe('https://a.example/')
  expect((await pinswarm(peer, 'unshare', 'https://a.example/')).stdout).toBe('site:a.example is no longer shared\n')
})

it('revokes the links to a moved folder, and names the other links that open its content', async () => {
  const peer = await start(withGateway)
  const run = async (line: string) => await pinswarm(peer, ...line.split(' '))
  const linkTo = async (target: string): Promise<string> => (await run(`share --private ${target}`)).stdout.trim()
  const taxes = ['old/taxes/a', 'old/taxes/b']
  const first = (await publish(peer, 'docs', [...taxes, 'old/letter', 'other'])).replace('docs@', '')
  const own = [await linkTo('docs/old/taxes'), await linkTo('docs/old/taxes/a')]
  const [parent, unrelated] = [await linkTo('docs/old'), await linkTo('docs/other')]
  await publish(peer, 'copy', taxes)
  const [copy, part] = [await linkTo('copy'), await linkTo('copy/old/taxes/b')]
  expect(await run('name mv docs old/taxes archive')).toMatchObject({ code: 0 })

  const { code, stdout, stderr } = await run('unshare docs/archive')
  expect([code, stdout]).toEqual([1, expect.stringMatching(/^(?:Revoked the private link \w+\n){2}$/)])
  expect(await Promise.all([...own, parent, unrelated, copy, part].map(statusOf))).toEqual([
    404,
    404,
    200,
    200,
    200,
    200
  ])
  expect(stderr.match(/^.*shared by a private link to \S+/gm)?.sort()).toEqual([
    'docs/archive is still shared by a private link to copy',
    'docs/archive is still shared by a private link to docs/old',
    'warning: docs/archive is still partly shared by a private link to copy/old/taxes/b'
  ])
  expect(stderr).toContain(`docs/old in version ${first}. To end`)
  for (const [, line = ''] of stderr.matchAll(/^docs.* run: pinswarm (.*)/gm)) expect((await run(line)).code).toBe(0)
  expect(await run('unshare docs/archive')).toMatchObject(failure('still partly shared', 0))

  // The folder is changed after its link was made, and moved again, so that neither its path nor its CID matches.
  const stale = await linkTo('docs/archive')
  for (const line of ['name mv docs other archive/', 'name mv docs archive 2024']) {
    expect((await run(line)).code).toBe(0)
  }
  expect(await run('unshare docs/2024')).toMatchObject(failure('partly shared by a private link to docs/archive in'))
  expect(await Promise.all([stale, unrelated].map(statusOf))).toEqual([200, 404])

  // A path that no longer exists stands for the content of its links.
  const moved = await linkTo('docs/2024/a')
  expect(await run('unshare docs/archive')).toMatchObject({ code: 0 })
  expect(await Promise.all([stale, moved].map(statusOf))).toEqual([404, 404])
})

it('follows a path that was moved and then edited, and lists the links that it cannot relate', async () => {
  const peer = await start(withGateway)
  const run = async (line: string) => await pinswarm(peer, ...line.split(' '))
  const linkTo = async (target: string): Promise<string> => (await run(`share --private ${target}`)).stdout.trim()
  const edited = join(await temporaryFolder(), 'edited')
  await writeFile(edited, 'edited')
  await publish(peer, 'e', ['s', 'u', 'other'])
  const links = [await linkTo('e/s'), await linkTo('e/u'), await linkTo('e/other')]
  // The link to `u` predates an edit, so its content has never been at `v`.
  for (const line of ['mv e s t', `put e ${edited} t`, `put e ${edited} u`, 'mv e u v']) {
    expect(await run(`name ${line}`)).toMatchObject({ code: 0 })
  }
  const listed = (stderr: string) => stderr.match(/(?<=^ +)\S+(?= in version)/gm)

  const first = await run('unshare e/t')
  expect([first.code, first.stdout, listed(first.stderr)]).toEqual([0, expect.stringContaining('no longer'), ['e/u']])
  expect(await Promise.all(links.map(statusOf))).toEqual([404, 200, 200])

  const second = await run('unshare e/v')
  expect([second.stdout, listed(second.stderr)]).toEqual(['e/v was not shared\n', ['e/u', 'e/other']])
  expect(await run(/run: pinswarm (.*)/.exec(second.stderr)?.[1] ?? '')).toMatchObject({ code: 0 })
  expect(await Promise.all(links.map(statusOf))).toEqual([404, 404, 200])
})

it('unshares a name with a scoped token, and says what it cannot check without `read`', async () => {
  const peer = await start({ ...withGateway, CLUSTER_RESTAPI_BASICAUTHCREDENTIALS: 'user:password' })
  const client = new JsonClient({ url: apiOf(peer), credentials: { user: 'user', password: 'password' } })
  const current = async () => (await nameCalls(client).get('trip'))?.current
  await publish(peer, 'trip', ['a'])
  await clientOf(linksApi, client).linkCreate({ body: { cid: (await current())?.cid ?? '' } })
  for (const [scopes, text] of [[['pin'], 'were not checked'], [['read', 'pin', 'share'], 'Revoked']] as const) {
    await publish(peer, 'trip', ['a'], true)
    const { token, record } = await newToken({ owner: 'ana', scopes, namePrefix: 'trip' }, Date.now())
    await changeTokens(folderAt(peer.folder), (tokens) => [...tokens, record])
    const { code, out, error } = await ctl(peer, '--force-http', '--basic-auth', token, 'name', 'unshare', 'trip')
    expect([code, out + error, (await current())?.shared]).toEqual([0, expect.stringContaining(text), false])
  }
})

it('fails a revocation if the content stays public, or if a server has not confirmed it', async () => {
  const peer = await start(withGateway)
  const [root] = await addPhotos(peer)
  const other = await start({ ...withGateway, CLUSTER_PEERNAME: 'attic' }, peer)
  const [first, second] = [await share(peer, `${root}/z.txt`), await share(peer, `${root}/trip`)]
  await other.stop()
  expect(await pinswarm(peer, 'unshare', first)).toMatchObject(failure('has not reached attic'))
  expect(await statusOf(first)).toBe(404)
  await share(peer, root)
  const { stderr } = await pinswarm(peer, 'unshare', second)
  expect(stderr).toMatch(/photos\/trip is still public, because it is part of photos[^]*another link still opens/)
})

it('names the IPNS address whose key is only on a machine that leaves, and keeps warning about it', async () => {
  const peer = await start(withGateway)
  const folder = await temporaryFolder()
  const [key, ring] = [await generateKeyPair('Ed25519'), await KeyRing.open(join(folder, 'ipns'))]
  const address = addressOfKey(key)
  await ring.saveKey(key)
  await ring.update(address, () => ({ name: 'site', lineage: {}, attached: true }))
  const signer = await start({ CLUSTER_PEERNAME: 'attic' }, peer, 'crdt', folder)
  await vi.waitFor(async () => expect(await share(peer, '--status')).toContain('signed by attic'))
  const warning = `only attic has the key of this IPNS address:\n  /ipns/${address} (site)\n`
  for (const each of [peer, signer]) {
    const { stderr } = await pinswarm(each, 'peers', 'drain', '--status', 'attic')
    for (const text of [warning, `ipns/${address}.key`, `share site --ipns-key ${address}.key\n`]) {
      expect(stderr).toContain(text)
    }
  }
  expect((await pinswarm(peer, 'peers', 'drain', '--status', peer.peerId.toString())).stderr).not.toContain('IPNS')

  await signer.stop()
  await vi.waitFor(async () => expect(await share(peer, '--status')).toContain('attic is offline'))
  const terminals = [process.stdin, process.stdout, process.stderr].map((stream) => [stream, stream.isTTY] as const)
  for (const [stream] of terminals) stream.isTTY = true
  process.stdin.push('n\n')
  const refused = await pinswarm(peer, 'peers', 'rm', 'attic').finally(() => {
    for (const [stream, isTTY] of terminals) stream.isTTY = isTTY
  })
  expect(refused).toMatchObject(failure('Remove it anyway? [y/N]'))
  expect(await pinswarm(peer, 'peers', 'rm', 'attic')).toMatchObject(failure(warning, 0))

  const [page, env] = [join(await temporaryFolder(), 'index.html'), { XDG_CACHE_HOME: await temporaryFolder() }]
  const local = async (...args: string[]) => await runInProcess(runClient, ['-c', peer.folder, ...args], { env })
  await writeFile(page, 'text')
  const publishPage = async () => await local('publish', '--share', '--name', 'site', page)
  expect(await publishPage()).toMatchObject(failure('attic, which has its key, has left the cluster', 0))
  expect(await local('unshare', '--ipns', address)).toMatchObject({ code: 0 })
  expect((await publishPage()).stderr).not.toContain(address)
})

it('shows browsers the name of a linked folder, and one page for all invalid links', async () => {
  const peer = await start(withGateway)
  const link = await share(peer, `${(await addPhotos(peer))[0]}/trip`)
  const visit = async (url: string) => {
    const response = await fetch(url, { headers: { accept: 'text/html' } })
    return { status: response.status, html: await response.text() }
  }
  const { html } = await visit(link)
  expect(html).toContain('<title>trip</title>')
  expect(html.replaceAll(/href=".*?"/g, '')).not.toMatch(/pwl_|photos/)
  await ctl(peer, 'unshare', link)
  expect(await visit(link)).toEqual({ status: 404, html: expect.stringContaining('for a new link') })
  expect(await visit(`${link}x`)).toEqual(await visit(link))
})

it('an erasure empties the cache of the gateway', async () => {
  const peer = await start(withGateway)
  const [root] = await addPhotos(peer)
  const url = `${await share(peer, root)}/z.txt`
  expect(await textOf(url)).toBe('secret')
  for (const command of ['rm', 'erase']) expect((await ctl(peer, 'pin', command, root)).code).toBe(0)
  // Permit the request again. Only the cache could still have the content.
  await peer.pin(CID.parse(root), { metadata: { [shareKey]: root } })
  expect(await statusOf(url)).toBe(502)
})

it('serves a small file of a site with Brotli or gzip, and a larger one with gzip', async () => {
  const peer = await start({ ...withGateway, CLUSTER_GATEWAY_SITEHOSTS: 'example.com' })
  const texts = { 'small.css': 'a{}'.repeat(30_000), 'large.css': 'a{}'.repeat(100_000) }
  const entries = Object.entries(texts).map(([path, text]) =>
    ({ kind: 'file', path, content: Buffer.from(text) }) as const
  )
  const names = nameCalls(new JsonClient({ url: apiOf(peer) }))
  await names.publish('site:example.com', { kind: 'folder', entries }, { share: true })
  const encodingOf = async (path: keyof typeof texts, accepted: string): Promise<unknown> => {
    const headers = { 'host': 'example.com', 'accept-encoding': accepted }
    const response = await request(`${await gatewayOf(peer)}/${path}`, { headers })
    const encoding = response.headers['content-encoding']
    const decompress = encoding === 'br' ? brotliDecompressSync : gunzipSync
    expect(decompress(await response.body.bytes()).toString()).toBe(texts[path])
    expect(String(response.headers['vary'])).toContain('Accept-Encoding')
    return encoding
  }
  for (let visit = 0; visit < 2; visit++) {
    expect(await encodingOf('small.css', 'gzip, br')).toBe('br')
    expect(await encodingOf('small.css', 'gzip')).toBe('gzip')
    expect(await encodingOf('large.css', 'gzip, br')).toBe('gzip')
  }
})

it('restores and erases by name, and warns on a terminal that a removal revokes links', async () => {
  const peer = await start(withGateway)
  const run = async (line: string) => await pinswarm(peer, ...line.split(' '))
  await share(peer, '--private', (await addPhotos(peer))[0])
  const { isTTY } = process.stdout
  process.stdout.isTTY = true
  const removal = await run('pin rm --no-status photos').finally(() => Object.assign(process.stdout, { isTTY }))
  expect(removal.stderr).toContain('revokes 1 private link for good')
  expect(await run('pin erase photos/z.txt')).toMatchObject(failure('no removed file'))
  expect(removal.stderr).toMatch(/\nRemoved photos\.\nTo undo, run: pinswarm --host \S+ pin restore \w+\n$/)
  expect(await run('pin restore photos')).toMatchObject({ code: 0, stderr: expect.stringContaining('not shared') })

  const secret = await publish(peer, 'trip', ['.env', 'a'])
  for (const path of ['a', 'b']) await publish(peer, 'trip', [path])
  expect((await run(`pin rm --no-status ${secret}`)).stderr).toContain(`Removed ${secret}.`)
  expect(await run('pin erase trip')).toMatchObject(failure(`give "${secret}"`))
  const [undo = ''] = /pin restore --since .*/.exec((await run('pin rm --yes trip')).stderr) ?? []
  expect(await run('pin erase trip')).toMatchObject(failure('3 files are named'))
  const twoVersions = /^(?:\w+ \| trip@\w{6} .*\n){2}2 restored\n$/
  expect((await run(undo)).stdout).toMatch(twoVersions)
  const erased = await run(`pin erase ${secret}`)
  expect(erased).toMatchObject(failure('some or all of its blocks, which remain'))
  expect(erased.stderr).toContain('Everything is erased, except for the blocks that other files or versions also use')
  expect(erased.stderr).toContain('pass --empty-trash to "sync" or "get --update"')
  const other = await publish(peer, 'other', ['b'])
  const content = (await new ClusterClient({ url: apiOf(peer) }).names.get('other'))?.current.content
  expect((await run(`pin erase ${content}`)).stderr).toMatch(new RegExp(`versions have it: ${other}, trip@\\w{6}\\. `))
  await run('name rm --yes trip')
  expect((await run('pin restore trip')).stdout).toMatch(twoVersions)
})

it('logs no warning when an unshare cuts off a download', async () => {
  const warn = vi.fn()
  const logger = { forComponent: (name: string) => ({ ...silentLogger.forComponent(name), warn }) }
  const peer = await start(withGateway, undefined, 'crdt', undefined, logger)
  const added = await collect(peer.add([file('large', randomBytes(16 << 20).toString('hex'))], {}))
  const cid = String(added.at(-1)?.cid)
  const { body } = await request(await share(peer, cid))
  expect(await ctl(peer, 'unshare', cid)).toMatchObject({ code: 0 })
  warn.mockClear()
  // A running download checks its permission once a second.
  await sleep(1100)
  await expect(body.arrayBuffer()).rejects.toThrow()
  expect(warn).not.toHaveBeenCalled()
})

it('gives the library whole links, private and public', async () => {
  const peer = await start(withGateway)
  const client = new ClusterClient({ url: apiOf(peer) })
  const [cid] = await addPhotos(peer)
  expect(await textOf((await client.links.create({ cid, path: 'z.txt' })).url ?? '')).toBe('secret')
  const { url } = await client.share(cid)
  expect(await textOf(`${url}/z.txt`)).toBe('secret')
  expect(await client.unshare(CID.parse(cid))).toBe(true)
  expect(await statusOf(`${url}/z.txt`)).toBe(404)
  await expect(client.share({ name: 'photos' })).rejects.toMatchObject({ errorCode: 'name_not_found' })
})

it('shares and unshares a path in decomposed Unicode by its composed form', async () => {
  const peer = await start(withGateway)
  const entries = [{ kind: 'directory', path: 'photos' } as const, file('photos/Zürich.txt'.normalize('NFD'), 'lake')]
  await collect(peer.add(entries, { pin: { name: 'photos' } }))
  const run = async (...args: string[]) => await runInProcess(runClient, ['-c', peer.folder, ...args])
  const { code, stdout, stderr } = await run('share', 'photos/Zürich.txt', '--private')
  expect(code, stderr).toBe(0)
  expect(await textOf(stdout.trim())).toBe('lake')
  expect(await run('unshare', 'photos/Zürich.txt')).toMatchObject({ code: 0 })
  expect(await statusOf(stdout.trim())).toBe(404)
})
