/**
 * DHT servers with fixed routing tables and no traffic of their own, so that one process can run hundreds. As a program,
 * it takes an IP address and the number of servers, and prints the address of one server.
 */
import { identify } from '@libp2p/identify'
import type { Libp2p, Stream } from '@libp2p/interface'
import { noise } from '@libp2p/noise'
import { ping } from '@libp2p/ping'
import { tcp } from '@libp2p/tcp'
import { lpStream } from '@libp2p/utils'
import { yamux } from '@libp2p/yamux'
import { multiaddr } from '@multiformats/multiaddr'
import { createLibp2p } from 'libp2p'
import { dhtProtocol, encodePeer } from '../../../node/ipfs/dht/messages.ts'
import { noiseCrypto } from '../../../node/transport/noise-crypto.ts'
import { shuffled } from '../../../src/base/collections/shuffle.ts'
import { MessageWriter, readCheckedMessage } from '../../../src/base/encoding/protobuf.ts'
import { distance, positionOf, replication } from '../../../src/features/sharing/keyspace.ts'
import { withoutPeer } from '../../../src/network/transport/addresses.ts'
import { ownAddresses } from '../../../src/network/transport/own-addresses.ts'

export interface MockDhtOptions {
  /** Whether the servers are also listed with DNS names, as many real ones are. */
  readonly hasNames?: boolean
  /** The number of records after which a server drops further ones. */
  readonly maxRecords?: number
}

interface Contact {
  readonly position: string
  readonly encoded: Uint8Array
}

const [putValue, getValue, addProvider] = [0, 1, 2]

/** Returns the stream handler of one server. It echoes ADD_PROVIDER and PUT_VALUE. */
function handlerOf (table: readonly Contact[], maxRecords: number): (stream: Stream) => Promise<void> {
  const records = new Map<string, Uint8Array[]>()
  /** The PUT_VALUE request of each key, which also serves as the response to GET_VALUE. */
  const values = new Map<string, Uint8Array>()
  const respond = (request: Uint8Array): Uint8Array => {
    let [type, key] = [0, '']
    const providers: Uint8Array[] = []
    readCheckedMessage(request, (field, reader) => {
      if (field === 1) type = reader.int32()
      if (field === 2) key = positionOf(reader.bytes())
      if (field === 9) providers.push(reader.bytes())
    })
    if (type === putValue) values.set(key, request)
    const value = type === putValue || type === getValue ? values.get(key) : undefined
    if (value !== undefined) return value
    if (type === addProvider) {
      if (records.size < maxRecords) records.set(key, providers)
      return request
    }
    const closer = table.map(({ position, encoded }) => ({ encoded, distance: distance(key, position) }))
      .sort((a, b) => a.distance < b.distance ? -1 : 1).slice(0, replication).map(({ encoded }) => encoded)
    return new MessageWriter().int32(1, type).repeatedBytes(8, closer).repeatedBytes(9, records.get(key) ?? []).finish()
  }
  return async (stream) => {
    const messages = lpStream(stream)
    for (let request; (request = await messages.read().catch(() => undefined)) !== undefined;) {
      await messages.write(respond(request.subarray()))
    }
    await stream.close()
  }
}

export async function startMockDht (
  ip: string,
  count: number,
  { hasNames = false, maxRecords = Infinity }: MockDhtOptions = {}
): Promise<Libp2p[]> {
  const servers: Array<Contact & { readonly node: Libp2p }> = []
  while (servers.length < count) {
    const node = await createLibp2p({
      addresses: { listen: [`/ip4/${ip}/tcp/0`] },
      transports: [tcp()],
      connectionEncrypters: [noise({ crypto: noiseCrypto })],
      streamMuxers: [yamux()],
      connectionMonitor: { enabled: false },
      services: { identify: identify({ runOnConnectionOpen: false }), ping: ping(), ownAddresses: ownAddresses() }
    })
    const name = `server${servers.length}.test`
    const names = hasNames ? [`/dnsaddr/${name}`, `/dns4/${name}/tcp/1`, `/ip4/${ip}/tcp/1/tls/sni/${name}/ws`] : []
    const addresses = [...names, ...node.getMultiaddrs().map(withoutPeer)].map((address) => multiaddr(address))
    servers.push({
      node,
      position: positionOf(node.peerId.toMultihash().bytes),
      encoded: encodePeer(node.peerId, addresses)
    })
  }
  for (const { node, position } of servers) {
    const others = shuffled(servers.filter((other) => other.node !== node), Math.random)
    const buckets = Map.groupBy(others, (other) => distance(position, other.position).toString(2).length)
    await node.handle(
      dhtProtocol,
      handlerOf([...buckets.values()].flatMap((all) => all.slice(0, replication)), maxRecords)
    )
  }
  return servers.map(({ node }) => node)
}

if (import.meta.main) {
  const [ip = '', count] = process.argv.slice(2)
  const [first] = await startMockDht(ip, Number(count), { hasNames: true })
  process.stdout.write(`${first?.getMultiaddrs()[0]}`)
}
