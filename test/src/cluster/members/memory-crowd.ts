/** Simulates the many members of a large cluster on the in-memory network. They publish metrics and respond to calls. */
import { generateKeyPairFromSeed } from '@libp2p/crypto/keys'
import type { PeerId } from '@libp2p/interface'
import { peerIdFromPrivateKey } from '@libp2p/peer-id'
import { onTestFinished } from 'vitest'
import { TaskGroup } from '../../../../src/base/async/task-group.ts'
import { silentLogger } from '../../../../src/base/component.ts'
import { version } from '../../../../src/base/version.ts'
import { encodeMetric } from '../../../../src/network/monitor/metric-codec.ts'
import { nanoseconds } from '../../../../src/network/monitor/metric-store.ts'
import { paceOf } from '../../../../src/network/monitor/pace.ts'
import { encodePingValue } from '../../../../src/network/monitor/ping-value.ts'
import { metricsTopic } from '../../../../src/network/monitor/pubsub-monitor.ts'
import type { RpcHandlers } from '../../../../src/network/rpc/rpc.ts'
import { serveRpc } from '../../../../src/network/rpc/server.ts'
import type { Transport } from '../../../../src/network/transport/transport.ts'
import { testMetric } from '../../../contract/values.ts'
import type { Member, TestCluster } from '../test-cluster.ts'

const values = { freespace: '1000000000', 'tag:group': 'default' } as const

export class MemoryCrowd {
  readonly members: Transport[] = []
  /** The callers of the members, with one entry for each call. */
  readonly callers: string[] = []
  /** The IDs of the members that have received an upload. */
  readonly receivers = new Set<string>()
  readonly #cluster: TestCluster
  readonly #tasks: TaskGroup
  readonly #dead = new Set<Transport>()

  constructor (cluster: TestCluster) {
    this.#cluster = cluster
    this.#tasks = new TaskGroup({ clock: cluster.clock })
    onTestFinished(async () => await this.#tasks.stop())
  }

  /**
   * Adds members that connect to `hubs`, and that publish at the pace of a cluster of their number. With `isFull`, they
   * announce no free space.
   */
  async join (count: number, hubs: readonly Member[], isFull = false): Promise<readonly Transport[]> {
    const { network, clock } = this.#cluster
    for (let index = 0; index < count; index++) {
      const seed = new Uint8Array(32).fill(7)
      new DataView(seed.buffer).setUint16(0, this.members.length)
      const key = await generateKeyPairFromSeed('Ed25519', seed)
      const transport = network.join(peerIdFromPrivateKey(key), key)
      this.members.push(transport)
      await transport.start()
      const handlers = this.#handlers(transport.peerId)
      await serveRpc({ transport, handlers, trust: { isTrusted: () => true }, logger: silentLogger, clock })
      for (const { id } of hubs) await transport.connect(id)
      for (const name of ['ping', 'tag:group', ...isFull ? [] : ['freespace'] as const] as const) {
        const { interval, ttl } = paceOf(name, count)
        await this.publish(transport, name, ttl)
        // The first delay spreads the members over the interval.
        const delays = [interval * (index + 1) / count]
        this.#tasks.repeat(name, () => delays.pop() ?? interval, async () => {
          if (!this.#dead.has(transport)) await this.publish(transport, name, ttl)
        })
      }
    }
    return this.members.slice(-count)
  }

  async publish ({ peerId, pubsub }: Transport, name: 'ping' | keyof typeof values, ttl: number): Promise<void> {
    const value = name === 'ping'
      ? encodePingValue({ peerName: 'member', ipfsAddresses: [], instance: 'one', life: ttl, verifies: true })
      : values[name]
    const expire = nanoseconds(this.#cluster.clock.now() + ttl)
    const fields = {
      value,
      expire,
      weight: name === 'freespace' ? BigInt(value) : 0n,
      partitionable: name === 'tag:group'
    }
    await pubsub.publish(metricsTopic, encodeMetric(testMetric(name, peerId, fields)))
  }

  /** Makes members stop publishing. Their connections stay open. */
  mute (members: readonly Transport[]): void {
    for (const member of members) this.#dead.add(member)
  }

  async kill (members: readonly Transport[]): Promise<void> {
    this.mute(members)
    for (const member of members) await member.stop()
  }

  #handlers (self: PeerId): RpcHandlers {
    const { callers, receivers } = this
    return {
      'Cluster.Version': async () => version,
      'PinTracker.StatusAll': async function* (_, { caller }) {
        callers.push(caller.toString())
        yield* []
      },
      'IPFSConnector.BlockStream': async function* (blocks) {
        for await (const _ of blocks) receivers.add(self.toString())
        yield* []
      }
    }
  }
}
