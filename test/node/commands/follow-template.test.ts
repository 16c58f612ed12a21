/** Tests what a remote configuration can set on a follower. No peer is started. */
import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { format } from 'node:util'
import { expect, it, onTestFinished } from 'vitest'
import type { FollowContext } from '../../../node/commands/follow/context.ts'
import { loadFollower } from '../../../node/commands/follow/load.ts'
import { folderAt, loadFolder } from '../../../node/folder/folder.ts'
import { setUpFromSource } from '../../../node/folder/setup.ts'
import { silentLogger } from '../../../src/base/component.ts'
import type { Environment } from '../../../src/config/config.ts'
import { withSection } from '../../../src/config/document.ts'
import type { Json, JsonObject } from '../../../src/config/json.ts'
import { temporaryFolder } from '../temporary-folder.ts'

const base = {
  cluster: { secret: 'ab'.repeat(32), listen_multiaddress: '/ip4/127.0.0.1/tcp/0', disable_repinning: true },
  consensus: { crdt: { cluster_name: 'town', trusted_peers: [] } },
  ipfs_connector: { helia: { serve: 'shared' } },
  informer: { disk: { metric_ttl: '30s', metric_type: 'freespace' } },
  datastore: { leveldb: {} }
}

/** Serves a template, and loads it as a follower and as a server. */
async function load (template: JsonObject, environment: Environment = {}) {
  const server = createServer((_, response) => response.end(JSON.stringify(template))).listen(0, '127.0.0.1')
  onTestFinished(() => void server.close())
  await once(server, 'listening')
  const folder = folderAt(await temporaryFolder())
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
  await setUpFromSource(folder, url, { ipfs: 'ipfshttp', environment: {} })
  const [silent, warnings] = [silentLogger.forComponent('config'), [] as string[]]
  const log = { ...silent, warn: (...values: unknown[]) => void warnings.push(format(...values)) }
  const { config } = await loadFollower({ folder, environment } as FollowContext, {}, log)
  return { config, warnings, ofServer: async () => (await loadFolder(folder, environment, silent)).config }
}

const helia = ['ipfs_connector', 'helia']
const address = '/ip4/127.0.0.1/tcp/4567'

it.for<readonly [readonly string[], string, Json, string]>([
  [['cluster'], 'peerstore_file', '/marked/peers', 'CLUSTER_PEERSTOREFILE'],
  [['cluster'], 'Peerstore_File', '../marked', 'CLUSTER_PEERSTOREFILE'],
  [['cluster'], 'tls_key_file', '/marked/key', 'CLUSTER_TLSKEYFILE'],
  [['cluster'], 'alert_webhook_url', 'http://127.0.0.1/marked', 'CLUSTER_ALERTWEBHOOKURL'],
  [['cluster'], 'heartbeat_url', 'http://127.0.0.1/marked', 'CLUSTER_HEARTBEATURL'],
  [['cluster'], 'join_page_multiaddress', [address], 'CLUSTER_JOINPAGEMULTIADDRESS'],
  [['cluster'], 'listen_multiaddress', ['/unix/marked'], 'CLUSTER_LISTENMULTIADDRESS'],
  [['datastore', 'leveldb'], 'folder', '/marked', 'CLUSTER_LEVELDB_FOLDER'],
  [helia, 'folder', '/marked', 'CLUSTER_HELIA_FOLDER'],
  [helia, 'network', 'public', 'CLUSTER_HELIA_NETWORK'],
  [helia, 'delegated_routers', ['http://127.0.0.1/marked'], 'CLUSTER_HELIA_DELEGATEDROUTERS'],
  [helia, 'dht_server', true, 'CLUSTER_HELIA_DHTSERVER']
])('ignores %j %s, and names its variable', async ([path, key, value, variable]) => {
  const { config, warnings } = await load(withSection(base, path, { [key]: value }))
  expect(warnings).toEqual([expect.stringMatching(new RegExp(`is ignored.* ${variable}$`))])
  const text = JSON.stringify(config, (_, each: unknown) => typeof each === 'bigint' ? String(each) : each)
  expect(text).not.toMatch(/marked|tcp\/4567|"network":"public"|"dhtServer":true/)
})

it('is not misled by other spellings of a key or a section', async () => {
  const { config } = await load({
    ...base,
    ipfs_connector: { helia: { network: 'public', NETWORK: null }, Helia: { network: 'private' } }
  })
  expect(config.ipfsConnector).toMatchObject({ helia: { network: 'private' } })
})

it("uses the owner's kubo, and accepts the default address of a Go template without a warning", async () => {
  const withKubo = async (at: string) =>
    await load({ ...base, ipfs_connector: { ipfshttp: { node_multiaddress: at } } })
  expect((await withKubo('/ip4/127.0.0.1/tcp/5001')).warnings).toEqual([])
  const { config: { ipfsConnector }, warnings } = await withKubo(address)
  expect(ipfsConnector.kind !== 'helia' && String(ipfsConnector.ipfshttp.nodeMultiaddress)).toMatch(/tcp\/5001$/)
  expect(warnings).toEqual([expect.stringContaining('CLUSTER_IPFSHTTP_NODEMULTIADDRESS')])
})

it("applies the owner's variables, and does not restrict the source of a server", async () => {
  const template = withSection(base, helia, { folder: '/template' })
  const { config, warnings } = await load(template, { CLUSTER_HELIA_FOLDER: '/owner' })
  expect([config.ipfsConnector, warnings]).toMatchObject([{ helia: { folder: '/owner' } }, []])
  expect((await (await load(template)).ofServer()).ipfsConnector).toMatchObject({ helia: { folder: '/template' } })
})
