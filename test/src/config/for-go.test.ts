import { expect, test } from 'vitest'
import { configForGo } from '../../../src/config/for-go.ts'
import type { Fields, Schema } from '../../../src/config/schema/schema.ts'
import { isExtension, isSchema, keyOf } from '../../../src/config/schema/schema.ts'
import { sections } from '../../../src/config/sections.ts'
import goCrdt from '../../vectors/ctl/service-crdt.json' with { type: 'json' }
import goRaft from '../../vectors/ctl/service-raft.json' with { type: 'json' }

const listen = [
  '/ip4/0.0.0.0/tcp/9096',
  '/ip4/0.0.0.0/tcp/9098/ws',
  '/ip4/0.0.0.0/udp/9098/webrtc-direct',
  '/ip4/0.0.0.0/tcp/9099/tls/ws',
  '/ip4/0.0.0.0/tcp/9100/wss'
]

test('replaces LevelDB with Pebble, removes pinswarm-only settings and keeps all other settings', () => {
  const kept = {
    consensus: { crdt: { trusted_peers: ['*'] } },
    ipfs_connector: { ipfshttp: { node_multiaddress: '/ip4/127.0.0.1/tcp/5001' } },
    mine: { x: 1 }
  }
  expect(
    configForGo({
      ...kept,
      cluster: {
        peername: 'a',
        host_id: 'rack 1',
        alert_webhook_url: 'https://hooks.invalid/secret',
        heartbeat_url: 'https://ping.invalid/secret',
        portable: true,
        allow_light_peers: true,
        replication: { grace_period: '2h', scrub_interval: '30d' },
        tls_cert_file: 'c',
        tls_key_file: 'k',
        listen_multiaddress: listen
      },
      datastore: { leveldb: { sync: false } },
      observations: { metrics: {}, tracing: { otlp_endpoint: 'http://127.0.0.1:1', service_name: 'a' } }
    })
  )
    .toEqual({
      ...kept,
      observations: { metrics: {}, tracing: { service_name: 'a' } },
      cluster: { peername: 'a', listen_multiaddress: listen.slice(0, 2) },
      datastore: { pebble: {} }
    })
  expect(configForGo({ Cluster: { Listen_Multiaddress: listen.slice(1, 3) } })).toEqual({
    Cluster: { Listen_Multiaddress: listen[1] }
  })
})

test('converts days and weeks to hours in every duration field', () => {
  const document = (span: string, short: string) => ({
    cluster: { Pin_Recover_Interval: span, peername: '30d', connection_manager: { grace_period: short } },
    ipfs_connector: { ipfshttp: { unpin_timeout: span } },
    informer: { tags: { tags: { group: '30d' } } }
  })
  expect(configForGo(document('30d', '1w'))).toEqual(document('720h0m0s', '168h0m0s'))
  expect(configForGo(document('2h', '3days'))).toEqual(document('2h', '3days'))
})

test('leaves a Go configuration unchanged', () => {
  for (const engine of ['pebble', 'badger3', 'badger']) {
    const document = { cluster: { listen_multiaddress: listen[0] ?? '' }, datastore: { [engine]: { folder: 'x' } } }
    expect(configForGo(document)).toEqual(document)
  }
})

test('rejects the embedded IPFS connector, which a Go peer would ignore', () => {
  for (const document of [{ ipfs_connector: { helia: {} } }, { IPFS_Connector: { helia: { network: 'private' } } }]) {
    expect(() => configForGo(document)).toThrow(/^ipfs_connector\.helia: .*5001/)
  }
  expect(configForGo({ ipfs_connector: { helia: null } })).toEqual({ ipfs_connector: { helia: null } })
})

test('removes the rewards section and the storage budget', () => {
  expect(
    configForGo({ Rewards: { payer: 'p' }, pin_tracker: { stateless: { Max_Storage: '1GB', concurrent_pins: 3 } } })
  ).toEqual({ pin_tracker: { stateless: { concurrent_pins: 3 } } })
})

test('every schema key either exists in the Go implementation or is marked as an extension', () => {
  /** Keys that the Go implementation's `init` omits if they have their default value. */
  const omitted = [
    'data_folder',
    'datastore_namespace',
    'extract_headers_extra',
    'extract_headers_path',
    'extract_headers_ttl',
    'follower_mode',
    'id',
    'libp2p_listen_multiaddress',
    'max_pin_queue_size',
    'max_queue_size',
    'node_https',
    'peerset_metric',
    'peerstore_file',
    'private_key',
    'rebroadcast_interval',
    'ssl_cert_file',
    'ssl_key_file',
    'unpin_disable'
  ]
  const known = new Set(
    [...JSON.stringify([goCrdt, goRaft]).matchAll(/"(\w+)":/g)].map(([, key]) => key).concat(omitted)
  )
  const wrong = ({ fields }: Schema<Fields>): readonly string[] =>
    Object.entries(fields).flatMap(([property, field]) =>
      isSchema(field)
        ? isExtension(field) && !known.has(keyOf(property)) ? [] : wrong(field)
        : known.has(keyOf(property)) === (field.extension === true)
        ? [keyOf(property)]
        : []
    )
  // Skip two sections: the export to Go rejects `helia`, and replaces the whole `leveldb` section.
  const exported = sections.filter(({ path }) => !path.includes('helia') && !path.includes('leveldb'))
  expect(exported.flatMap(({ schema }) => wrong(schema))).toEqual([])
})
