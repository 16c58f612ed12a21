import { expect, test } from 'vitest'
import type { Config } from '../../../src/config/config.ts'
import { defaultConfig } from '../../../src/config/config.ts'
import { reloadConfig } from '../../../src/config/take-over.ts'
import { testPeer } from '../../contract/values.ts'

const running = defaultConfig({ peername: 'alpha', secret: 'ab'.repeat(32), ipfs: 'helia' })
const withCredentials = (config: Config, ana: string | null): Config => {
  const { restapi, pinsvcapi } = config.api
  if (restapi === undefined || pinsvcapi === undefined) throw new Error('no APIs')
  return {
    ...config,
    api: {
      ...config.api,
      restapi: { ...restapi, basicAuthCredentials: ana === null ? null : { ana } },
      pinsvcapi: { ...pinsvcapi, basicAuthCredentials: { ana: 'same' } }
    }
  }
}

test('reloading applies trusted peers and credentials, and lists the keys that need a restart', () => {
  const before = withCredentials(running, 'old')
  const changed = withCredentials({
    ...before,
    cluster: {
      ...before.cluster,
      secret: 'cd'.repeat(32),
      connectionManager: { ...before.cluster.connectionManager, highWater: 7 }
    },
    consensus: { crdt: { ...before.consensus.crdt, trustedPeers: [testPeer(1)], clusterName: 'zoo' } }
  }, 'new')
  const { config, taken, waiting } = reloadConfig(before, changed)
  expect(taken).toEqual(['consensus.crdt.trusted_peers', 'api.restapi.basic_auth_credentials'])
  expect(waiting).toEqual(['cluster.secret', 'cluster.connection_manager.high_water', 'consensus.crdt.cluster_name'])
  expect([config.consensus.crdt.trustedPeers, config.api.restapi?.basicAuthCredentials, config.cluster.secret]).toEqual(
    [[testPeer(1)], { ana: 'new' }, before.cluster.secret]
  )
  // Keys that need a restart are reported again by the next reload.
  expect(reloadConfig(config, changed)).toEqual({ config, taken: [], waiting })
  expect(reloadConfig(before, before)).toEqual({ config: before, taken: [], waiting: [] })
})

test('reloading never enables or disables authentication, and never removes an API', () => {
  const [open, closed] = [withCredentials(running, null), withCredentials(running, 'old')]
  for (const [before, after] of [[open, closed], [closed, open]] as const) {
    expect(reloadConfig(before, after)).toEqual({
      config: before,
      taken: [],
      waiting: ['api.restapi.basic_auth_credentials']
    })
  }
  const { pinsvcapi: _gone, ...api } = closed.api
  expect(reloadConfig(closed, { ...closed, api })).toEqual({ config: closed, taken: [], waiting: ['api.pinsvcapi'] })
})
