/**
 * Checks whether other nodes can connect to this one. A provider record does not prove that. So the node looks up its
 * own ID in the DHT, and asks the servers that it finds to dial it back with AutoNAT v1.
 */
import type { Libp2p, PeerId } from '@libp2p/interface'
import type { Multiaddr } from '@multiformats/multiaddr'
import { multiaddr } from '@multiformats/multiaddr'
import type { ReachabilityInfo } from '../../../src/api/definitions/sharing.ts'
import { backoffTime } from '../../../src/base/async/backoff.ts'
import { mapConcurrently } from '../../../src/base/async/concurrently.ts'
import { pauseFor } from '../../../src/base/async/signals.ts'
import { TaskGroup } from '../../../src/base/async/task-group.ts'
import { shuffled } from '../../../src/base/collections/shuffle.ts'
import type { Clock, Logger, Startable } from '../../../src/base/component.ts'
import { errorText } from '../../../src/base/component.ts'
import { peerIdToBytes } from '../../../src/base/encoding/peer-ids.ts'
import { isNamed, isRelayed } from '../../../src/network/transport/addresses.ts'
import { mayBePublic } from './address-guard.ts'
import type { DhtClient } from './dht-client.ts'
import type { DialResult } from './messages.ts'
import { autonatProtocol, decodeDialResponse, encodeDial, encodePeer, request } from './messages.ts'

export interface ReachabilityComponents {
  readonly node: Pick<Libp2p, 'peerId' | 'getMultiaddrs'>
  readonly dht: Pick<DhtClient, 'lookup'>
  /** Asks a server to dial this node at these addresses. The server replaces their IP with the one that it sees. */
  readonly dialBack: (server: PeerId, addresses: readonly Multiaddr[], signal: AbortSignal) => Promise<DialResult>
  /** Called after each check. */
  readonly onChecked: () => void
  readonly clock: Clock
  readonly log: Logger
}

type Result = ReachabilityInfo & { readonly confirmed?: Multiaddr }

/** The number of servers that must agree, so that a single one cannot decide the result or inject an address. */
const quorum = 2
const concurrency = 4
/** Delays between checks, in ms. The first applies after a negative result, and then doubles. */
const firstRetry = 30_000
const interval = 1_800_000

const section = 'ipfs_connector.helia'

/** Returns the part of an address after its host, such as `/tcp/4011`. */
const portOf = (address: Multiaddr): string => `/${address.toString().split('/').slice(3).join('/')}`
const withoutId = (address: Multiaddr): Multiaddr => multiaddr(address.toString().replace(/\/p2p\/\w+$/, ''))

export const autonatDialBack =
  (node: Pick<Libp2p, 'peerId' | 'dialProtocol'>): ReachabilityComponents['dialBack'] =>
  async (server, addresses, signal) =>
    decodeDialResponse(
      await request(node, server, autonatProtocol, [encodeDial(encodePeer(node.peerId, addresses))], { signal })
    )

export class Reachability implements Startable {
  readonly #components: ReachabilityComponents
  readonly #isConfigured: boolean
  readonly #tasks: TaskGroup
  #result: Result = { reachability: 'unknown', advice: 'The first check is still running.' }
  #confirmed: Multiaddr | undefined

  /** `isConfigured` is true if the operator has set the addresses to announce. No others are announced then. */
  constructor (components: ReachabilityComponents, isConfigured: boolean) {
    this.#components = components
    this.#tasks = new TaskGroup(components)
    this.#isConfigured = isConfigured
  }

  async start (): Promise<void> {
    this.#tasks.spawn('the reachability check', async ({ signal }) => await this.#run(signal))
  }

  async stop (): Promise<void> {
    await this.#tasks.stop()
  }

  /** Returns the addresses for provider records: the node's public ones, and the one at which servers reached it. */
  addresses (): readonly Multiaddr[] {
    const own = this.#own().filter(mayBePublic)
    const confirmed = this.#confirmed
    return confirmed === undefined || own.some((each) => each.equals(confirmed)) ? own : [...own, confirmed]
  }

  info (): ReachabilityInfo {
    const { reachability, advice } = this.#result
    return { reachability, advice }
  }

  #own (): readonly Multiaddr[] {
    return this.#components.node.getMultiaddrs().map(withoutId)
  }

  async #run (signal: AbortSignal): Promise<void> {
    const { clock, log, onChecked } = this.#components
    for (let failures = 0; !signal.aborted;) {
      const result = await this.#check(signal).catch((error: unknown): Result => ({
        reachability: 'unknown',
        advice: `The check failed: ${errorText(error)}. Check the internet connection and ${section}.bootstrap.`
      }))
      if (signal.aborted) return
      const { reachability, advice, confirmed } = result
      if (reachability !== this.#result.reachability) {
        if (reachability === 'reachable') log.info(`the public IPFS node is reachable at ${confirmed}`)
        else log.warn(`public IPFS reachability: ${reachability}. ${advice}`)
      }
      this.#result = result
      if (reachability !== 'unknown' && !this.#isConfigured) this.#confirmed = confirmed
      onChecked()
      failures = reachability === 'reachable' ? 0 : failures + 1
      await pauseFor(clock, failures === 0 ? interval : backoffTime(failures, firstRetry, interval), signal)
    }
  }

  async #check (signal: AbortSignal): Promise<Result> {
    const { node, dht, dialBack } = this.#components
    const direct = this.#own().filter((address) => !isRelayed(address))
    if (direct.length === 0) {
      return this.#unreachable(`This machine has no address. Set ${section}.listen_multiaddress.`)
    }
    const ports = new Set(direct.map(portOf))
    // Servers ignore DNS names, so a name is replaced with an IP address.
    const targets = direct.map((address) => isNamed(address) ? multiaddr(`/ip4/0.0.0.0${portOf(address)}`) : address)
    const { servers } = await dht.lookup(peerIdToBytes(node.peerId), { signal })
    const reached: Multiaddr[] = []
    let failures = 0
    const ask = async (server: PeerId): Promise<DialResult> => await dialBack(server, targets, signal)
    for await (const outcome of mapConcurrently(shuffled(servers, Math.random), concurrency, ask, 'completion')) {
      const result = 'value' in outcome ? outcome.value : 'refused'
      if (result === 'failed') failures++
      // A js-libp2p server reports the existing outbound connection as a success. That connection has another port.
      if (typeof result !== 'string' && mayBePublic(result) && ports.has(portOf(withoutId(result)))) {
        const address = withoutId(result)
        reached.push(address)
        if (reached.filter((each) => each.equals(address)).length >= quorum) return this.#reached(address, direct)
      }
      // Some servers may fail only because they use the other IP version.
      if (failures >= 2 * concurrency) break
    }
    if (failures < quorum) {
      return {
        reachability: 'unknown',
        advice: 'Too few DHT servers gave the same result. The check will be repeated.'
      }
    }
    const port = [...new Set([...ports].map((each) => each.split('/')[2]))].join(' or ')
    return this.#unreachable(
      `Open TCP port ${port} in the firewall, and forward it on the router. `
        + `If the public port differs, set ${section}.announce_multiaddress.`
    )
  }

  #reached (confirmed: Multiaddr, own: readonly Multiaddr[]): Result {
    if (!this.#isConfigured || own.some((address) => isNamed(address) || address.equals(confirmed))) {
      return { reachability: 'reachable', advice: '', confirmed }
    }
    const advice = `DHT servers reach this machine at ${confirmed}, which is not in ${section}.announce_multiaddress.`
    return { reachability: 'unknown', advice }
  }

  #unreachable (remedy: string): Result {
    const relay = this.#own().some(isRelayed) ? 'Nodes can only try to connect through the relay. ' : ''
    return { reachability: 'unreachable', advice: relay + remedy }
  }
}
