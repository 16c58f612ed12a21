import { multiaddr } from '@multiformats/multiaddr'
import { expect, test } from 'vitest'
import { decodeConfig } from '../../../src/config/decode.ts'
import { joined } from '../../../src/config/joined.ts'
import type { JsonObject } from '../../../src/config/json.ts'
import { testPeer } from '../../contract/values.ts'
import goConfig from '../../vectors/ctl/service-crdt.json' with { type: 'json' }

const member = multiaddr(`/ip4/10.0.0.1/tcp/9096/p2p/${testPeer(1).toString()}`)
const next = { secret: 'cd'.repeat(32), clusterName: 'photos', trustedPeers: [testPeer(1)], addresses: [member] }
const decoded = (document: JsonObject) => decodeConfig(document, { peername: 'x', warn: () => {} })

test('joining sets the new membership and pinset folder, and keeps all other settings', () => {
  const { cluster, consensus, datastore: _, ...others } = { ...goConfig, custom: 1 }
  const before: JsonObject = {
    ...others,
    cluster: { ...cluster, Secret: 'ab'.repeat(32), previous_secrets: ['ef'.repeat(32)], follower_mode: true },
    consensus,
    datastore: { pebble: { pebble_options: {} } }
  }
  delete (before['cluster'] as Record<string, unknown>)['secret']
  const after = joined(before, { ...next, isReader: false }, 'leveldb-2')
  const config = decoded(after)
  expect(config.cluster).toMatchObject({
    secret: next.secret,
    previousSecrets: [],
    followerMode: false,
    peername: decoded(before).cluster.peername
  })
  expect(config.cluster.peerAddresses.map(String)).toEqual([member.toString()])
  expect(config.consensus.crdt).toMatchObject({ clusterName: 'photos', trustedPeers: [testPeer(1)] })
  expect(config.datastore).toMatchObject({ leveldb: { folder: 'leveldb-2' } })
  expect(after).toMatchObject(others)
  expect(JSON.stringify(after)).not.toContain('ab'.repeat(32))
})

test('joining keeps the datastore and the settings that the invitation omits', () => {
  const before: JsonObject = {
    ...goConfig,
    cluster: { ...goConfig.cluster, follower_mode: true, allow_light_peers: true }
  }
  const after = joined(before, { ...next, trustedPeers: '*' })
  expect(decoded(after)).toMatchObject({
    cluster: { followerMode: true, allowLightPeers: true },
    consensus: { crdt: { trustedPeers: '*' } }
  })
  expect(after['datastore']).toEqual(before['datastore'])
})
