/** The facts that a member reports about itself, and its metrics. */
import { generateKeyPair } from '@libp2p/crypto/keys'
import type { PeerId } from '@libp2p/interface'
import { peerIdFromPrivateKey } from '@libp2p/peer-id'
import { type Multiaddr, multiaddr } from '@multiformats/multiaddr'
import { randomBytes, randomInt } from 'node:crypto'
import { encodeMetric } from '../../../src/network/monitor/metric-codec.ts'
import type { LogPosition } from '../../../src/network/monitor/metric.ts'
import { regularTtl } from '../../../src/network/monitor/pace.ts'
import { encodePingValue } from '../../../src/network/monitor/ping-value.ts'

export interface Profile {
  readonly id: PeerId
  readonly name: string
  readonly instance: string
  readonly host: string
  /** The size of the member's disk, in bytes. */
  readonly capacity: number
  readonly ipfsId: PeerId
  readonly ipfsAddresses: readonly Multiaddr[]
}

/** A member with IPFS addresses claims to use kubo. The addresses are closed ports on loopback. */
export async function createProfile (id: PeerId, index: number, addressCount: number): Promise<Profile> {
  const ipfsId = addressCount === 0 ? id : peerIdFromPrivateKey(await generateKeyPair('Ed25519'))
  const addressAt = (at: number): Multiaddr =>
    multiaddr(
      `/ip4/127.${100 + (index >> 8)}.${index & 255}.${1 + at % 250}/${
        at % 2 === 0 ? 'tcp/1' : 'udp/1/quic-v1'
      }/p2p/${ipfsId.toString()}`
    )
  return {
    id,
    name: `member-${index}`,
    instance: randomBytes(7).toString('hex'),
    host: randomBytes(8).toString('hex'),
    capacity: randomInt(1000, 4000) * 1e9,
    ipfsId,
    ipfsAddresses: Array.from({ length: addressCount }, (_, at) => addressAt(at))
  }
}

export const metricNames = ['ping', 'freespace', 'pinqueue', 'tag:group'] as const
export type MetricName = typeof metricNames[number]

export interface MemberState {
  readonly freeBytes: number
  readonly position: LogPosition | undefined
}

function valueOf (name: MetricName, ttl: number, profile: Profile, { freeBytes, position }: MemberState): string {
  if (name !== 'ping') return { freespace: String(freeBytes), pinqueue: '0', 'tag:group': 'default' }[name]
  const { name: peerName, ipfsId, ipfsAddresses, instance, host } = profile
  return encodePingValue({
    peerName,
    ipfsId,
    ipfsAddresses,
    instance,
    host,
    position,
    life: ttl === regularTtl ? undefined : ttl,
    verifies: true,
    kubo: ipfsAddresses.length > 0
  })
}

/** Encodes a metric that expires in `ttl` ms. */
export const encodeMetricOf = (name: MetricName, ttl: number, profile: Profile, state: MemberState): Uint8Array =>
  encodeMetric({
    name,
    peer: profile.id,
    value: valueOf(name, ttl, profile, state),
    expire: BigInt(Date.now() + ttl) * 1_000_000n,
    valid: true,
    weight: name === 'freespace' ? BigInt(state.freeBytes) : 0n,
    partitionable: name === 'tag:group',
    receivedAt: 0n
  })
