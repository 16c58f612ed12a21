/** Tests that a running daemon reloads its trusted peers and API credentials, on SIGHUP or when the file changes. */
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { chmod, readFile, writeFile } from 'node:fs/promises'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { expect, onTestFinished, test, vi } from 'vitest'
import { Reloader } from '../../../../node/commands/service/run/reloader.ts'
import { folderAt, loadFolder } from '../../../../node/folder/folder.ts'
import { fileVersion } from '../../../../node/system/files.ts'
import { silentLogger } from '../../../../src/base/component.ts'
import type { Config } from '../../../../src/config/config.ts'
import { defaultConfig } from '../../../../src/config/config.ts'
import { reloadConfig } from '../../../../src/config/take-over.ts'
import { call, freshCid } from '../../../bench/load/load.ts'
import { testPeer } from '../../../contract/values.ts'
import type { PeerProcess, PeerSettings } from '../../../processes.ts'
import { createPeerProcess, editConfig } from '../../../processes.ts'
import { temporaryFolder } from '../../temporary-folder.ts'

const waitOptions = { timeout: 30_000, interval: 50 }

async function create (settings: Omit<PeerSettings, 'ipfs'>): Promise<PeerProcess & { readonly id: string }> {
  const peer = await createPeerProcess({ ...settings, ipfs: 'helia' })
  onTestFinished(async () => {
    await peer.stop()
    await peer.remove()
  })
  const { id } = JSON.parse(await readFile(join(peer.folder, 'identity.json'), 'utf8')) as { id: string }
  return { ...peer, id }
}

const fileOf = ({ folder }: PeerProcess): string => join(folder, 'service.json')
const trustOnly = async (peer: PeerProcess, ...ids: readonly string[]): Promise<void> => {
  await editConfig(peer, 'consensus.crdt', { trusted_peers: ids })
}
const waitForLog = async (peer: PeerProcess, text: string | RegExp): Promise<void> => {
  await vi.waitFor(() => {
    expect(peer.log()).toMatch(text)
  }, waitOptions)
}

test("syncs a peer's pins once a reload makes it trusted, and stops when a reload removes the trust", async () => {
  const secret = randomBytes(32).toString('hex')
  const alpha = await create({ name: 'alpha', secret })
  // The test waits for beta's pings.
  const beta = await create({ name: 'beta', secret, env: { CLUSTER_MONITORPINGINTERVAL: '3s' } })
  await trustOnly(alpha)
  await alpha.start()
  await beta.start(['--bootstrap', `${alpha.env['CLUSTER_LISTENMULTIADDRESS']?.split(',')[0]}/p2p/${alpha.id}`])
  const pin = async (): Promise<string> => {
    const cid = freshCid()
    expect((await call(beta.base, 'POST', `/pins/${cid}`)).status).toBe(200)
    return cid
  }
  const has = async (cid: string): Promise<boolean> =>
    (await call(alpha.base, 'GET', `/allocations/${cid}`)).status === 200
  /** Waits until alpha receives a new ping from beta, which implies that beta's earlier messages have arrived. */
  const waitForPing = async (): Promise<void> => {
    const since = Date.now()
    await vi.waitFor(async () => {
      const pings = JSON.parse((await call(alpha.base, 'GET', '/monitor/metrics/ping')).body) as ReadonlyArray<
        { peer: string, received_at: number }
      >
      expect((pings.find(({ peer }) => peer === beta.id)?.received_at ?? 0) / 1e6).toBeGreaterThan(since + 1100)
    }, waitOptions)
  }

  const first = await pin()
  await waitForPing()
  expect(await has(first)).toBe(false)
  await trustOnly(alpha, beta.id)
  process.kill(alpha.pid(), 'SIGHUP')
  await vi.waitFor(async () => {
    expect(await has(first)).toBe(true)
  }, waitOptions)
  expect(alpha.log()).toContain(`consensus.crdt.trusted_peers: now trusted: ${beta.id}`)

  const good = await readFile(fileOf(alpha))
  await writeFile(fileOf(alpha), '{')
  await waitForLog(alpha, /keeping the current one: service\.json: not valid JSON/)
  await writeFile(fileOf(alpha), good)
  await trustOnly(alpha, 'nobody')
  await waitForLog(alpha, /keeping the current one: consensus\.crdt\.trusted_peers: "nobody" is not a peer ID/)
  const second = await pin()
  await vi.waitFor(async () => {
    expect(await has(second)).toBe(true)
  }, waitOptions)

  // Send no SIGHUP: the peer detects the file change itself.
  await editConfig(alpha, 'cluster', { state_sync_interval: '7m', pin_recover_interval: '9m' })
  await trustOnly(alpha)
  await waitForLog(alpha, `consensus.crdt.trusted_peers: no longer trusted: ${beta.id}`)
  await waitForLog(
    alpha,
    /these changes require a restart: cluster\.state_sync_interval, cluster\.pin_recover_interval/
  )
  const third = await pin()
  await waitForPing()
  expect([await has(first), await has(second), await has(third)]).toEqual([true, true, false])
  const status = JSON.parse((await call(beta.base, 'GET', `/pins/${first}`)).body) as {
    peer_map: Record<string, unknown>
  }
  expect(Object.keys(status.peer_map)).toEqual([beta.id])
  expect(alpha.log()).not.toContain(secret)
})

test('reloads API credentials, and logs a message if an environment variable overrides the file', async () => {
  const trusted = '12D3KooWRWTQEAfTUiRJnXDJ3gH6NP7jqgwFYSzrVmwKLMzV4Cay'
  const peer = await create({
    name: 'alpha',
    secret: randomBytes(32).toString('hex'),
    env: { CLUSTER_CRDT_TRUSTEDPEERS: trusted }
  })
  const setCredentials = async (credentials: Readonly<Record<string, string>> | null): Promise<void> => {
    await editConfig(peer, 'api.pinsvcapi', { basic_auth_credentials: credentials })
  }
  await setCredentials({ ana: 'first-word' })
  await peer.start()
  const [, port] = /PINSVCAPI.*\/tcp\/(\d+)/.exec(peer.log()) ?? []
  const statusWith = async (password: string): Promise<number> =>
    (await fetch(`http://127.0.0.1:${port}/pins`, { headers: { Authorization: `Basic ${btoa(`ana:${password}`)}` } }))
      .status
  expect([await statusWith('first-word'), await statusWith('second-word')]).toEqual([200, 401])
  await setCredentials({ ana: 'second-word' })
  process.kill(peer.pid(), 'SIGHUP')
  await vi.waitFor(async () => {
    expect([await statusWith('first-word'), await statusWith('second-word')]).toEqual([401, 200])
  }, waitOptions)
  await waitForLog(peer, 'CLUSTER_CRDT_TRUSTEDPEERS is set')
  await setCredentials(null)
  await waitForLog(peer, /these changes require a restart: api\.pinsvcapi\.basic_auth_credentials/)
  expect([await statusWith('second-word'), (await fetch(`http://127.0.0.1:${port}/pins`)).status]).toEqual([200, 401])
  expect(peer.log()).not.toContain('-word')
})

test('fileVersion changes when only the file permissions change', async () => {
  const folder = await temporaryFolder()
  await writeFile(join(folder, 'service.json'), '{}', { mode: 0o200 })
  const version = await fileVersion(join(folder, 'service.json'))
  await chmod(join(folder, 'service.json'), 0o600)
  expect(await fileVersion(join(folder, 'service.json'))).not.toBe(version)
})

test('stopping the reloader does not wait for an unresponsive configuration source', async () => {
  const folder = folderAt(await temporaryFolder())
  const silent = createServer().listen(0, '127.0.0.1')
  await once(silent, 'listening')
  onTestFinished(() => {
    silent.closeAllConnections()
    silent.close()
  })
  await writeFile(
    folder.config,
    JSON.stringify({ source: `http://127.0.0.1:${(silent.address() as AddressInfo).port}/` }),
    { mode: 0o600 }
  )
  const log = silentLogger.forComponent('config')
  const peer = {
    config: defaultConfig({ peername: 'a', secret: '', ipfs: 'helia' }),
    reconfigure: () => {
      throw new Error('unexpected reconfigure call')
    }
  }
  const reloader = new Reloader({
    peer,
    path: folder.config,
    load: async (abort) => await loadFolder(folder, {}, log, abort),
    environment: {},
    log
  }, await fileVersion(folder.config))
  const reloading = reloader.reload()
  await once(silent, 'request')
  await reloader.stop()
  await reloading
})

test('logs only the trusted peers that were added or removed, and lists at most ten peer IDs', async () => {
  const lines: string[] = []
  const log = {
    ...silentLogger.forComponent('config'),
    info: (message: string) => {
      lines.push(message)
    }
  }
  const peers = Array.from({ length: 3000 }, (_, number) => testPeer(number + 1))
  const withTrusted = (count: number): Config => {
    const config = defaultConfig({ peername: 'a', secret: '', ipfs: 'helia' })
    return { ...config, consensus: { crdt: { ...config.consensus.crdt, trustedPeers: peers.slice(0, count) } } }
  }
  const peer = {
    config: withTrusted(2999),
    reconfigure: (next: Config) => {
      const reloaded = reloadConfig(peer.config, next)
      peer.config = reloaded.config
      return reloaded
    }
  }
  let trusted = 3000
  const reloader = new Reloader({
    peer,
    path: '/nowhere',
    load: async () => await Promise.resolve({ config: withTrusted(trusted) }),
    environment: {},
    log
  }, '')
  await reloader.reload()
  trusted = 1
  await reloader.reload()
  expect(lines).toEqual([
    `consensus.crdt.trusted_peers: now trusted: ${peers[2999]?.toString()}`,
    `consensus.crdt.trusted_peers: no longer trusted: ${peers.slice(1, 11).join(', ')} and 2989 others`
  ])
})
