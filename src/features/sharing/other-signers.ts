/** Remembers the IPNS addresses in the pings of other servers, so that they are known while their signer is offline. */
import { Mutex } from '../../base/async/mutex.ts'
import { parseJson } from '../../base/encoding/go/json.ts'
import type { Store } from '../../base/store/store.ts'
import { prefixRange } from '../../base/store/store.ts'
import { machineName } from '../../cluster/members/machine-name.ts'
import type { Member } from '../../cluster/types.ts'
import type { Monitor } from '../../network/monitor/monitor.ts'
import { parseIpnsAddresses } from '../../network/monitor/ping-value.ts'

export interface OtherSignersComponents {
  /** Returns the other trusted servers. */
  readonly servers: () => readonly Member[]
  readonly monitor: Pick<Monitor, 'latestPing'>
  readonly store: Store
}

export interface OtherAddress {
  readonly name: string
  readonly address: string
  readonly signer: string
  readonly state: 'remote' | 'offline'
}

const prefix = '/ipns/signer/'
const none = '{}'

/** A damaged value counts as empty, because the next ping replaces it. */
function addressesIn (json: string): Readonly<Record<string, string>> {
  try {
    return parseIpnsAddresses(parseJson(json)) ?? {}
  } catch {
    return {}
  }
}

export class OtherSigners {
  readonly #components: OtherSignersComponents
  readonly #mutex = new Mutex()
  /** The stored JSON text of each signer, by peer ID. */
  #stored: Map<string, string> | undefined

  constructor (components: OtherSignersComponents) {
    this.#components = components
  }

  /** Stores the addresses in the latest pings, and returns all known ones. */
  async refresh (): Promise<readonly OtherAddress[]> {
    const { servers, monitor, store } = this.#components
    return await this.#mutex.run(async () => {
      const stored = this.#stored ??= await this.#load()
      const addresses: OtherAddress[] = []
      for (const server of servers()) {
        const [id, ping] = [server.id.toString(), monitor.latestPing(server.id)]
        const before = stored.get(id) ?? none
        const json = ping === undefined ? before : JSON.stringify(ping.ipns ?? {})
        if (json !== before) {
          const key = prefix + id
          await store.batch([
            json === none ? { type: 'del', key } : { type: 'put', key, value: new TextEncoder().encode(json) }
          ])
          stored.set(id, json)
        }
        if (json === none) continue
        const [signer, state] = [
          machineName(id, server.name),
          server.state === 'present' ? 'remote' : 'offline'
        ] as const
        for (const [address, name] of Object.entries(addressesIn(json))) {
          addresses.push({ name, address, signer, state })
        }
      }
      return addresses
    })
  }

  async #load (): Promise<Map<string, string>> {
    const stored = new Map<string, string>()
    for await (const entries of this.#components.store.entries(prefixRange(prefix))) {
      for (const [key, value] of entries) stored.set(key.slice(prefix.length), new TextDecoder().decode(value))
    }
    return stored
  }
}
