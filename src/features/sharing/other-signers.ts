/**
 * Remembers the IPNS addresses in the pings of other servers, so that they are known while their signer is offline, and
 * after it has left the cluster.
 */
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
  readonly signer_id: string
  readonly state: 'remote' | 'offline'
  /** True if the signer is no longer a trusted member. */
  readonly signer_left?: true
}

/** The keys of the addresses and the name of each signer. The peer ID follows. */
const prefix = '/ipns/signer/'
const namePrefix = '/ipns/signer-name/'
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
  /** The stored texts, by their keys. */
  #stored: Map<string, string> | undefined

  constructor (components: OtherSignersComponents) {
    this.#components = components
  }

  /** Stores the addresses in the latest pings, and returns all known ones. */
  async refresh (): Promise<readonly OtherAddress[]> {
    const { servers, monitor } = this.#components
    return await this.#mutex.run(async () => {
      const stored = this.#stored ??= await this.#load()
      const members = new Map(servers().map((server) => [server.id.toString(), server]))
      for (const [id, server] of members) {
        const ping = monitor.latestPing(server.id)
        const json = ping === undefined ? stored.get(prefix + id) ?? none : JSON.stringify(ping.ipns ?? {})
        await this.#save(stored, id, json, server.name)
      }
      return [...stored].filter(([key]) => key.startsWith(prefix)).flatMap(([key, json]) => {
        const id = key.slice(prefix.length)
        const member = members.get(id)
        return Object.entries(addressesIn(json)).map(([address, name]): OtherAddress => ({
          name,
          address,
          signer: machineName(id, stored.get(namePrefix + id)),
          signer_id: id,
          state: member?.state === 'present' ? 'remote' : 'offline',
          ...member === undefined && { signer_left: true }
        }))
      })
    })
  }

  /** Forgets an address of the signers that have left the cluster. Returns false if none of them had it. */
  async forget (address: string): Promise<boolean> {
    const entries = (await this.refresh()).filter((each) => each.address === address && each.signer_left === true)
    await this.#mutex.run(async () => {
      const stored = this.#stored ??= await this.#load()
      for (const { signer_id: id } of entries) {
        const rest = Object.entries(addressesIn(stored.get(prefix + id) ?? none)).filter(([each]) => each !== address)
        await this.#save(stored, id, JSON.stringify(Object.fromEntries(rest)), stored.get(namePrefix + id) ?? '')
      }
    })
    return entries.length > 0
  }

  /** Writes the values that have changed. A server without addresses has no entries. */
  async #save (stored: Map<string, string>, id: string, json: string, name: string): Promise<void> {
    for (const [key, text] of [[prefix + id, json], [namePrefix + id, name]] as const) {
      if (stored.get(key) === (json === none ? undefined : text)) continue
      await this.#components.store.batch([
        json === none ? { type: 'del', key } : { type: 'put', key, value: new TextEncoder().encode(text) }
      ])
      if (json === none) stored.delete(key)
      else stored.set(key, text)
    }
  }

  async #load (): Promise<Map<string, string>> {
    const stored = new Map<string, string>()
    for (const each of [prefix, namePrefix]) {
      for await (const entries of this.#components.store.entries(prefixRange(each))) {
        for (const [key, value] of entries) stored.set(key, new TextDecoder().decode(value))
      }
    }
    return stored
  }
}
