import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import type { Config } from '../../../src/config/config.ts'
import { defaultConfig } from '../../../src/config/config.ts'
import { decodeConfig, readConfig } from '../../../src/config/decode.ts'
import { configText, encodeConfig } from '../../../src/config/encode.ts'
import { applyEnvironment } from '../../../src/config/environment.ts'
import type { Json, JsonObject } from '../../../src/config/json.ts'
import { findingText } from '../../../src/config/schema/diagnostics.ts'
import { isSynced } from '../../../src/config/sections/datastore.ts'
import goCrdt from '../../vectors/ctl/service-crdt.json' with { type: 'json' }
import goRaft from '../../vectors/ctl/service-raft.json' with { type: 'json' }

const secret = '22'.repeat(32)
const go = goCrdt as JsonObject
const read = (document: Json): { readonly config: Config, readonly warnings: readonly string[] } => {
  const warnings: string[] = []
  return { config: decodeConfig(document, { peername: 'host', warn: (message) => warnings.push(message) }), warnings }
}
const fresh = (ipfs: 'ipfshttp' | 'helia' = 'ipfshttp'): JsonObject =>
  encodeConfig(defaultConfig({ peername: 'alpha', secret, ipfs }))
/** Returns the default document with the value at a dotted path replaced. Undefined removes the key. */
const set = (path: string, value: Json | undefined, document: JsonObject = fresh()): JsonObject => {
  const [head = '', ...rest] = path.split('.')
  const inner = document[head]
  const next = rest.length === 0 ? value : set(rest.join('.'), value, (inner ?? {}) as JsonObject)
  return next === undefined
    ? Object.fromEntries(Object.entries(document).filter(([key]) => key !== head))
    : { ...document, [head]: next }
}
const errorFor = (path: string, value: Json | undefined): string => {
  try {
    read(set(path, value))
  } catch (error) {
    return (error as Error).message
  }
  return 'accepted'
}

describe('service.json', () => {
  test('writes cluster.replication only if one of its keys is set', () => {
    expect(fresh()['cluster']).not.toHaveProperty('replication')
    expect(read(fresh()).config.cluster.replication).toEqual({
      rebalance: false,
      gracePeriod: 3_600_000,
      availabilityWindow: 432_000_000,
      scrubInterval: 0
    })
    const { config } = read(set('cluster.replication.scrub_interval', '30d'))
    expect(encodeConfig(config)['cluster']).toHaveProperty('replication', { scrub_interval: '720h0m0s' })
    expect(errorFor('cluster.replication.grace_period', '0s')).toContain('must be greater than zero')
  })

  test('reads a file written by the Go implementation and writes it back byte for byte', () => {
    const { config, warnings } = read(go)
    expect(configText(encodeConfig(config, go))).toBe(JSON.stringify(goCrdt, null, 2))
    expect(warnings).toEqual([
      'datastore.pebble is not used: this machine stores its state in LevelDB, in the folder "leveldb". The section is kept in the file'
    ])
  })

  test('writes default sections with the same keys, order and values as the Go implementation', () => {
    const defaults = fresh()
    const { peer_addresses: addresses, ...first } = goCrdt.cluster
    for (const name of [
      'cluster',
      'consensus',
      'ipfs_connector',
      'pin_tracker',
      'monitor',
      'allocator',
      'informer',
      'observations',
      'api'
    ]) {
      const expected = name === 'cluster'
        ? { ...first, peername: 'alpha', allowed_api_hosts: [], peer_addresses: addresses }
        : go[name]
      expect(JSON.stringify(defaults[name]), name).toBe(JSON.stringify(expected))
    }
    expect(Object.keys(defaults)).toEqual(Object.keys(goCrdt))
    expect(read(defaults).warnings).toEqual([])
    expect(read(defaults).config).toEqual(defaultConfig({ peername: 'alpha', secret, ipfs: 'ipfshttp' }))
  })

  test('adds browser listeners for the embedded store, and uses the Go default listeners with kubo', () => {
    const listens = (ipfs: 'ipfshttp' | 'helia'): readonly string[] =>
      defaultConfig({ peername: 'alpha', secret, ipfs }).cluster.listenMultiaddress.map(String)
    expect(listens('ipfshttp')).toEqual(['/ip4/0.0.0.0/tcp/9096', '/ip4/0.0.0.0/udp/9096/quic'])
    expect(listens('helia')).toEqual([
      ...listens('ipfshttp'),
      '/ip4/0.0.0.0/tcp/9098/ws',
      '/ip4/0.0.0.0/udp/9098/webrtc-direct'
    ])
  })

  test("fsyncs datastore writes unless `sync` is false or Go's `no_sync` option is true", () => {
    const synced = (leveldb: Json): boolean =>
      isSynced(read(set('datastore.leveldb', leveldb)).config.datastore.leveldb)
    expect([synced({}), synced({ sync: true }), synced({ leveldb_options: { no_sync: false } })]).toEqual([
      true,
      true,
      true
    ])
    expect([
      synced({ sync: false }),
      synced({ leveldb_options: { no_sync: true } }),
      synced({ sync: true, leveldb_options: { NO_SYNC: true } })
    ]).toEqual([false, false, false])
    expect(read(set('datastore.leveldb', { leveldb_options: { no_sync: true } })).warnings).toEqual([])
    expect(read(set('datastore.leveldb', { leveldb_options: { no_sync: true, write_buffer: 1 } })).warnings).toEqual([
      expect.stringContaining('except no_sync')
    ])
    expect(errorFor('datastore.leveldb.leveldb_options', { no_sync: 'yes' })).toBe(
      'datastore.leveldb.leveldb_options: no_sync: expected true or false'
    )
    expect(errorFor('datastore.leveldb.sync', 'yes')).toContain('datastore.leveldb.sync')
    const off = applyEnvironment(fresh('helia'), { CLUSTER_LEVELDB_SYNC: 'false', CLUSTER_HELIA_SYNC: 'false' })
    expect(read(off).config).toMatchObject({
      datastore: { leveldb: { sync: false } },
      ipfsConnector: { helia: { sync: false } }
    })
    expect(encodeConfig(read(off).config)).toMatchObject({ datastore: { leveldb: { sync: false } } })
  })

  test('accepts the Helia connector instead of kubo, but not both', () => {
    const { config, warnings } = read(fresh('helia'))
    expect(warnings).toEqual([])
    expect(config.ipfsConnector).toMatchObject({ kind: 'helia', helia: { network: 'private', storageMax: 10e9 } })
    expect(errorFor('ipfs_connector.helia', {})).toBe(
      'ipfs_connector: exactly one of ipfshttp and helia must be configured: remove the other section'
    )
    expect(errorFor('ipfs_connector', { helia: { network: 'secret' } })).toBe(
      'ipfs_connector.helia.network: must be "private" or "public"'
    )
  })

  test('names the key of an invalid value in the error', () => {
    expect(errorFor('cluster.secret', 'zz')).toBe(
      'cluster.secret: must be exactly 64 hexadecimal characters (32 bytes); it has 2 characters, not all of them hexadecimal'
    )
    expect(errorFor('cluster.peername', 5)).toBe('cluster.peername: expected a string, found a number')
    expect(errorFor('cluster.connection_manager.low_water', 500)).toBe(
      'cluster.connection_manager.low_water: must not be greater than high_water'
    )
    expect(errorFor('cluster.connection_manager.grace_period', '0s')).toBe(
      'cluster.connection_manager.grace_period: must be greater than zero'
    )
    expect(errorFor('cluster.dial_peer_timeout', '3 seconds')).toBe(
      'cluster.dial_peer_timeout: "3 seconds" is not a duration such as "1m30s"'
    )
    expect(errorFor('cluster.dial_peer_timeout', 3)).toBe(
      'cluster.dial_peer_timeout: expected a duration such as "1m30s", found a number'
    )
    expect(errorFor('cluster.listen_multiaddress', [])).toBe(
      'cluster.listen_multiaddress: must contain at least one address'
    )
    expect(errorFor('cluster.listen_multiaddress', 'localhost:9096')).toMatch(
      /^cluster\.listen_multiaddress: "localhost:9096" is not a multiaddress/
    )
    expect(errorFor('cluster.peer_addresses', ['here'])).toMatch(
      /^cluster\.peer_addresses: "here" is not a multiaddress/
    )
    expect(errorFor('cluster.replication_factor_min', 2)).toMatch(
      /^cluster\.replication_factor_min: must be -1 if and only if/
    )
    expect(errorFor('cluster.replication_factor_max', -2)).toMatch(
      /^cluster\.replication_factor_max: must be -1 \(everywhere\)/
    )
    expect(errorFor('cluster.disable_repinning', 'yes')).toBe(
      'cluster.disable_repinning: expected true or false, found a string'
    )
    expect(errorFor('consensus.crdt.trusted_peers', ['Qm'])).toBe('consensus.crdt.trusted_peers: "Qm" is not a peer ID')
    expect(errorFor('api.restapi.max_header_bytes', 100)).toBe('api.restapi.max_header_bytes: must be at least 4096')
    expect(errorFor('api.restapi.basic_auth_credentials', {})).toMatch(/^api\.restapi\.basic_auth_credentials: /)
    expect(errorFor('api.restapi.headers', { 'X-Good': ['a'], 'X Bad': ['b'] })).toBe(
      'api.restapi.headers: "X Bad" is not a valid header name'
    )
    expect(errorFor('api.restapi.ssl_cert_file', 'cert.pem')).toMatch(/^api\.restapi\.ssl_key_file: /)
    expect(errorFor('ipfs_connector.ipfshttp.node_multiaddress', undefined)).toBe(
      'ipfs_connector.ipfshttp.node_multiaddress: the key is missing'
    )
    expect(errorFor('informer.disk.metric_type', 'bytes')).toBe(
      'informer.disk.metric_type: must be "freespace" or "reposize"'
    )
    expect(errorFor('informer', undefined)).toBe('informer: no informers are passed')
    expect(errorFor('monitor.pubsubmon', {})).toBe('monitor.pubsubmon.check_interval: the key is missing')
    expect(errorFor('consensus', {})).toMatch(/^consensus: could not determine the consensus component/)
    expect(errorFor('datastore', {})).toMatch(/^datastore: unknown datastore/)
    expect(errorFor('datastore.pebble', {})).toMatch(/^datastore: unknown datastore/)
    expect(errorFor('api', [])).toBe('api: expected an object, found a list')
    expect(errorFor('cluster', undefined)).toBe('cluster: the section is missing')
  })

  test('round-trips the Go Raft section and rejects the same values as the Go implementation', () => {
    const withRaft = (raft: JsonObject): ReturnType<typeof decodeConfig> =>
      decodeConfig({ ...goRaft, consensus: { raft } }, { peername: '', warn: () => {} })
    const written = encodeConfig(withRaft(goRaft.consensus.raft))
    expect([JSON.stringify(written['consensus']), written['datastore']]).toEqual([
      JSON.stringify(goRaft.consensus),
      undefined
    ])
    expect(withRaft({}).consensus.raft).toMatchObject({ commitRetries: 0, trailingLogs: 10_240 })
    for (
      const [key, value] of [
        ['election_timeout', '500ms'],
        ['leader_lease_timeout', '2s'],
        ['max_append_entries', 1025]
      ] as const
    ) {
      expect(() => withRaft({ [key]: value })).toThrow(`consensus.raft.${key}: must`)
    }
    expect(() => read({ ...goRaft, cluster: { ...goRaft.cluster, follower_mode: true } })).toThrow(
      'followers need CRDT'
    )
  })

  test('reports all invalid values in one error', () => {
    const message = errorFor('cluster', {
      secret,
      dial_peer_timeout: 3,
      replication_factor_min: -5,
      mdns_interval: 'soon'
    })
    expect(message.split('; ').map((part) => part.split(':')[0])).toEqual([
      'cluster.dial_peer_timeout',
      'cluster.replication_factor_min',
      'cluster.mdns_interval'
    ])
  })

  test('warns about a peer address without a peer ID and skips it, as the Go implementation does', () => {
    const [known, unknown] = [
      '/ip4/1.2.3.4/tcp/1/p2p/12D3KooWK99VoVxNE7XzyBwXEzW7xhK7Gpv85r9F3V3fyKSUKPH5',
      '/ip4/1.2.3.4/tcp/2'
    ]
    const document = set('cluster.peer_addresses', [known, unknown])
    const { config, warnings } = read(document)
    expect(warnings).toEqual([
      `cluster.peer_addresses: skipping addresses that do not end in /p2p/<peer ID>: ${unknown}`
    ])
    expect(encodeConfig(config, document)).toEqual(document)
  })

  test('never includes the secret or a password in an error message', () => {
    const hidden = 'a1'.repeat(31) + 'xy'
    expect(errorFor('cluster.secret', hidden)).not.toContain('a1a1')
    expect(errorFor('api.restapi.basic_auth_credentials', { user: ['hunter2'] })).not.toContain('hunter2')
  })

  test('validates the metrics and tracing sections', () => {
    expect(errorFor('observations.metrics', { enable_stats: true })).toBe(
      'observations.metrics.prometheus_endpoint: the key is missing'
    )
    expect(errorFor('observations.metrics.enable_stats', 'yes')).toBe(
      'observations.metrics.enable_stats: expected true or false, found a string'
    )
    expect(errorFor('observations.metrics.prometheus_endpoint', '127.0.0.1:8888')).toMatch(
      /^observations\.metrics\.prometheus_endpoint: "127\.0\.0\.1:8888" is not a multiaddress/
    )
    expect(errorFor('observations.metrics.reporting_interval', '-1s')).toBe(
      'observations.metrics.reporting_interval: must not be negative'
    )
    expect(errorFor('observations.tracing', {})).toBe('observations.tracing.jaeger_agent_endpoint: the key is missing')
    expect(errorFor('observations.tracing.sampling_prob', '0.3')).toBe(
      'observations.tracing.sampling_prob: expected a number, found a string'
    )
    expect(errorFor('observations.tracing.sampling_prob', -0.1)).toBe(
      'observations.tracing.sampling_prob: must not be negative'
    )
    const document = set(
      'observations.tracing.enable_tracing',
      true,
      set('observations.tracing.sampling_prob', 0.125, set('observations.metrics.reporting_interval', '5s'))
    )
    const { config, warnings } = read(document)
    expect(warnings).toEqual([
      'observations.metrics.reporting_interval has no effect: metrics are collected at scrape time'
    ])
    expect(encodeConfig(config, document)).toEqual(document)
    expect(config.observations.tracing).toMatchObject({
      enableTracing: true,
      samplingProb: 0.125,
      otlpEndpoint: 'http://127.0.0.1:4318'
    })
    expect(read(set('observations.tracing.jaeger_agent_endpoint', '/ip4/127.0.0.1/udp/1')).warnings).toEqual([
      'observations.tracing.jaeger_agent_endpoint has no effect: traces go to otlp_endpoint, and Jaeger also accepts OTLP'
    ])
    const elsewhere = set('observations.tracing.otlp_endpoint', 'https://collector.example:4318/v1/traces')
    expect(encodeConfig(read(elsewhere).config, elsewhere)).toEqual(elsewhere)
    expect(read(set('observations.tracing.otlp_endpoint', '')).config.observations.tracing.otlpEndpoint).toBe(
      'http://127.0.0.1:4318'
    )
    for (const wrong of ['127.0.0.1:4318', '/ip4/127.0.0.1/tcp/4318', 'grpc://127.0.0.1:4317', 'http://']) {
      expect(errorFor('observations.tracing.otlp_endpoint', wrong)).toMatch(
        /^observations\.tracing\.otlp_endpoint: must be/
      )
    }
    expect(errorFor('observations.tracing.otlp_endpoint', 'http://ana:hunter2@127.0.0.1:4318')).toMatch(
      /^observations\.tracing\.otlp_endpoint: must not contain a user name or password(?!.*hunter2)/
    )
    expect(read(set('observations', undefined)).config.observations).toEqual(read(fresh()).config.observations)
  })

  test('applies fallback values for absent, empty and zero keys', () => {
    const { config } = read({
      cluster: { secret, replication_factor_min: 0, state_sync_interval: '' },
      consensus: { crdt: {} },
      informer: { disk: { metric_ttl: '10s', metric_type: 'reposize' }, tags: null },
      datastore: { badger: {} },
      api: { restapi: {} }
    })
    expect(config.cluster).toMatchObject({
      peername: 'host',
      replicationFactorMin: -1,
      stateSyncInterval: 300_000,
      disableRepinning: false,
      enableRelayHop: false
    })
    expect(config.consensus.crdt.trustedPeers).toEqual([])
    expect(config.allocator.balanced.allocateBy).toEqual(['freespace'])
    expect(config.informer).toEqual({
      disk: { metricTtl: 10_000, metricType: 'reposize' },
      pinqueue: undefined,
      tags: undefined
    })
    expect(config.api.restapi).toMatchObject({
      corsAllowedOrigins: [],
      corsAllowCredentials: false,
      maxHeaderBytes: 4096
    })
    expect(config.ipfsConnector.kind).toBe('ipfshttp')
    expect(read(set('api', undefined)).config.api.restapi).toBeUndefined()
    for (const value of [undefined, '']) {
      expect(String(read(set('api.ipfsproxy.node_multiaddress', value)).config.api.ipfsproxy?.nodeMultiaddress)).toBe(
        '/ip4/127.0.0.1/tcp/5001'
      )
    }
    expect(errorFor('ipfs_connector.ipfshttp.node_multiaddress', '')).toBe(
      'ipfs_connector.ipfshttp.node_multiaddress: expected a multiaddress, found an empty string'
    )
  })

  test('warns once about unknown keys, unknown sections and unused keys, and preserves them', () => {
    const document = set(
      'cluster.resource_manager.memory_limit_bytes',
      5,
      set(
        'cluster.colour',
        'red',
        set('api.soap', { a: 1 }, set('informer.numpin', { b: 2 }, set('extra', { c: [3] })))
      )
    )
    const { config, warnings } = read(document)
    expect(warnings.toSorted()).toEqual([
      'api.soap is not a known component: ignored, and kept in the file',
      'cluster.colour is not a known key: ignored, and kept in the file',
      'cluster.resource_manager.memory_limit_bytes has no effect: js-libp2p has its own resource limits',
      'extra is not a known section: ignored, and kept in the file',
      'informer.numpin is not supported: ignored, and kept in the file'
    ])
    const written = encodeConfig(config, document)
    expect(written).toEqual(document)
  })

  test('handles a component named after an Object.prototype property', () => {
    const document = set('api.constructor', { a: 1 })
    const { config, document: complete, findings } = readConfig(document, {}, { peername: 'host' })
    expect(findings.all.map(findingText)).toEqual([
      'api.constructor is not a known component: ignored, and kept in the file'
    ])
    expect(encodeConfig(config, complete)).toEqual(document)
  })

  test('matches keys case-insensitively', () => {
    const { config, warnings } = read(
      set('cluster', {
        Secret: secret,
        PeerName: 'x',
        Disable_Repinning: true,
        Connection_Manager: { HIGH_WATER: 7, low_water: 6 }
      })
    )
    expect(warnings).toEqual([])
    expect(config.cluster).toMatchObject({ secret, peername: 'x', connectionManager: { highWater: 7, lowWater: 6 } })
  })

  test('escapes HTML characters in strings as the Go implementation does', () => {
    expect(configText({ a: '<b>&' })).toBe('{\n  "a": "\\u003cb\\u003e\\u0026"\n}')
  })

  test('returns a configuration or throws InvalidConfigError for any JSON input', async () => {
    await fc.assert(
      fc.property(
        fc.constantFrom(
          'cluster',
          'cluster.pubsub',
          'cluster.listen_multiaddress',
          'consensus.crdt',
          'consensus.crdt.trusted_peers',
          'api.restapi',
          'api.restapi.headers',
          'ipfs_connector',
          'informer.tags',
          'informer.tags.tags',
          'datastore',
          'allocator',
          'pin_tracker.stateless',
          'observations',
          'observations.metrics',
          'observations.tracing.sampling_prob'
        ),
        fc.jsonValue(),
        (path, value) => {
          try {
            read(set(path, value as Json))
          } catch (error) {
            expect((error as Error).name).toBe('InvalidConfigError')
          }
        }
      ),
      { numRuns: 500 }
    )
  })

  test('round-trips any valid configuration', async () => {
    await fc.assert(
      fc.property(
        fc.record({
          name: fc.string(),
          high: fc.integer({ min: 100, max: 1e6 }),
          ms: fc.integer({ min: 1, max: 1e9 }),
          tags: fc.dictionary(fc.string(), fc.string())
        }),
        ({ name, high, ms, tags }) => {
          const base = defaultConfig({ peername: name === '' ? 'x' : name, secret, ipfs: 'helia' })
          const config: Config = {
            ...base,
            cluster: {
              ...base.cluster,
              dialPeerTimeout: ms,
              connectionManager: { ...base.cluster.connectionManager, highWater: high }
            },
            informer: { ...base.informer, tags: { metricTtl: ms, tags } }
          }
          expect(read(JSON.parse(configText(encodeConfig(config))) as Json).config).toEqual(config)
        }
      )
    )
  })
})

describe('environment variables', () => {
  const with_ = (environment: Record<string, string>, document: JsonObject = fresh()): Config =>
    read(applyEnvironment(document, environment)).config

  test('override values from the file', () => {
    const config = with_({
      CLUSTER_PEERNAME: 'env',
      CLUSTER_SECRET: 'ab'.repeat(32),
      CLUSTER_LISTENMULTIADDRESS: '/ip4/127.0.0.1/tcp/1,/ip4/127.0.0.1/tcp/2/ws',
      CLUSTER_CONNECTIONMANAGER_HIGHWATER: '500',
      CLUSTER_PUBSUB_DFACTOR: '2',
      CLUSTER_DISABLEREPINNING: 'f',
      CLUSTER_CRDT_TRUSTEDPEERS: '12D3KooWK99VoVxNE7XzyBwXEzW7xhK7Gpv85r9F3V3fyKSUKPH5',
      CLUSTER_CRDT_BATCHING_MAXBATCHSIZE: '10',
      CLUSTER_RESTAPI_BASICAUTHCREDENTIALS: 'u:p,v:q:r',
      CLUSTER_RESTAPI_CORSALLOWEDORIGINS: 'a, b',
      CLUSTER_IPFSHTTP_NODEMULTIADDRESS: '/dns4/ipfs/tcp/5001',
      CLUSTER_TAGS_TAGS: 'group:eu',
      CLUSTER_MONITORPINGINTERVAL: '2s',
      CLUSTER_MDNSINTERVAL: '0s',
      CLUSTER_PEERSTOREFILE: ''
    })
    expect(config.cluster).toMatchObject({
      peername: 'env',
      secret: 'ab'.repeat(32),
      disableRepinning: false,
      connectionManager: { highWater: 500, lowWater: 100 },
      pubsub: { dFactor: 2 },
      monitorPingInterval: 2000,
      mdnsInterval: 0,
      peerstoreFile: ''
    })
    expect(config.cluster.listenMultiaddress.map(String)).toEqual(['/ip4/127.0.0.1/tcp/1', '/ip4/127.0.0.1/tcp/2/ws'])
    expect(String(config.consensus.crdt.trustedPeers)).toBe('12D3KooWK99VoVxNE7XzyBwXEzW7xhK7Gpv85r9F3V3fyKSUKPH5')
    expect(config.consensus.crdt.batching.maxBatchSize).toBe(10)
    expect(config.api.restapi).toMatchObject({
      basicAuthCredentials: { u: 'p', v: 'q:r' },
      corsAllowedOrigins: ['a', 'b']
    })
    expect(config.ipfsConnector.kind === 'ipfshttp' && config.ipfsConnector.ipfshttp.nodeMultiaddress.toString()).toBe(
      '/dns4/ipfs/tcp/5001'
    )
    expect(config.informer.tags?.tags).toEqual({ group: 'eu' })
  })

  test('enable metrics and tracing even if the file lacks their sections', () => {
    const environment = {
      CLUSTER_METRICS_ENABLESTATS: 'true',
      CLUSTER_METRICS_PROMETHEUSENDPOINT: '/ip4/127.0.0.1/tcp/1',
      CLUSTER_METRICS_REPORTINGINTERVAL: '30s',
      CLUSTER_TRACING_SAMPLINGPROB: '0.5',
      CLUSTER_TRACING_SERVICENAME: 'x',
      CLUSTER_TRACING_ENABLETRACING: 'true',
      CLUSTER_TRACING_OTLPENDPOINT: 'http://127.0.0.1:1'
    }
    for (const document of [
      fresh(),
      set('observations', undefined),
      set('observations.metrics', undefined),
      set('observations.metrics', null)
    ]) {
      const { metrics, tracing } = with_(environment, document).observations
      expect([metrics.enableStats, String(metrics.prometheusEndpoint), metrics.reportingInterval]).toEqual([
        true,
        '/ip4/127.0.0.1/tcp/1',
        30_000
      ])
      expect(tracing).toMatchObject({
        enableTracing: true,
        samplingProb: 0.5,
        serviceName: 'x',
        otlpEndpoint: 'http://127.0.0.1:1'
      })
    }
    expect(() => with_({ CLUSTER_TRACING_SAMPLINGPROB: 'half' })).toThrow(
      'CLUSTER_TRACING_SAMPLINGPROB: expected a number'
    )
    expect(() => with_({ CLUSTER_METRICS_ENABLESTATS: 'on' }, set('observations', undefined))).toThrow(
      'CLUSTER_METRICS_ENABLESTATS: expected true or false'
    )
  })

  test('apply even if their section is missing from the file, except for the allocator and an unused connector', () => {
    const bare = ['ipfs_connector', 'pin_tracker', 'monitor', 'allocator'].reduce<JsonObject>(
      (document, name) => Object.fromEntries(Object.entries(document).filter(([key]) => key !== name)),
      fresh()
    )
    const config = with_({
      CLUSTER_IPFSHTTP_NODEMULTIADDRESS: '/dns4/kubo/tcp/5001',
      CLUSTER_STATELESS_CONCURRENTPINS: '3',
      CLUSTER_PUBSUBMON_CHECKINTERVAL: '2s',
      CLUSTER_BALANCED_ALLOCATEBY: 'pinqueue'
    }, bare)
    expect(config.ipfsConnector.kind === 'ipfshttp' && config.ipfsConnector.ipfshttp.nodeMultiaddress.toString()).toBe(
      '/dns4/kubo/tcp/5001'
    )
    expect([
      config.pinTracker.stateless.concurrentPins,
      config.monitor.pubsubmon.checkInterval,
      config.allocator.balanced.allocateBy
    ]).toEqual([3, 2000, ['freespace']])
    expect(with_({ CLUSTER_IPFSHTTP_PINTIMEOUT: '1s' }, { ...bare, ipfs_connector: { helia: {} } }).ipfsConnector.kind)
      .toBe('helia')
  })

  test('do not create the sections of disabled components', () => {
    expect(
      with_({ CLUSTER_RESTAPI_HTTPLOGFILE: 'x', CLUSTER_HELIA_NETWORK: 'public' }, set('api', undefined)).api.restapi
    ).toBeUndefined()
  })

  test('are named in parse errors, without their values', () => {
    expect(() => with_({ CLUSTER_PUBSUB_DFACTOR: 'four' })).toThrow('CLUSTER_PUBSUB_DFACTOR: expected an integer')
    expect(() => with_({ CLUSTER_FOLLOWERMODE: 'maybe' })).toThrow('CLUSTER_FOLLOWERMODE: expected true or false')
    expect(() => with_({ CLUSTER_RESTAPI_BASICAUTHCREDENTIALS: 'hunter2' })).toThrow(
      'CLUSTER_RESTAPI_BASICAUTHCREDENTIALS: expected key:value pairs'
    )
  })

  test('are named in validation errors', () => {
    const errors = (environment: Record<string, string>): readonly string[] =>
      readConfig(fresh(), environment, { peername: 'host' }).findings.errors.map(findingText)
    expect(errors({ CLUSTER_PUBSUB_DFACTOR: '0' })).toEqual(['CLUSTER_PUBSUB_DFACTOR: must be greater than zero'])
    expect(errors({ CLUSTER_REPLICATIONFACTORMIN: '2' })).toEqual([
      'CLUSTER_REPLICATIONFACTORMIN: must be -1 if and only if replication_factor_max is -1'
    ])
    expect(errors({ CLUSTER_SECRET: 'short' })).toEqual([expect.stringMatching(/^CLUSTER_SECRET: must be exactly 64 /)])
    expect(errors({ CLUSTER_CRDT_TRUSTEDPEERS: 'Qm', CLUSTER_FOLLOWERMODE: 'maybe' })).toEqual([
      'CLUSTER_FOLLOWERMODE: expected true or false',
      'CLUSTER_CRDT_TRUSTEDPEERS: "Qm" is not a peer ID'
    ])
  })
})

test('warns if a public store serves all files only because `serve` is not set', () => {
  const withStore = (helia: JsonObject) => read({ ...fresh('helia'), ipfs_connector: { helia } })
  expect(withStore({ network: 'public' })).toMatchObject({
    config: { ipfsConnector: { helia: { serve: 'all' } } },
    warnings: [expect.stringContaining('serve is not set, so anyone can fetch every file')]
  })
  for (const helia of [{}, { network: 'public', serve: 'all' }, { network: 'public', serve: 'shared' }]) {
    expect(withStore(helia).warnings).toEqual([])
  }
})
