/**
 * Keeps the node connected to the DHT. If the configured bootstrappers are unreachable, it joins through DHT servers
 * saved by an earlier run, other known IPFS nodes, or DHT servers that a delegated router returns.
 */
import type { Multiaddr } from '@multiformats/multiaddr'
import { multiaddr } from '@multiformats/multiaddr'
import { pauseFor } from '../../../src/base/async/signals.ts'
import { shuffled } from '../../../src/base/collections/shuffle.ts'
import type { Clock, Logger } from '../../../src/base/component.ts'
import { errorText, timeSince } from '../../../src/base/component.ts'
import { isRelayed } from '../../../src/network/transport/addresses.ts'
import { mayBePublic } from '../dht/address-guard.ts'

/** The stored addresses of DHT servers, one per line. */
export interface SavedServers {
  readonly read: () => Promise<string>
  readonly write: (text: string) => Promise<void>
}

export interface BootstrapComponents {
  /** Returns one address of each connected DHT server. */
  readonly servers: () => Promise<readonly Multiaddr[]>
  /** Dials one node at any of its addresses. Rejects if the node is not a DHT server, but keeps the connection open. */
  readonly probe: (addresses: Multiaddr[], signal: AbortSignal) => Promise<unknown>
  /** Returns addresses of nodes that may be DHT servers: the origins of pins, and the IPFS nodes of members. */
  readonly candidates: () => readonly Multiaddr[]
  /** Asks the routers for addresses of DHT servers. */
  readonly askRouters: (signal: AbortSignal) => Promise<readonly Multiaddr[]>
  readonly saved: SavedServers
  readonly clock: Clock
  readonly log: Logger
}

/** The node dials again while it has fewer connected DHT servers than this. */
const minServers = 4
const maxSaved = 20
const maxProbes = 20
/** Intervals in ms. */
const checkInterval = 30_000
const saveInterval = 3_600_000

function parseSaved (text: string): Multiaddr[] {
  return text.split('\n', maxSaved).filter((line) => line !== '').flatMap((line) => {
    try {
      return [multiaddr(line)]
    } catch {
      return []
    }
  })
}

const setting = 'ipfs_connector.helia.bootstrap'
const remedy = 'Bootstrappers can shut down: add the address of any public kubo to that setting'
const reports = {
  'joined': 'joined the public DHT',
  'joined through others':
    `joined the public DHT through other nodes, but no DHT server in ${setting} is reachable. ${remedy}`,
  'cut off':
    `cannot join the public DHT: no DHT server in ${setting} is reachable. Check the internet connection. ${remedy}`
}

/** Selects random nodes with public addresses, and returns the addresses of each. */
function sampleNodes (addresses: readonly Multiaddr[]): Multiaddr[][] {
  const direct = addresses.filter((address) => mayBePublic(address) && !isRelayed(address))
  const byPeer = Map.groupBy(direct, (address) => address.getComponents().find(({ name }) => name === 'p2p')?.value)
  byPeer.delete(undefined)
  return shuffled([...byPeer.values()], Math.random).slice(0, maxProbes)
}

/** Runs until the signal aborts. Never rejects. */
export async function stayConnected (
  { servers, probe, candidates, askRouters, saved, clock, log }: BootstrapComponents,
  bootstrappers: readonly Multiaddr[],
  signal: AbortSignal
): Promise<void> {
  // Without bootstrappers, the operator does not want the node to dial strangers on its own.
  if (bootstrappers.length === 0) return
  let known = parseSaved(await saved.read().catch(() => ''))
  let savedAt = -Infinity
  let state: keyof typeof reports = 'joined'
  const reachesAny = async (nodes: readonly Multiaddr[][]): Promise<boolean> => {
    const probes = await Promise.allSettled(nodes.map(async (node) => await probe(node, signal)))
    return probes.some(({ status }) => status === 'fulfilled')
  }
  const join = async (): Promise<typeof state> => {
    const [byBootstrapper, byKnown] = await Promise.all([
      reachesAny(bootstrappers.map((address) => [address])),
      reachesAny(known.map((address) => [address]))
    ])
    if (byBootstrapper) return 'joined'
    const hasJoined = await reachesAny(sampleNodes(candidates())) || byKnown || (await servers()).length > 0
      || await reachesAny(sampleNodes(await askRouters(signal)))
    return hasJoined ? 'joined through others' : 'cut off'
  }
  const check = async (): Promise<void> => {
    const connected = await servers()
    if (connected.length >= minServers && timeSince(clock, savedAt) >= saveInterval) {
      known = connected.slice(0, maxSaved)
      savedAt = clock.now()
      await saved.write(known.map((address) => `${address.toString()}\n`).join(''))
    }
    if (connected.length >= minServers) return
    const before = state
    state = await join()
    if (!signal.aborted && state !== before) log[state === 'joined' ? 'info' : 'warn'](reports[state])
  }
  while (!signal.aborted) {
    await check().catch((error: unknown) => log.warn('failed to save the known DHT servers: %s', errorText(error)))
    await pauseFor(clock, checkInterval, signal)
  }
}
