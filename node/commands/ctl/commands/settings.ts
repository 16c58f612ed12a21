/** `ipfs-cluster-ctl settings show | set | test-webhook | link`. */
import { clientOf } from '../../../../src/api/client/client-of.ts'
import { settingsApi } from '../../../../src/api/definitions/settings.ts'
import { heartbeatText } from '../../../../src/api/overview/notifications.ts'
import type { Json } from '../../../../src/base/encoding/go/json.ts'
import { rateText } from '../../../../src/base/input/rate.ts'
import type { SettingChanges, SettingName, Settings } from '../../../../src/config/settings/types.ts'
import { unmetMinimumText } from '../../../../src/features/alerts/problem-sources.ts'
import { copiesFlag, copiesText, parseCopies } from '../../copies.ts'
import { command, UsageError } from '../command.ts'
import { parseHosts, urlOf } from '../endpoints.ts'
import { humanBytes, humanTime } from '../format/humanize.ts'
import { loadMembers } from '../overview.ts'

function copiesOf (text: string): SettingChanges {
  const [min, max] = parseCopies(text)
  return { replication_factor_min: min, replication_factor_max: max }
}

const indent = ''.padEnd(15)

function formatStorage ({ values: { storage_max: limit }, storage, storage_used: stored, disk }: Settings): string {
  const { capacity = limit, used = stored, bin, free } = storage ?? {}
  const parts = ([[used, 'used'], [bin, 'in the bin'], [free, 'free']] as const)
    .flatMap(([bytes, label]) => bytes === undefined ? [] : `${humanBytes(bytes)} ${label}`)
  return humanBytes(limit)
    + (capacity < limit ? `, but the disk allows only ${humanBytes(capacity)}` : '')
    + (parts.length === 0 ? '' : `, of which ${parts.join(', ')}`)
    + (disk === undefined ? '' : `\n${indent}The disk has ${humanBytes(disk.free)} free of ${humanBytes(disk.size)}`)
}

interface Row {
  /** The setting whose reason is shown if this row is read-only. */
  readonly setting: SettingName
  readonly parse: (text: string) => SettingChanges
  readonly format: (settings: Settings) => string
}

const limitRow = (setting: 'upload_limit' | 'download_limit'): Row => ({
  setting,
  parse: (text) => ({ [setting]: text }),
  format: ({ values: { [setting]: rate = 0 }, store }) =>
    rateText(rate) + (rate > 0 && store === 'kubo' ? ". kubo's own traffic is not limited" : '')
})

const switchRow = (setting: 'repair' | 'portable'): Row => ({
  setting,
  parse: (text) => {
    if (text !== 'on' && text !== 'off') throw new UsageError(`${setting} must be "on" or "off"`)
    return { [setting]: text === 'on' }
  },
  format: ({ values }) => values[setting] === true ? 'on' : 'off'
})

const urlText = (url: string): string => url === '' ? 'off' : url === '…' ? 'on' : url

const rows: ReadonlyMap<string, Row> = new Map<string, Row>([
  ['name', { setting: 'peername', parse: (peername) => ({ peername }), format: ({ values }) => values.peername }],
  ['storage-limit', {
    setting: 'storage_max',
    parse: (text) => ({ storage_max: text }),
    format: formatStorage
  }],
  ['copies', {
    setting: 'replication_factor_min',
    parse: copiesOf,
    format: ({ values: { replication_factor_min: min, replication_factor_max: max } }) => copiesText([min, max])
  }],
  ['repair', switchRow('repair')],
  ['portable', switchRow('portable')],
  ['webhook', {
    setting: 'alert_webhook_url',
    parse: (url) => ({ alert_webhook_url: url === 'off' ? '' : url }),
    format: ({ values: { alert_webhook_url: url }, webhook: { pending, error } }) =>
      urlText(url)
      + (error === undefined
        ? ''
        : `. ${pending === 0 ? 'The last test failed' : `Undelivered events: ${pending}`}, because ${error}`)
  }],
  ['heartbeat', {
    setting: 'heartbeat_url',
    parse: (url) => ({ heartbeat_url: url === 'off' ? '' : url }),
    format: ({ values: { heartbeat_url: url = '' }, heartbeat = {} }) =>
      urlText(url) + (url === '' ? '' : `\n${indent}${heartbeatText(heartbeat, (time) => humanTime(time, Date.now()))}`)
  }],
  ['upload-limit', limitRow('upload_limit')],
  ['download-limit', limitRow('download_limit')]
])

function formatSettings (value: Json): string {
  const settings = value as Settings
  const lines = [...rows].flatMap(([name, { setting, format }]) => {
    const reason = settings.read_only[setting]
    return [
      name.padEnd(indent.length) + format(settings),
      ...reason === undefined ? [] : [`${indent}Read-only: ${reason}`]
    ]
  })
  const { needs_restart: waiting } = settings
  return [...lines, ...waiting.length === 0 ? [] : ['', `Restart pinswarm to apply: ${waiting.join(', ')}`], '']
    .join('\n')
}

const rights =
  `Needs admin rights. "pinswarm" uses the admin.token in its configuration folder. For another machine, set CLUSTER_CREDENTIALS to that token, to a token with the scope admin, or to USER:PASSWORD.`

export const show = command({
  description: 'Shows the settings of the contacted machine, and which of them are read-only.',
  examples: [['settings show', 'compare the storage limit with the disk']],
  run: async ({ client, out, signal }) => {
    await out.value<Json>(await clientOf(settingsApi, client, { signal }).settings(), formatSettings)
  }
})

export const set = command({
  usage: '<NAME=VALUE>…',
  flags: { copies: copiesFlag('the same as copies=VALUE') },
  description:
    `Saves settings in the service.json of the contacted machine, and applies them without a restart. If one is invalid, none is changed. Other machines are not affected.

  name           the name under which other machines show this one
  storage-limit  the most that the embedded store may use, such as 500GB
  copies         the default for new files: a number, a range such as 2-3, or all
  repair         on or off. Set the same on every trusted server
  portable       on for a laptop, which may then be away for a week without alerts
  webhook        the URL that receives alerts, or off
  heartbeat      the URL to request every 20 s while the files are safe, or off
  upload-limit   how fast files are sent, such as 1MB/s or 8Mbit/s, or off
  download-limit how fast files are received. Both must be at least 100kB/s

The limits do not apply to pings, changes to the list of files, audits, the APIs or kubo's own traffic.`,
  notes: rights,
  examples: [
    ['settings set storage-limit=2TB', 'raise the storage limit'],
    ['settings set upload-limit=1MB/s', 'leave bandwidth for the rest of the home'],
    ['settings set portable=on', 'say that this machine is often away'],
    ['settings set heartbeat=https://hc-ping.com/UUID', 'let Healthchecks notice a cluster that is down'],
    ['settings set copies=2-3 repair=on', 'keep two or three copies of new files, and replace lost ones']
  ],
  run: async ({ client, args, flags, out, signal, err }) => {
    const pairs = flags.copies === undefined ? args : [...args, `copies=${copiesText(flags.copies)}`]
    if (pairs.length === 0) throw new UsageError('missing argument NAME=VALUE, as in: settings set copies=2')
    const changes = pairs.reduce<SettingChanges>((all, argument) => {
      const [, name = '', text = ''] = /^([^=]*)=(.*)$/s.exec(argument) ?? []
      const row = rows.get(name)
      if (row !== undefined) return { ...all, ...row.parse(text) }
      throw new UsageError(`expected NAME=VALUE, where NAME is one of ${[...rows.keys()].join(', ')}`)
    }, {})
    const settings = await clientOf(settingsApi, client, { signal }).settingsChange({ body: changes })
    await out.value<Json>(settings, formatSettings)
    if (changes.replication_factor_min !== undefined) {
      const servers = (await loadMembers({ client, signal }))?.filter(({ isTab }) => !isTab).length ?? 0
      const cause = unmetMinimumText(settings.values.replication_factor_min, servers)
      if (cause !== undefined) err(`warning: new files cannot be added until more machines join. ${cause}\n`)
    }
    if (changes.repair === true) {
      const legacy = ' Go peers and pinswarm 0.2.0 need cluster.disable_repinning: true.'
      err(`Turn repair on for every trusted server.${settings.has_legacy_peers === false ? '' : legacy}\n`)
    }
    if (changes.portable === true) {
      err('This takes effect once the other servers have seen this one with all its files, usually within a minute.\n')
    }
    if (changes.repair === false) err('The cluster keeps repairing as long as another trusted server has repair on.\n')
  }
})

export const testWebhook = command({
  description: 'Makes the contacted machine send a test message to its alert webhook.',
  notes: rights,
  examples: [['settings test-webhook', 'check that alerts arrive']],
  run: async ({ client, signal, err }) => {
    await clientOf(settingsApi, client, { signal }).webhookTest()
    err('The webhook accepted the test message.\n')
  }
})

export const link = command({
  description:
    `Prints a link that opens the dashboard with admin rights. Do not share it. It needs the configuration folder, so run it as "pinswarm settings link" on the machine itself.
If you reach the dashboard at another address, paste the link there when it asks for the admin token.`,
  examples: [['settings link', 'change settings in the dashboard']],
  run: async ({ local, out }) => {
    const address = local?.host.split(',').find((each) => each.includes('/tcp/'))
    if (local?.adminToken === undefined || address === undefined) {
      throw new UsageError(
        'found no admin.token of a running server with a TCP listener. Run "pinswarm settings link" as the user of the server, and name its folder with --config'
      )
    }
    const [endpoint] = await parseHosts(address, local.https)
    await out.value(`${urlOf(endpoint)}/webui/#admin=${local.adminToken}`, (text) => `${text}\n`)
  }
})
