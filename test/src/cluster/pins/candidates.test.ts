/**
 * Tests that a failed allocation explains why each peer can or cannot hold the pin, both in the error and in the log.
 */
import { expect, it } from 'vitest'
import type { ComponentLogger } from '../../../../src/base/component.ts'
import { InsufficientAllocationsError } from '../../../../src/base/errors.ts'
import { balancedAllocator } from '../../../../src/cluster/allocator/balanced.ts'
import { candidatesFor } from '../../../../src/cluster/pins/candidates.ts'
import { testCid, testMetric, testPeer, testPeers } from '../../../contract/values.ts'
import { repinning, runningCluster, TestCluster } from '../test-cluster.ts'

function recordingLogger (): { readonly logger: ComponentLogger, readonly warnings: string[] } {
  const warnings: string[] = []
  const write = (): void => {}
  return {
    warnings,
    logger: {
      forComponent: () => ({
        debug: write,
        info: write,
        error: write,
        warn: (...parts) => {
          warnings.push(parts.map(String).join(' '))
        }
      })
    }
  }
}

it('explains for every known peer why it can or cannot hold the pin', async () => {
  const cluster = new TestCluster()
  const { logger, warnings } = recordingLogger()
  const tags = { group: 'default', region: 'eu' }
  const local = cluster.create({
    tags,
    peername: 'local',
    pinOnlyOnTrustedPeers: true,
    crdt: { trustedPeers: [2, 3, 4, 5, 6].map(testPeer) },
    components: { logger, allocator: balancedAllocator({ allocateBy: ['tag:region', 'freespace'] }) }
  })
  cluster.create({ tags, peername: 'able' })
  cluster.create({ peername: 'nowhere' })
  cluster.create({ tags, peername: 'tab', lightPeer: { keepEverywhere: true } })
  const lost = cluster.create({ tags, peername: 'lost' })
  const full = cluster.create({ tags, peername: 'full', storageMax: 0n })
  cluster.create({ tags, peername: 'stranger' })
  await cluster.start(cluster.members.filter((member) => member !== full))
  await full.peer.start()
  await cluster.network.connectAll()
  await local.peer.pin(testCid(1), { replicationFactorMin: 1, replicationFactorMax: 1, userAllocations: [local.id] })
  cluster.network.partition([lost.id])
  await cluster.until(() => {
    const alive = local.peer.metrics('ping').map(({ peer }) => peer.toString())
    expect([alive.includes(full.id.toString()), alive.includes(lost.id.toString())]).toEqual([true, false])
    expect(local.peer.metrics('freespace').some(({ peer }) => peer.equals(lost.id))).toBe(false)
  })

  const failure: unknown = await local.peer.pin(testCid(1), {
    name: 'x',
    replicationFactorMin: 3,
    replicationFactorMax: 3,
    userAllocations: [testPeer(99)]
  }).catch((error: unknown) => error)
  if (!(failure instanceof InsufficientAllocationsError)) throw failure
  expect(failure.message).toBe(
    'not enough peers to allocate CID. Needed at least: 2. Wanted at most: 2. Available candidates: 1. See logs for more info. Peers report not enough free space: remove pins, or run "pinswarm settings set storage-limit=SIZE" on them'
  )
  expect(
    Object.fromEntries(
      failure.candidates?.map((
        { reason, count, peers }
      ) => [reason, [count, ...peers.map(({ id, peername }) => peername === '' ? id : peername)]]) ?? []
    )
  ).toEqual({
    'already allocated': [1, 'local'],
    eligible: [1, 'able'],
    'no metric tag:region': [1, 'nowhere'],
    'light peer (a browser tab)': [1, 'tab'],
    'not responding': [1, 'lost'],
    'no free space, or IPFS is not responding': [1, 'full'],
    'not trusted': [1, 'stranger'],
    'unknown peer': [1, testPeer(99).toString()]
  })
  expect(warnings.filter((line) => line.startsWith('"x": not enough peers'))).toEqual([
    expect.stringMatching(/no metric tag:region: nowhere; .*not trusted: stranger/)
  ])
})

it.each([['folder', '"folder"'], ['', 'new content']])(
  'logs the candidates when an add fails (%j)',
  async (name, logged) => {
    const { logger, warnings } = recordingLogger()
    const cluster = await runningCluster(2, { ...repinning(2), components: { logger } })
    await cluster.at(0).peer.pin(testCid(1))
    await expect((async () => {
      for await (
        const _added of cluster.at(0).peer.add(
          (async function* () {
            yield { kind: 'directory' as const, path: 'd' }
          })(),
          {
            pin: {
              ...await cluster.at(0).peer.pinGet(testCid(1)),
              name,
              replicationFactorMin: 3,
              replicationFactorMax: 3
            }
          }
        )
      );
    })()).rejects.toThrow('not enough peers')
    expect(warnings).toContainEqual(
      expect.stringMatching(`^${logged}: not enough peers .*eligible: peer-1, peer-2\\)$`)
    )
  }
)

it('names a limited number of peers per reason, and reports the total count', () => {
  const peers = testPeers(300)
  const metrics = peers.map((peer) => testMetric('ping', peer))
  const monitor = { newest: () => metrics, latestValid: () => metrics, latestPing: () => undefined }
  const request = {
    replicationFactorMin: 2,
    replicationFactorMax: 2,
    current: [],
    priority: [],
    blacklist: [],
    metrics: new Map(),
    eligible: () => true
  }
  const [only, ...others] = candidatesFor(
    { monitor, allocator: { metricNames: ['tag:group'] } },
    request,
    () => undefined
  )
  expect(others).toEqual([])
  expect([only?.reason, only?.count, only?.peers.length]).toEqual(['no metric tag:group', 300, 20])
})
