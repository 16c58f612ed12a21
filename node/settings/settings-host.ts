/** The settings of a running server: its configuration file, its API tokens, its webhook and its heartbeat. */
import { stat } from 'node:fs/promises'
import { join } from 'node:path'
import { isUploadToken } from '../../src/api/auth/scopes.ts'
import { ApiError, orBadRequest } from '../../src/api/errors.ts'
import type { SettingsHost } from '../../src/api/routes/settings.ts'
import { within } from '../../src/base/async/signals.ts'
import { TaskGroup } from '../../src/base/async/task-group.ts'
import { systemClock } from '../../src/base/component.ts'
import { profileOf } from '../../src/cluster/members/peer-profile.ts'
import type { ClusterPeer } from '../../src/cluster/peer.ts'
import type { Config } from '../../src/config/config.ts'
import { webPageWarning, whyNoUploadTokens } from '../../src/config/open-apis.ts'
import { namesIn, settingKeys, settingNames, valuesOf, withSettings } from '../../src/config/settings/settings.ts'
import { storageUseOf } from '../../src/config/settings/storage-use.ts'
import type { SettingName, Settings } from '../../src/config/settings/types.ts'
import type { Heartbeat } from '../../src/features/alerts/heartbeat.ts'
import type { History } from '../../src/features/alerts/history.ts'
import type { Webhook } from '../../src/features/alerts/webhook.ts'
import type { Folder } from '../folder/folder.ts'
import { addToken, readTokens, redeemLoginCode, removeToken } from '../folder/tokens.ts'
import { hasAddedDisks, pathOfDisk, readDisks } from '../ipfs/store/disk-list.ts'
import { blocksFolder } from '../ipfs/store/layout.ts'
import { idFileName } from '../ipfs/store/store-id.ts'
import { diskSpace } from '../system/disk-free.ts'
import type { ConfigFile } from './config-file.ts'

export interface SettingsComponents {
  readonly cluster: Pick<ClusterPeer, 'storage' | 'context' | 'members'>
  readonly config: () => Config
  readonly file: ConfigFile
  readonly folder: Folder
  readonly history: History
  readonly webhook: Webhook
  readonly heartbeat: Heartbeat
}

/** The settings must stay readable while kubo hangs. In ms. */
const storageTimeout = 3_000

/** Returns why a setting does not apply to this kind of peer. */
function whyUnavailable ({ cluster, ipfsConnector }: Config, name: SettingName): string | undefined {
  if (name === 'storage_max' && ipfsConnector.kind !== 'helia') {
    return 'kubo has its own limit. Run "ipfs config Datastore.StorageMax 500GB", and restart kubo.'
  }
  if (name === 'portable' && cluster.followerMode) {
    return 'This server is a follower, and only a trusted one can be portable.'
  }
  return cluster.followerMode && (name === 'repair' || name.startsWith('replication_'))
    ? 'This server is a follower, so it does not add or repair files.'
    : undefined
}

/** The timeout in ms for measuring a disk. A disk that does not respond in time is left out of the totals. */
const measureTimeout = 5000
/**
 * The running disk measurements. Concurrent requests share one measurement per disk, so that a hung disk does not block
 * more threads with each request.
 */
const measurements = new TaskGroup()

const measure = async (path: string) =>
  await within(
    systemClock,
    measureTimeout,
    {},
    async () => await measurements.singleFlight(path, async () => await Promise.all([diskSpace(path), stat(path)]))
  )
    .catch(() => [])

/** Returns the total size and free space of the embedded store's disks that are present, or undefined with kubo. */
async function diskOf (folder: Folder, { ipfsConnector: ipfs }: Config): Promise<Settings['disk']> {
  if (ipfs.kind !== 'helia') return undefined
  const store = folder.at(ipfs.helia.folder)
  const disks = await readDisks(store).catch(() => [])
  // Measure the block folder instead of the store's folder, because it may be a mount point or a link to another disk.
  const paths = hasAddedDisks(disks)
    ? disks.map((disk) => join(pathOfDisk(store, disk), idFileName))
    : [blocksFolder(store)]
  const devices = new Set<number>()
  const sum = { size: 0, free: 0 }
  for (const path of paths) {
    const [space, found] = await measure(path)
    if (space === undefined || found === undefined || devices.has(found.dev)) continue
    devices.add(found.dev)
    sum.size += Number(space.total)
    sum.free += Number(space.free)
  }
  return devices.size === 0 ? undefined : sum
}

const hasLegacyPeers = (cluster: SettingsComponents['cluster']): boolean =>
  cluster.members().some(({ id }) => {
    const { kind, verifies } = profileOf(cluster.context.monitor, id)
    return kind === 'go' || (kind === 'server' && !verifies)
  })

export const settingsHost = (
  { cluster, config, file, folder, history, webhook, heartbeat }: SettingsComponents
): SettingsHost => ({
  read: async (options) => {
    const [{ whyReadOnly, waiting }, disk, storage] = await Promise.all([
      file.state(),
      diskOf(folder, config()),
      within(systemClock, storageTimeout, options, async (limited) => await cluster.storage(limited))
        .catch(() => undefined)
    ])
    const values = valuesOf(config())
    return {
      values: { ...values, storage_max: values.storage_max || Number(storage?.storageMax ?? 0) },
      read_only: Object.fromEntries(
        settingNames.map((name) => [name, whyUnavailable(config(), name) ?? whyReadOnly(settingKeys[name])])
      ),
      needs_restart: waiting,
      requires_login: config().api.restapi?.basicAuthCredentials !== null,
      web_page_warning: webPageWarning(config()),
      cluster_name: config().consensus.raft === undefined ? config().consensus.crdt.clusterName : undefined,
      store: config().ipfsConnector.kind === 'helia' ? 'helia' : 'kubo',
      scrubs: config().cluster.replication.scrubInterval > 0,
      has_legacy_peers: hasLegacyPeers(cluster),
      storage_used: storage && Number(storage.repoSize),
      storage: storage && storageUseOf(storage),
      disk,
      webhook: webhook.state(),
      heartbeat: heartbeat.state()
    }
  },

  change: async (changes) => {
    const names = orBadRequest(() => namesIn(changes), (reason) => reason)
    for (const name of names) {
      const reason = whyUnavailable(config(), name)
      if (reason !== undefined) throw new ApiError(409, `${settingKeys[name]}: ${reason}`)
    }
    await file.edit(
      names.map((name) => settingKeys[name]),
      (document) => orBadRequest(() => withSettings(document, changes), (reason) => reason)
    )
  },

  emptyBin: !cluster.context.connector.properties.hasBin ? undefined : async (options) => {
    await cluster.context.connector.emptyBin(options)
    history.add({ kind: 'settings:changed', text: 'Emptied the bin' })
  },

  testWebhook: async (options) => {
    if (config().cluster.alertWebhookUrl === '') throw new Error('no webhook is set')
    await webhook.test(options)
  },

  tokens: async () => await readTokens(folder),

  whyNoUploadTokens: (requiresLogin) => whyNoUploadTokens(config(), requiresLogin),

  // Upload tokens are left out of the history. A web app creates one at every login, so they would displace all other
  // entries.
  addToken: async (record) => {
    await addToken(folder, record)
    if (!isUploadToken(record)) {
      history.add({ kind: 'settings:changed', text: `Created the API token “${record.owner}”` })
    }
  },

  redeemLoginCode: async (code, now) => await redeemLoginCode(folder, code, now),

  revokeToken: async (id) => {
    const record = await removeToken(folder, id)
    if (record === undefined) return false
    if (!isUploadToken(record)) {
      history.add({ kind: 'settings:changed', text: `Revoked the API token “${record.owner}”` })
    }
    return true
  }
})
