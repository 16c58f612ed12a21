/** The repository of a test kubo, configured so that the daemon contacts nothing outside the machine. */
import { execFile } from 'node:child_process'
import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { promisify } from 'node:util'

/** A list of kubo settings, each a key such as `Routing.Type` and its value. */
export type KuboConfig = ReadonlyArray<readonly [key: string, value: unknown]>

interface Section {
  [key: string]: unknown
}

const isolated: KuboConfig = [
  ['Addresses.Gateway', []],
  ['AutoConf.Enabled', false],
  ['AutoTLS.Enabled', false],
  ['Bootstrap', []],
  ['DNS.Resolvers', {}],
  ['Discovery.MDNS.Enabled', false],
  ['HTTPRetrieval.Enabled', false],
  ['Ipns.DelegatedPublishers', []],
  ['Plugins.Plugins.telemetry', { Disabled: true }],
  ['Provide.Enabled', false],
  ['Routing.DelegatedRouters', []],
  ['Routing.Type', 'none'],
  ['Swarm.DisableNatPortMap', true],
  ['Swarm.EnableHolePunching', false],
  ['Swarm.RelayClient.Enabled', false],
  ['Swarm.RelayService.Enabled', false],
  ['Swarm.Transports.Network', { QUIC: false, WebTransport: false, WebRTCDirect: false, Relay: false }]
]

/** Returns the environment variables that make `ipfs` use the repository in `folder`. */
export const kuboEnv = (folder: string): NodeJS.ProcessEnv => ({ IPFS_PATH: folder, IPFS_TELEMETRY: 'off' })

/** Creates a repository whose API and swarm listen on loopback. */
export async function initKubo (folder: string, settings: KuboConfig): Promise<void> {
  await promisify(execFile)('ipfs', ['init', '--profile=test'], { env: { ...process.env, ...kuboEnv(folder) } })
  // Edit the config file directly, which is faster than running `ipfs config` once per key.
  const path = join(folder, 'config')
  const config = JSON.parse(await readFile(path, 'utf8')) as Section
  for (const [key, value] of [...isolated, ...settings]) {
    const names = key.split('.')
    const last = names.pop() ?? ''
    names.reduce((section, name) => (section[name] ??= {}) as Section, config)[last] = value
  }
  await writeFile(path, JSON.stringify(config))
}
