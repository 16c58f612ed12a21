/** The `cluster` section: general settings of the peer. */
import type { Multiaddr } from '@multiformats/multiaddr'
import { multiaddr } from '@multiformats/multiaddr'
import { isListKey } from '../../base/encoding/peer-ids.ts'
import {
  amount,
  count,
  duration,
  field,
  flag,
  hour,
  integer,
  minute,
  optionalDuration,
  optionalFlag,
  optionalList,
  second,
  text
} from '../schema/fields.ts'
import type { SchemaValues } from '../schema/schema.ts'
import { schema } from '../schema/schema.ts'
import { multiaddrList, rateKind, stringsOfMultiaddrs, textList } from '../schema/value-types.ts'

/** Maximum number of previous secrets during a rotation. Each adds a small cost to every connection. */
export const maxPreviousSecrets = 4
// The message must not include the secret.
const secretCheck = (value: string): string | undefined =>
  /^[0-9a-f]{64}$/i.test(value) ? undefined : 'each must be exactly 64 hexadecimal characters (32 bytes)'

const factor = {
  zeroIsDefault: true,
  check: (value: number): string | undefined => value >= -1 ? undefined : 'must be -1 (everywhere) or at least 1'
} as const
const noResourceManager = 'js-libp2p has its own resource limits'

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
function missingPeerIdWarning (addresses: readonly Multiaddr[]): string | undefined {
  const skipped = addresses.filter((address) => !address.getComponents().some((part) => part.name === 'p2p'))
  return skipped.length === 0
    ? undefined
    : `: skipping addresses that do not end in /p2p/<peer ID>: ${skipped.join(', ')}`
}

const secretUrl = text('', {
  extension: true,
  hide: 'when zero',
  zeroIsDefault: true,
  secret: true,
  check: (value) =>
    value === '' || (/^https?:\/\/\S{1,2000}$/i.test(value) && URL.canParse(value))
      ? undefined
      : 'must be a URL that begins with http:// or https://'
})

/** General settings of the peer. This section is required. */
export const clusterSchema = schema({
  /** The name under which other peers and tools display this peer. @default the host name */
  peername: text('', { zeroIsDefault: true }),
  /**
   * A name for the computer on which this peer runs. Where possible, the replicas of a pin are placed on different
   * computers. Only a hash of the name is announced. If it is empty, the computer is identified automatically.
   */
  hostId: text('', { extension: true, hide: 'when zero', zeroIsDefault: true }),
  /**
   * The cluster secret, as 64 hexadecimal characters. Only peers with the same secret can connect. If it is empty, the
   * network is open to anyone.
   */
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
  /**
   * Up to four earlier secrets that the peer still accepts during a [secret
   * rotation](../security.md#change-the-cluster-secret).
   */
  previousSecrets: field(textList, [], {
    extension: true,
    // Ignore an empty environment variable, as for CLUSTER_SECRET. Clearing the list would disconnect peers that still
    // use an old secret.
    zeroIsDefault: true,
    secret: true,
    hide: 'when zero',
    check: (values) =>
      values.length > maxPreviousSecrets
        ? `must contain at most ${maxPreviousSecrets} secrets`
        : values.map(secretCheck).find((reason) => reason !== undefined)
  }),
  /** Whether a Raft peer removes itself from the peerset when it shuts down. No effect with CRDT consensus. */
  leaveOnShutdown: flag(false),
  /**
   * The addresses on which the peer accepts connections from other peers. QUIC addresses are skipped. The WebSocket and
   * WebRTC addresses are for browsers.
   */
  listenMultiaddress: field(
    stringsOfMultiaddrs,
    ['/ip4/0.0.0.0/tcp/9096', '/ip4/0.0.0.0/udp/9096/quic'].map((address) => multiaddr(address)),
    { check: (value) => value.length > 0 ? undefined : 'must contain at least one address' }
  ),
  /**
   * The addresses to [announce](../network.md#announced-addresses) to other peers. If the list is empty, the listen
   * addresses are announced.
   */
  announceMultiaddress: field(stringsOfMultiaddrs, []),
  /** Addresses never to announce: exact addresses, or ranges such as `/ip4/10.0.0.0/ipcidr/8`. */
  noAnnounceMultiaddress: field(stringsOfMultiaddrs, []),
  /** Whether the peer relays connections between peers that cannot reach each other directly. */
  enableRelayHop: flag(true, { whenMissing: false }),
  /**
   * The TCP addresses of the HTTPS [join page](../dashboard.md#invite-a-phone), such as `/ip4/0.0.0.0/tcp/9099`. An
   * empty list disables the page. Changes apply without a restart.
   */
  joinPageMultiaddress: field(stringsOfMultiaddrs, [], {
    extension: true,
    hide: 'when zero',
    zeroIsDefault: true,
    check: (addresses) =>
      addresses.every((address) => /^\/ip[46]\/[^/]+\/tcp\/\d+$/.test(address.toString()))
        ? undefined
        : 'each must be /ip4/…/tcp/… or /ip6/…/tcp/…'
  }),
  /** The PEM certificate file for the join page, and for `/tls/ws` and `/wss` in `listen_multiaddress`, which require it. */
  tlsCertFile: text('', { extension: true, hide: 'when zero', zeroIsDefault: true }),
  /** The PEM private key file for `tls_cert_file`. Set both or neither. */
  tlsKeyFile: text('', { extension: true, hide: 'when zero', zeroIsDefault: true }),
  connectionManager: schema(
    {
      /**
       * The number of connections above which the peer starts to close connections. With the default, a hub of a large
       * cluster accepts 4,096 more.
       */
      highWater: count(400),
      /**
       * The number of connections that remain after closing, at most `high_water`. Peer discovery also stops dialing at
       * this number of connected peers, or, with the default, at 24 in a large cluster.
       */
      lowWater: count(100),
      /** How long a new connection is exempt from being closed because of `high_water`. */
      gracePeriod: duration(2 * minute, { emptyVariable: 'refused' })
    },
    (values) =>
      values.lowWater <= values.highWater
        ? undefined
        : { key: 'low_water', reason: 'must not be greater than high_water' }
  ),
  resourceManager: schema({
    /** In Go, enables the libp2p resource manager. */
    enabled: flag(true, { unused: noResourceManager }),
    /** In Go, the memory limit of libp2p in bytes. */
    memoryLimitBytes: amount(0, { unused: noResourceManager }),
    /** In Go, the maximum number of file descriptors that libp2p uses. */
    fileDescriptorsLimit: amount(0, { unused: noResourceManager })
  }),
  pubsub: schema({
    /** How long gossipsub remembers a message ID, in order to drop duplicates. */
    seenMessagesTtl: duration(30 * minute),
    /** The interval between gossipsub heartbeats, which maintain the mesh and send gossip. */
    heartbeatInterval: duration(10 * second),
    /**
     * Scales the gossipsub mesh: each topic aims for 6 times this many mesh peers. With the default, the mesh is smaller
     * in a large cluster.
     */
    dFactor: count(4),
    /** The number of recent heartbeats whose messages are advertised in gossip. */
    historyGossip: count(2),
    /** The number of heartbeats for which gossipsub caches a message. */
    historyLength: count(6),
    /**
     * Whether the peer sends its own messages to all peers of a topic, instead of only to its mesh peers. With up to 60
     * members, it always does so with its metrics.
     */
    floodPublish: flag(false)
  }),
  /** The timeout for connecting to another peer. Relayed addresses get at least 8 seconds. */
  dialPeerTimeout: duration(3 * second),
  /** The interval at which the peer removes expired pins from the pinset. */
  stateSyncInterval: duration(5 * minute),
  /**
   * The interval at which the peer retries failed pins and unpins, and pins content that is missing from its IPFS node.
   */
  pinRecoverInterval: duration(12 * minute),
  /**
   * The default minimum number of peers for a new pin, which is rejected if fewer are available. -1 means all peers.
   * See [Keep enough copies](../copies.md).
   */
  replicationFactorMin: integer(-1, factor),
  /**
   * The default number of peers to which a new pin is allocated, if they are available. -1 means all peers; either both
   * factors are -1 or neither is.
   */
  replicationFactorMax: integer(-1, factor),
  /**
   * The interval at which the peer publishes its `ping` metric. A ping expires after twice this time, and other peers
   * then consider the peer offline. With the default, the interval grows in a cluster of more than 60 peers.
   */
  monitorPingInterval: duration(15 * second),
  /**
   * The interval at which a Raft peer checks whether it was removed from the peerset, and reconnects to other members.
   * No effect with CRDT consensus.
   */
  peerWatchInterval: duration(5 * second),
  /**
   * The interval between mDNS queries for peers on the local network. `0s` disables mDNS, as does listening only on
   * loopback addresses.
   */
  mdnsInterval: optionalDuration(10 * second),
  /** Whether this peer allocates pins only to trusted peers. Does not affect pins with replication factor -1. */
  pinOnlyOnTrustedPeers: flag(false),
  /** Whether this peer allocates pins only to untrusted peers. Cannot be combined with `pin_only_on_trusted_peers`. */
  pinOnlyOnUntrustedPeers: flag(false),
  /**
   * In Go, false moves the pins of a failed peer as soon as its ping expires. Here, false only turns
   * `replication.repair` on if that key is absent.
   */
  disableRepinning: flag(true, { whenMissing: false }),
  replication: schema({
    /**
     * Whether lost replicas are [replaced](../copies.md#repair) on other peers.
     * @default the opposite of `disable_repinning`
     */
    repair: optionalFlag({ extension: true }),
    /** Whether replicas are moved so that each peer holds a share in proportion to its capacity. Requires `repair`. */
    rebalance: flag(false, { extension: true, hide: 'when zero' }),
    /**
     * How long a holder may be offline before its replicas are replaced, and how long a pin may stay
     * [under-replicated](../copies.md#states) before an alert. It is also the least time for which a replaced
     * [version](../versions.md#retention) is kept.
     */
    gracePeriod: duration(hour, { extension: true, hide: 'at default' }),
    /** The time span over which this peer judges which machines are [steady](../copies.md#machines-that-sleep). */
    availabilityWindow: duration(120 * hour, { extension: true, hide: 'at default' }),
    /** The interval in which the peer reads and hashes all of its pinned content once. `0s` disables scrubbing. */
    scrubInterval: optionalDuration(0, { extension: true, hide: 'at default' })
  }),
  /** The [limit](../setup.md#limit-bandwidth) for the content that this peer sends. At least `100kB/s`. */
  uploadLimit: field(rateKind, 0, { extension: true, hide: 'when zero' }),
  /** The [limit](../setup.md#limit-bandwidth) for the content that this peer receives. At least `100kB/s`. */
  downloadLimit: field(rateKind, 0, { extension: true, hide: 'when zero' }),
  /** The URL to which the peer [sends alerts](../monitoring.md#webhook) and their resolutions. */
  alertWebhookUrl: secretUrl,
  /** The URL that the peer [requests every 20 s](../monitoring.md#heartbeat) while the files are safe. */
  heartbeatUrl: secretUrl,
  /** Whether this trusted server is [often away](../monitoring.md#portable-servers), as a laptop is. */
  portable: flag(false, { extension: true, hide: 'when zero' }),
  /** The public key of the cluster's member list. `join` and `peers manage` set it. Requires CRDT consensus. */
  memberListKey: text('', {
    extension: true,
    hide: 'when zero',
    zeroIsDefault: true,
    check: (value) => value === '' || isListKey(value) ? undefined : 'must be a public key, which begins with 12D3KooW'
  }),
  /**
   * The host names that an API without credentials accepts on loopback, besides `localhost` and IP addresses. Setting
   * this key, even to an empty list, also stops [other websites](../security.md#web-pages) from using such an API.
   * Without it, any web page that you open can read the files.
   * @default no restriction
   */
  allowedApiHosts: optionalList({
    extension: true,
    check: (names) =>
      names?.every((name) => /^[\w.-]+$/.test(name)) === false
        ? 'must list host names, without a scheme, a port or a wildcard'
        : undefined
  }),
  /**
   * The APIs that stay open although the REST API has a password: `ipfsproxy` and `pinsvcapi`. With the embedded store,
   * they otherwise [require that password](../security.md#protect-the-apis). With kubo, they cause a warning.
   * @default none
   */
  openApis: optionalList({
    extension: true,
    check: (names) =>
      names?.every((name) => name === 'ipfsproxy' || name === 'pinsvcapi') === false
        ? 'can list only "ipfsproxy" and "pinsvcapi"'
        : undefined
  }),
  /** Whether pins can be allocated to light peers (browser tabs), whose copies then count as replicas. */
  allowLightPeers: flag(false, { extension: true, hide: 'when zero' }),
  /**
   * Makes the peer a follower: it stores content, rejects requests to change the pinset, and reports only its own pin
   * status. Requires CRDT consensus.
   */
  followerMode: flag(false, { hide: 'when zero' }),
  /** The file in which the peer saves the addresses of known peers. If empty, the file is `peerstore`. */
  peerstoreFile: text('', { hide: 'when zero', zeroIsDefault: true }),
  /** Addresses of peers to connect to at every start. Addresses that do not end in `/p2p/PEER_ID` are skipped. */
  peerAddresses: field(multiaddrList, [], { doubt: missingPeerIdWarning })
}, (values) => {
  if (values.previousSecrets.length > 0 && values.secret === '') {
    return { key: 'previous_secrets', reason: 'cannot be set while cluster.secret is empty' }
  }
  const { replicationFactorMin: min, replicationFactorMax: max } = values
  if ((values.tlsCertFile === '') !== (values.tlsKeyFile === '')) {
    return {
      key: values.tlsCertFile === '' ? 'tls_cert_file' : 'tls_key_file',
      reason: 'tls_cert_file and tls_key_file must be set together'
    }
  }
  if (values.tlsCertFile === '' && values.listenMultiaddress.some(isTls)) {
    return { key: 'tls_cert_file', reason: 'is required for the /tls/ws address in listen_multiaddress' }
  }
  if ((min === -1) !== (max === -1)) {
    return { key: 'replication_factor_min', reason: 'must be -1 if and only if replication_factor_max is -1' }
  }
  if (min > max) return { key: 'replication_factor_min', reason: 'must not be greater than replication_factor_max' }
  if (values.pinOnlyOnTrustedPeers && values.pinOnlyOnUntrustedPeers) {
    return { key: 'pin_only_on_trusted_peers', reason: 'cannot be set together with pin_only_on_untrusted_peers' }
  }
  return undefined
})

export type ClusterConfig = SchemaValues<typeof clusterSchema>
