/**
 * Lists how a Go peer handles each environment variable that is set but empty, as with `VAR: ${UNSET}` in a Compose
 * file. The lists are derived from the Go source code, and test/interop/go-programs/empty-variables.test.ts verifies them against
 * the Go program.
 */
import type { Json, JsonObject } from '../../../src/config/json.ts'

export const secret = '22'.repeat(32)
const peer = '12D3KooWRWTQEAfTUiRJnXDJ3gH6NP7jqgwFYSzrVmwKLMzV4Cay'

const httpApi = {
  http_listen_multiaddress: '/ip4/127.0.0.1/tcp/0',
  read_timeout: '1s',
  read_header_timeout: '7s',
  write_timeout: '2s',
  idle_timeout: '3s',
  max_header_bytes: 5000,
  basic_auth_credentials: { ana: 'x' },
  http_log_file: 'requests.log',
  headers: { 'X-A': ['b'] },
  cors_allowed_origins: ['https://a.example'],
  cors_allowed_methods: ['POST'],
  cors_allowed_headers: ['X-B'],
  cors_exposed_headers: ['X-C'],
  cors_allow_credentials: true,
  cors_max_age: '10m0s'
}

/**
 * A configuration that both pinswarm and the Go implementation accept. It uses non-default values, so that tests can
 * tell a value kept from the file from a default.
 */
export const unusual: JsonObject = {
  cluster: {
    peername: 'alpha',
    secret,
    leave_on_shutdown: false,
    listen_multiaddress: '/ip4/127.0.0.1/tcp/0',
    announce_multiaddress: ['/ip4/127.0.0.1/tcp/1'],
    no_announce_multiaddress: ['/ip4/127.0.0.1/tcp/2'],
    enable_relay_hop: true,
    connection_manager: { high_water: 300, low_water: 90, grace_period: '3m0s' },
    resource_manager: { enabled: true, memory_limit_bytes: 0, file_descriptors_limit: 0 },
    pubsub: {
      seen_messages_ttl: '31m0s',
      heartbeat_interval: '11s',
      d_factor: 5,
      history_gossip: 3,
      history_length: 7,
      flood_publish: false
    },
    dial_peer_timeout: '4s',
    state_sync_interval: '6m0s',
    pin_recover_interval: '13m0s',
    replication_factor_min: 1,
    replication_factor_max: 2,
    monitor_ping_interval: '16s',
    peer_watch_interval: '6s',
    mdns_interval: '0s',
    pin_only_on_trusted_peers: false,
    pin_only_on_untrusted_peers: false,
    disable_repinning: true,
    follower_mode: false,
    peerstore_file: 'others',
    peer_addresses: [`/ip4/127.0.0.1/tcp/1/p2p/${peer}`]
  },
  consensus: {
    crdt: {
      cluster_name: 'other',
      trusted_peers: ['*'],
      batching: { max_batch_size: 10, max_batch_age: '2s', max_queue_size: 60 },
      repair_interval: '2h0m0s',
      rebroadcast_interval: '2m0s',
      peerset_metric: 'pong',
      datastore_namespace: '/d'
    }
  },
  api: {
    ipfsproxy: {
      listen_multiaddress: '/ip4/127.0.0.1/tcp/0',
      node_multiaddress: '/ip4/127.0.0.1/tcp/3',
      log_file: 'proxy.log',
      read_timeout: '1s',
      read_header_timeout: '7s',
      write_timeout: '2s',
      idle_timeout: '3s',
      max_header_bytes: 5000,
      extract_headers_extra: ['X-D'],
      extract_headers_path: '/api/v0/id',
      extract_headers_ttl: '6m0s'
    },
    pinsvcapi: httpApi,
    restapi: httpApi
  },
  ipfs_connector: {
    ipfshttp: {
      node_multiaddress: '/ip4/127.0.0.1/tcp/3',
      connect_swarms_delay: '31s',
      ipfs_request_timeout: '6m0s',
      pin_timeout: '3m0s',
      unpin_timeout: '4h0m0s',
      repogc_timeout: '25h0m0s',
      informer_trigger_interval: 3
    }
  },
  pin_tracker: {
    stateless: {
      max_pin_queue_size: 70,
      concurrent_pins: 11,
      priority_pin_max_age: '25h0m0s',
      priority_pin_max_retries: 6
    }
  },
  monitor: { pubsubmon: { check_interval: '16s' } },
  allocator: { balanced: { allocate_by: ['pinqueue'] } },
  informer: {
    disk: { metric_ttl: '31s', metric_type: 'reposize' },
    pinqueue: { metric_ttl: '31s', weight_bucket_size: 5 },
    tags: { metric_ttl: '31s', tags: { group: 'eu' } }
  },
  observations: {
    metrics: { enable_stats: false, prometheus_endpoint: '/ip4/127.0.0.1/tcp/4', reporting_interval: '31s' },
    tracing: {
      enable_tracing: false,
      jaeger_agent_endpoint: '/ip4/127.0.0.1/udp/5',
      sampling_prob: 0.5,
      service_name: 'mine'
    }
  },
  datastore: { leveldb: { folder: 'pins' } }
}

const under = (prefix: string, names: string): readonly string[] => names.split(' ').map((name) => `${prefix}_${name}`)
const apis = (names: string): readonly string[] => [
  ...under('CLUSTER_RESTAPI', names),
  ...under('CLUSTER_PINSVCAPI', names)
]

/** Variables that are ignored when empty, so the value from the configuration file applies. */
export const kept: readonly string[] = [
  ...under(
    'CLUSTER',
    'PEERNAME DIALPEERTIMEOUT STATESYNCINTERVAL PINRECOVERINTERVAL MONITORPINGINTERVAL PEERWATCHINTERVAL MDNSINTERVAL PEERSTOREFILE PUBSUB_SEENMESSAGESTTL PUBSUB_HEARTBEATINTERVAL'
  ),
  ...under(
    'CLUSTER_CRDT',
    'CLUSTERNAME BATCHING_MAXBATCHAGE REPAIRINTERVAL REBROADCASTINTERVAL PEERSETMETRIC DATASTORENAMESPACE'
  ),
  ...apis(
    'HTTPLISTENMULTIADDRESS SSLCERTFILE SSLKEYFILE READTIMEOUT READHEADERTIMEOUT WRITETIMEOUT IDLETIMEOUT LIBP2PLISTENMULTIADDRESS ID PRIVATEKEY'
  ),
  ...under(
    'CLUSTER_IPFSPROXY',
    'LISTENMULTIADDRESS NODEMULTIADDRESS LOGFILE READTIMEOUT READHEADERTIMEOUT WRITETIMEOUT IDLETIMEOUT EXTRACTHEADERSEXTRA EXTRACTHEADERSPATH EXTRACTHEADERSTTL'
  ),
  ...under('CLUSTER_IPFSHTTP', 'CONNECTSWARMSDELAY IPFSREQUESTTIMEOUT PINTIMEOUT UNPINTIMEOUT REPOGCTIMEOUT'),
  'CLUSTER_STATELESS_PRIORITYPINMAXAGE',
  'CLUSTER_BALANCED_ALLOCATEBY',
  'CLUSTER_TAGS_METRICTTL',
  'CLUSTER_METRICS_REPORTINGINTERVAL',
  'CLUSTER_LEVELDB_FOLDER'
]

/**
 * The variables that clear a configuration value when they are empty. Each maps to the path of its key and the
 * resulting value.
 */
export const emptied: Readonly<Record<string, readonly [key: string, value: Json]>> = {
  CLUSTER_ANNOUNCEMULTIADDRESS: ['cluster.announce_multiaddress', []],
  CLUSTER_NOANNOUNCEMULTIADDRESS: ['cluster.no_announce_multiaddress', []],
  CLUSTER_PEERADDRESSES: ['cluster.peer_addresses', []],
  CLUSTER_CRDT_TRUSTEDPEERS: ['consensus.crdt.trusted_peers', []],
  ...Object.fromEntries(['restapi', 'pinsvcapi'].flatMap((api) =>
    ([
      ['http_log_file', ''],
      ['headers', {}],
      ['cors_allowed_origins', []],
      ['cors_allowed_methods', []],
      ['cors_allowed_headers', []],
      ['cors_exposed_headers', []],
      ['cors_max_age', '0s']
    ] as const).map(([key, value]) =>
      [`CLUSTER_${api.toUpperCase()}_${key.replaceAll('_', '').toUpperCase()}`, [`api.${api}.${key}`, value]] as const
    )
  )),
  CLUSTER_TAGS_TAGS: ['informer.tags.tags', {}],
  CLUSTER_TRACING_SERVICENAME: ['observations.tracing.service_name', '']
}

/** Variables that prevent startup when empty. */
export const refused: readonly string[] = [
  ...under(
    'CLUSTER',
    'LEAVEONSHUTDOWN LISTENMULTIADDRESS ENABLERELAYHOP CONNECTIONMANAGER_HIGHWATER CONNECTIONMANAGER_LOWWATER CONNECTIONMANAGER_GRACEPERIOD RESOURCEMANAGER_ENABLED RESOURCEMANAGER_MEMORYLIMITBYTES RESOURCEMANAGER_FILEDESCRIPTORSLIMIT'
  ),
  ...under(
    'CLUSTER',
    'PUBSUB_DFACTOR PUBSUB_HISTORYGOSSIP PUBSUB_HISTORYLENGTH PUBSUB_FLOODPUBLISH REPLICATIONFACTORMIN REPLICATIONFACTORMAX PINONLYONTRUSTEDPEERS PINONLYONUNTRUSTEDPEERS DISABLEREPINNING FOLLOWERMODE'
  ),
  ...under('CLUSTER_CRDT', 'BATCHING_MAXBATCHSIZE BATCHING_MAXQUEUESIZE'),
  ...apis('MAXHEADERBYTES BASICAUTHCREDENTIALS CORSALLOWCREDENTIALS'),
  ...under('CLUSTER_IPFSPROXY', 'NODEHTTPS MAXHEADERBYTES'),
  ...under('CLUSTER_IPFSHTTP', 'NODEMULTIADDRESS INFORMERTRIGGERINTERVAL UNPINDISABLE'),
  ...under('CLUSTER_STATELESS', 'MAXPINQUEUESIZE CONCURRENTPINS PRIORITYPINMAXRETRIES'),
  'CLUSTER_PUBSUBMON_CHECKINTERVAL',
  ...under('CLUSTER_DISK', 'METRICTTL METRICTYPE'),
  ...under('CLUSTER_PINQUEUE', 'METRICTTL WEIGHTBUCKETSIZE'),
  ...under('CLUSTER_METRICS', 'ENABLESTATS PROMETHEUSENDPOINT'),
  ...under('CLUSTER_TRACING', 'ENABLETRACING JAEGERAGENTENDPOINT SAMPLINGPROB')
]

/**
 * The variables that exist only in pinswarm. When empty, those in `kept` are ignored and those in `refused` prevent
 * startup.
 */
export const pinswarmOnly = {
  kept: [
    'CLUSTER_SECRET',
    'CLUSTER_PREVIOUSSECRETS',
    'CLUSTER_HOSTID',
    'CLUSTER_TLSCERTFILE',
    'CLUSTER_TLSKEYFILE',
    'CLUSTER_JOINPAGEMULTIADDRESS',
    'CLUSTER_ALERTWEBHOOKURL',
    'CLUSTER_HEARTBEATURL',
    'CLUSTER_MEMBERLISTKEY',
    'CLUSTER_TRACING_OTLPENDPOINT',
    'CLUSTER_LEVELDB_LEVELDBOPTIONS',
    'CLUSTER_HELIA_FOLDER',
    'CLUSTER_HELIA_GCINTERVAL',
    'CLUSTER_HELIA_PINTIMEOUT',
    'CLUSTER_REPLICATION_GRACEPERIOD',
    'CLUSTER_REPLICATION_AVAILABILITYWINDOW',
    'CLUSTER_REPLICATION_SCRUBINTERVAL',
    'CLUSTER_IPFSHTTP_NODEAUTHORIZATION',
    'CLUSTER_IPFSPROXY_NODEAUTHORIZATION'
  ],
  refused: [
    'CLUSTER_ALLOWLIGHTPEERS',
    'CLUSTER_PORTABLE',
    ...under('CLUSTER_REPLICATION', 'REPAIR REBALANCE'),
    'CLUSTER_STATELESS_MAXSTORAGE',
    ...under('CLUSTER', 'UPLOADLIMIT DOWNLOADLIMIT'),
    'CLUSTER_LEVELDB_SYNC',
    ...under('CLUSTER_HELIA', 'NETWORK SERVE FORMAT SYNC LETDISKSSLEEP STORAGEMAX INFORMERTRIGGERINTERVAL'),
    ...under('CLUSTER_HELIA', 'FETCH ANNOUNCE ANNOUNCEENTRIES ANNOUNCEGATEWAY DHTSERVER RELAYSERVER')
  ],
  emptied: [
    'CLUSTER_ALLOWEDAPIHOSTS',
    'CLUSTER_OPENAPIS',
    ...under('CLUSTER_HELIA', 'LISTENMULTIADDRESS ANNOUNCEMULTIADDRESS BOOTSTRAP DELEGATEDROUTERS FALLBACKGATEWAYS'),
    'CLUSTER_HELIA_PRIVATEORIGINS'
  ]
} as const
