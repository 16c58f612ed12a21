/** Applies a changed configuration to the components of a running peer. */
import { Mutex } from '../../src/base/async/mutex.ts'
import { TaskGroup } from '../../src/base/async/task-group.ts'
import type { Startable } from '../../src/base/component.ts'
import { formatBytes } from '../../src/base/encoding/format-number.ts'
import { rateText } from '../../src/base/input/rate.ts'
import { resolveOptions } from '../../src/cluster/components.ts'
import type { ClusterPeer } from '../../src/cluster/peer.ts'
import type { Config } from '../../src/config/config.ts'
import { settingNames, valuesOf } from '../../src/config/settings/settings.ts'
import type { SettingName, SettingValues } from '../../src/config/settings/types.ts'
import type { History } from '../../src/features/alerts/history.ts'
import type { BandwidthLimits } from '../../src/network/bandwidth/limits.ts'
import { peerOptions } from '../component-options.ts'

export interface LiveConfigComponents {
  readonly peer: ClusterPeer
  readonly history: History
  readonly limits: BandwidthLimits
  /** Sets the storage limit of the embedded store. Undefined with kubo. */
  readonly setStorageMax?: ((bytes: bigint) => void) | undefined
  readonly createScrub: (interval: number) => Startable
  /** The HTTP listeners that a setting turns on and off, such as the gateway. `update` applies the current setting. */
  readonly listeners: ReadonlyArray<{ readonly update: () => Promise<void> }>
}

function describe (name: SettingName, values: SettingValues): string {
  const { replication_factor_min: min, replication_factor_max: max } = values
  switch (name) {
    case 'peername':
      return `This machine is now called ${values.peername}`
    case 'storage_max':
      return `The storage limit is now ${formatBytes(values.storage_max)}`
    case 'replication_factor_min':
    case 'replication_factor_max':
      return `New files now get ${
        min === -1
          ? 'a copy on every machine'
          : max === 1
          ? '1 copy'
          : `${min === max ? '' : `${min} to `}${max} copies`
      }`
    case 'upload_limit':
    case 'download_limit':
      return `The ${name.replace('_', ' ')} is now ${rateText(values[name] ?? 0)}`
    case 'repair':
      return `Automatic repair is now ${values.repair ? 'on' : 'off'}`
    case 'portable':
      return `This machine is ${values.portable === true ? 'now' : 'no longer'} portable`
    case 'alert_webhook_url':
      return values.alert_webhook_url === '' ? 'Removed the alert webhook' : 'Set the alert webhook'
    case 'heartbeat_url':
      return values.heartbeat_url === '' ? 'Removed the heartbeat' : 'Set the heartbeat'
  }
}

/** Also runs the scrub, because its interval can change. */
export class LiveConfig implements Startable {
  readonly #components: LiveConfigComponents
  readonly #tasks: TaskGroup
  readonly #scrubbing = new Mutex()
  #config: Config
  #scrub: Startable | undefined

  constructor (components: LiveConfigComponents, config: Config) {
    this.#components = components
    this.#tasks = new TaskGroup(components.peer.context, 'warn')
    this.#config = config
  }

  async start (): Promise<void> {
    await this.#restartScrub()
  }

  async stop (): Promise<void> {
    await this.#tasks.stop()
    await this.#restartScrub()
  }

  apply (config: Config): void {
    const { peer, history, limits, setStorageMax, listeners } = this.#components
    const [before, after] = [valuesOf(this.#config), valuesOf(config)]
    const hasNewScrub = config.cluster.replication.scrubInterval !== this.#config.cluster.replication.scrubInterval
    this.#config = config
    // The components of a peer share one options object, and read these options at each use.
    const { peername, replicationFactorMin, replicationFactorMax, replicationRepair } = resolveOptions(
      peerOptions(config)
    )
    Object.assign(peer.context.options, { peername, replicationFactorMin, replicationFactorMax, replicationRepair })
    setStorageMax?.(BigInt(after.storage_max))
    limits.set(config.cluster)

    const changed = settingNames.filter((name) => before[name] !== after[name])
    for (const text of new Set(changed.map((name) => describe(name, after)))) {
      history.add({ kind: 'settings:changed', text })
    }
    for (const listener of listeners) this.#tasks.spawn('applying a setting', async () => await listener.update())
    if (hasNewScrub) this.#tasks.spawn('applying a setting', async () => await this.#restartScrub())
    if (changed.length > 0) this.#tasks.spawn('applying a setting', async (options) => await peer.announce(options))
    if (after.storage_max > before.storage_max) {
      this.#tasks.spawn('applying a setting', async (options) => {
        for await (const _ of peer.recoverAll({ ...options, local: true })) { /* Retries the pins that did not fit. */ }
      })
    }
  }

  async #restartScrub (): Promise<void> {
    await this.#scrubbing.run(async () => {
      await this.#scrub?.stop()
      const { scrubInterval } = this.#config.cluster.replication
      const isOn = scrubInterval > 0 && !this.#tasks.signal.aborted
      this.#scrub = isOn ? this.#components.createScrub(scrubInterval) : undefined
      await this.#scrub?.start()
    })
  }
}
