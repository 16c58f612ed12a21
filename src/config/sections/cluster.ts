/** The `cluster` section: general settings of the peer. */
import type { Multiaddr } from '@multiformats/multiaddr'
import { multiaddr } from '@multiformats/multiaddr'
import {
  amount,
  count,
  duration,
  field,
  flag,
  integer,
  minute,
  optionalDuration,
  second,
  text
} from '../schema/fields.ts'
import type { SchemaValues } from '../schema/schema.ts'
import { schema } from '../schema/schema.ts'
import { multiaddrList, stringsOfMultiaddrs, textList } from '../schema/value-types.ts'

/** Maximum number of previous secrets during a rotation. Each adds a small cost to every connection. */
export const maxPreviousSecrets = 4
// The message must not include the secret.
const secretCheck = (value: string): string | undefined =>
  /^[0-9a-f]{64}$/i.test(value) ? undefined : 'each must be exactly 64 hexadecimal characters (32 bytes)'

const factor = {
  zeroIsDefault: true,
  check: (value: number): string | undefined => value >= -1 ? undefined : 'must be -1 (everywhere) or at least 1'
} as const
const goOnly = 'js-libp2p limits itself'

/**
 * Default listen addresses for browsers: WebSocket for pages on localhost or behind TLS, and webrtc-direct for HTTPS
 * pages anywhere.
 */
export const browserListen = ['/ip4/0.0.0.0/tcp/9098/ws', '/ip4/0.0.0.0/udp/9098/webrtc-direct'].map((address) =>
  multiaddr(address)
)

const isTls = (address: Multiaddr): boolean =>
  address.getComponents().some(({ name }) => name === 'tls' || name === 'wss')

/**
 * Returns a warning for addresses without a peer ID. They cannot be dialed and are skipped, as in the Go
 * implementation.
 */
function withoutPeer (addresses: readonly Multiaddr[]): string | undefined {
  const passed = addresses.filter((address) => !address.getComponents().some((part) => part.name === 'p2p'))
  return passed.length === 0
    ? undefined
    : `: passed over, since ${passed.length === 1 ? 'it does' : 'they do'} not end in /p2p/<peer ID>: ${
      passed.join(', ')
    }`
}

export const clusterSchema = schema({
  peername: text('', { zeroIsDefault: true }),
  secret: text('', {
    zeroIsDefault: true,
    secret: true,
    // The message must not include the secret.
    check: (value) =>
      value === '' || /^[0-9a-f]{64}$/i.test(value)
        ? undefined
        : `must be exactly 64 hexadecimal characters (32 bytes); it has ${value.length} characters${
          /^[0-9a-f]*$/i.test(value) ? '' : ', not all of them hexadecimal'
        }`
  }),
  previousSecrets: field(textList, [], {
    extension: true,
    // Ignore an empty environment variable, as for CLUSTER_SECRET. Clearing the list would disconnect peers that still
    // use an old secret.
    zeroIsDefault: true,
    secret: true,
    hide: 'when zero',
    check: (values) =>
      values.length > maxPreviousSecrets
        ? `must be at most ${maxPreviousSecrets}`
        : values.map(secretCheck).find((refused) => refused !== undefined)
  }),
  leaveOnShutdown: flag(false),
  listenMultiaddress: field(
    stringsOfMultiaddrs,
    ['/ip4/0.0.0.0/tcp/9096', '/ip4/0.0.0.0/udp/9096/quic'].map((address) => multiaddr(address)),
    { check: (value) => value.length > 0 ? undefined : 'must name at least one address' }
  ),
  announceMultiaddress: field(stringsOfMultiaddrs, []),
  noAnnounceMultiaddress: field(stringsOfMultiaddrs, []),
  enableRelayHop: flag(true, { whenMissing: false }),
  tlsCertFile: text('', { extension: true, hide: 'when zero', zeroIsDefault: true }),
  tlsKeyFile: text('', { extension: true, hide: 'when zero', zeroIsDefault: true }),
  connectionManager: schema(
    { highWater: count(400), lowWater: count(100), gracePeriod: duration(2 * minute, { emptyVariable: 'refused' }) },
    (values) =>
      values.lowWater <= values.highWater
        ? undefined
        : { key: 'low_water', reason: 'must not be greater than high_water' }
  ),
  resourceManager: schema({
    enabled: flag(true, { unused: goOnly }),
    memoryLimitBytes: amount(0, { unused: goOnly }),
    fileDescriptorsLimit: amount(0, { unused: goOnly })
  }),
  pubsub: schema({
    seenMessagesTtl: duration(30 * minute),
    heartbeatInterval: duration(10 * second),
    dFactor: count(4),
    historyGossip: count(2),
    historyLength: count(6),
    floodPublish: flag(false)
  }),
  dialPeerTimeout: duration(3 * second),
  stateSyncInterval: duration(5 * minute),
  pinRecoverInterval: duration(12 * minute),
  replicationFactorMin: integer(-1, factor),
  replicationFactorMax: integer(-1, factor),
  monitorPingInterval: duration(15 * second),
  peerWatchInterval: duration(5 * second),
  mdnsInterval: optionalDuration(10 * second),
  pinOnlyOnTrustedPeers: flag(false),
  pinOnlyOnUntrustedPeers: flag(false),
  disableRepinning: flag(true, { whenMissing: false }),
  allowLightPeers: flag(false, { extension: true, hide: 'when zero' }),
  followerMode: flag(false, { hide: 'when zero' }),
  peerstoreFile: text('', { hide: 'when zero', zeroIsDefault: true }),
  peerAddresses: field(multiaddrList, [], { doubt: withoutPeer })
}, (values) => {
  if (values.previousSecrets.length > 0 && values.secret === '') {
    return { key: 'previous_secrets', reason: 'cannot be set without secret' }
  }
  const { replicationFactorMin: min, replicationFactorMax: max } = values
  if ((values.tlsCertFile === '') !== (values.tlsKeyFile === '')) {
    return {
      key: values.tlsCertFile === '' ? 'tls_cert_file' : 'tls_key_file',
      reason: 'tls_cert_file and tls_key_file must be set together'
    }
  }
  if (values.tlsCertFile === '' && values.listenMultiaddress.some(isTls)) {
    return { key: 'tls_cert_file', reason: 'is needed for the /tls/ws address in listen_multiaddress' }
  }
  if ((min === -1) !== (max === -1)) {
    return { key: 'replication_factor_min', reason: 'must be -1 exactly when replication_factor_max is' }
  }
  if (min > max) return { key: 'replication_factor_min', reason: 'must not be greater than replication_factor_max' }
  if (values.pinOnlyOnTrustedPeers && values.pinOnlyOnUntrustedPeers) {
    return { key: 'pin_only_on_trusted_peers', reason: 'cannot be set together with pin_only_on_untrusted_peers' }
  }
  return undefined
})

export type ClusterConfig = SchemaValues<typeof clusterSchema>
