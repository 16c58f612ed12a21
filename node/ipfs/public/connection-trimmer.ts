/**
 * Closes unused connections, so that other nodes can always connect. Every DHT lookup leaves dozens of connections
 * open. libp2p refuses inbound connections at its limit, but never closes any to get below that limit.
 */
import type { Connection, Libp2p } from '@libp2p/interface'
import type { TaskGroup } from '../../../src/base/async/task-group.ts'

type TrimmedNode = Pick<Libp2p, 'getConnections' | 'peerStore' | 'addEventListener'>

export const maxConnections = 300
/** The tag of the peers from which this node has fetched content. */
export const providerTag = 'provider'

/**
 * The limits for outbound connections and for all connections. When a limit is exceeded, connections are closed until
 * their number is `batch` below that limit.
 */
const maxOutbound = 120
const maxTotal = 270
const batch = 30
/** This many of the newest connections are never closed, because their first request may still be on its way. */
const newest = 40
const checkInterval = 10_000

/** Returns the cost of closing a connection, or Infinity if it must stay open. */
function valueOf ({ streams, direction }: Connection, tags: readonly string[]): number {
  // Keep these connections: libp2p would redial a peer with a keep-alive tag, and closing the connection to a relay
  // ends the reservation there.
  if (tags.some((tag) => /keep-alive|relay/.test(tag))) return Infinity
  if (streams.some(({ protocol }) => protocol.includes('/relay/'))) return Infinity
  // Count only outbound streams as activity. Inbound streams prove nothing, because kubo leaves its streams open.
  const own = streams.filter((stream) => stream.direction === 'outbound' && stream.writeStatus === 'writable')
  if (own.length === 0) return 0
  if (own.some(({ protocol }) => !protocol.includes('/bitswap'))) return Infinity
  // Only Bitswap streams remain. They do not prove that the connection is useful, because a fetch may ask all peers for
  // a block. So prefer the connections that usually carry blocks: inbound connections, over which this node sends
  // blocks, and connections to providers, from which it receives them.
  if (direction === 'inbound') return Infinity
  return tags.includes(providerTag) ? 2 : 1
}

/** Closes the least valuable connections if there are too many, starting with the oldest. */
async function trim (node: TrimmedNode, connections: readonly Connection[], limit: number): Promise<void> {
  if (connections.length <= limit) return
  const older = connections.toSorted((one, other) => one.timeline.open - other.timeline.open).slice(0, -newest)
  const peers = await Promise.all(
    older.map(async ({ remotePeer }) => await node.peerStore.get(remotePeer).catch(() => undefined))
  )
  const unused = older
    .map((connection, at) => ({ connection, value: valueOf(connection, [...peers[at]?.tags.keys() ?? []]) }))
    .filter(({ value }) => value < Infinity)
    .sort((one, other) => one.value - other.value)
  // Unlike `close`, `abort` takes effect at once, so no new request can choose a connection that is closing.
  for (const { connection } of unused.slice(0, connections.length - limit + batch)) {
    connection.abort(new Error('the connection is unused'))
  }
}

/** Keeps the node below its connection limit until the task group stops. */
export function trimConnections (node: TrimmedNode, tasks: TaskGroup): void {
  const name = 'closing unused connections'
  const check = async (): Promise<void> =>
    await tasks.singleFlight(name, async () => {
      await trim(node, node.getConnections().filter(({ direction }) => direction === 'outbound'), maxOutbound)
      await trim(node, node.getConnections(), maxTotal)
    })
  node.addEventListener('connection:open', () => tasks.spawn(name, check))
  tasks.repeat(name, checkInterval, check)
}
