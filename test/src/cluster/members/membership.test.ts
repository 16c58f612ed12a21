import type { PeerId } from '@libp2p/interface'
import { multiaddr } from '@multiformats/multiaddr'
import { describe, expect, it } from 'vitest'
import { collect, settle, testCid, testPeer } from '../../../contract/values.ts'
import type { Member } from '../test-cluster.ts'
import { runningCluster, TestCluster } from '../test-cluster.ts'

const texts = (items: ReadonlyArray<{ toString: () => string }>): readonly string[] => items.map(String).toSorted()

describe('cluster peers', () => {
  it('report their identities', async () => {
    const cluster = await runningCluster(3)
    const ids = texts(cluster.members.map(({ id }) => id))
    for (const { peer } of cluster.members) {
      const infos = await collect(peer.peers())
      expect(texts(infos.map(({ id }) => id))).toEqual(ids)
      for (const info of infos) {
        const number = cluster.members.findIndex(({ id }) => id.equals(info.id))
        expect(info).toMatchObject({
          peerName: `peer-${number + 1}`,
          version: peer.version(),
          commit: '',
          rpcProtocolVersion: '/ipfscluster/1.0/rpc',
          error: '',
          ipfs: { error: '' }
        })
        expect(info.version).toMatch(/^1\.1\.6\+pinswarm\./)
        expect(info.ipfs?.id?.equals(cluster.at(number).ipfsId)).toBe(true)
        expect(texts(info.clusterPeers)).toEqual(ids)
        expect(info.clusterPeersAddresses).toHaveLength(2)
        expect(info.addresses.map(String).every((address) => address.endsWith(`/p2p/${info.id.toString()}`))).toBe(true)
      }
    }
  })

  it('report an error when their IPFS does not respond', async () => {
    const cluster = await runningCluster(1)
    cluster.at(0).connector.fail('id', new Error('connection refused'))
    expect(await cluster.at(0).peer.id()).toMatchObject({
      error: '',
      ipfs: { addresses: [], error: 'connection refused' }
    })
  })

  it('accept a joining peer', async () => {
    const cluster = await runningCluster(2)
    const newcomer = cluster.create()
    await newcomer.peer.start()
    await cluster.at(0).peer.pin(testCid(1))
    const [address] = cluster.at(0).transport.addresses()
    if (address === undefined) throw new Error('no address')
    await newcomer.peer.join(address)
    // The new peer knows the peer that it joined through immediately, because `join` stores a placeholder ping metric
    // for that peer.
    expect(texts(newcomer.peer.metrics('ping').map(({ peer }) => peer))).toContain(cluster.at(0).id.toString())
    await cluster.until(async () => {
      for (const { peer } of cluster.members) expect(await collect(peer.peers())).toHaveLength(3)
      expect((await newcomer.peer.status(testCid(1))).peerMap.get(newcomer.id.toString())?.status).toBe('pinned')
    })
    const [own] = newcomer.transport.addresses()
    if (own !== undefined) await newcomer.peer.join(own)
    await expect(newcomer.peer.join(multiaddr('/ip4/127.0.0.1/tcp/1'))).rejects.toThrow('must end in /p2p/')
    await expect(newcomer.peer.join(multiaddr(`/memory/x/p2p/${testPeer(77).toString()}`))).rejects.toThrow(
      'could not dial'
    )
  })

  it('can be added by ID, but cannot be removed when the consensus is CRDT', async () => {
    const cluster = await runningCluster(2)
    const info = await cluster.at(0).peer.peerAdd(cluster.at(1).id)
    expect(info.id.equals(cluster.at(1).id)).toBe(true)
    expect(texts(info.clusterPeers)).toContain(cluster.at(0).id.toString())
    await expect(cluster.at(0).peer.peerAdd(testPeer(77))).rejects.toThrow()
    await expect(cluster.at(0).peer.peerRemove(cluster.at(1).id)).rejects.toThrow(
      'crdt consensus component cannot remove peers'
    )
  })

  it('build the connectivity graph', async () => {
    const cluster = await runningCluster(3)
    cluster.at(0).connector.addSwarmPeer(testPeer(500))
    cluster.at(2).connector.fail('id', new Error('down'))
    const { clusterId, idToPeerName, clusterLinks, clusterTrustLinks, clusterToIpfs, ipfsLinks } = await cluster.at(1)
      .peer.graph()
    const ids = texts(cluster.members.map(({ id }) => id))
    expect(clusterId.equals(cluster.at(1).id)).toBe(true)
    expect([...clusterLinks.keys()].toSorted()).toEqual(ids)
    for (const [id, seen] of clusterLinks) expect(texts(seen)).toEqual(ids.filter((other) => other !== id))
    expect(idToPeerName.get(cluster.at(0).id.toString())).toBe('peer-1')
    expect([...clusterTrustLinks.values()]).toEqual([true, true, true])
    expect([...clusterToIpfs.keys()].toSorted()).toEqual(texts([cluster.at(0).id, cluster.at(1).id]))
    for (const ipfs of clusterToIpfs.values()) expect(ipfsLinks.has(ipfs.toString())).toBe(true)
    expect(texts(ipfsLinks.get(cluster.at(0).ipfsId.toString()) ?? [])).toEqual([testPeer(500).toString()])
  })

  it('keep unresponsive peers in the connectivity graph', async () => {
    const cluster = await runningCluster(3)
    const [one, other, stopped] = [cluster.at(0), cluster.at(1), cluster.at(2)]
    await stopped.peer.stop()
    const { clusterLinks } = await one.peer.graph()
    expect(Object.fromEntries(Array.from(clusterLinks, ([id, seen]) => [id, texts(seen)]))).toEqual({
      [one.id.toString()]: [other.id.toString()],
      [other.id.toString()]: [one.id.toString()],
      [stopped.id.toString()]: []
    })
  })

  it('build the connectivity graph even if one peer hangs', async () => {
    const cluster = await runningCluster(3)
    const [one, other, hanging] = [cluster.at(0), cluster.at(1), cluster.at(2)]
    const pendingPeers = Promise.withResolvers<readonly PeerId[]>()
    hanging.peer.consensus.peerset.peers = () => pendingPeers.promise
    const pendingGraph = one.peer.graph()
    await cluster.clock.advance(60_000)
    const { clusterLinks } = await pendingGraph
    pendingPeers.resolve([])
    expect([one, other, hanging].map(({ id }) => texts(clusterLinks.get(id.toString()) ?? []))).toEqual([
      [other.id.toString()],
      [one.id.toString()],
      []
    ])
  })

  it('collect garbage one peer at a time and report failures', async () => {
    const cluster = await runningCluster(2)
    cluster.at(0).connector.addBlock({ cid: testCid(5), bytes: new Uint8Array(1) })
    cluster.at(1).connector.fail('repoGc', new Error('locked'))
    const collected = await cluster.at(0).peer.repoGc()
    expect(collected.get(cluster.at(0).id.toString())).toMatchObject({
      peerName: 'peer-1',
      error: '',
      keys: [{ key: testCid(5), error: '' }]
    })
    expect(collected.get(cluster.at(1).id.toString())).toMatchObject({ peerName: 'peer-2', error: 'locked', keys: [] })
    expect([...(await cluster.at(1).peer.repoGc({ local: true })).keys()]).toEqual([cluster.at(1).id.toString()])
  })

  it.each([['after joining', 0], ['when they connect long after startup', 60_000]])(
    'connect their IPFS nodes to each other %s',
    async (_when, alone) => {
      const cluster = new TestCluster()
      cluster.create({ connectSwarmsDelay: 1_000 })
      cluster.create()
      const { connector } = cluster.at(1)
      connector.id = async () => ({
        id: cluster.at(1).ipfsId,
        addresses: [multiaddr('/ip4/10.0.0.2/tcp/4001')],
        error: ''
      })
      for (const { peer } of cluster.members) await peer.start()
      await cluster.clock.advance(alone)
      await cluster.network.connectAll()
      await cluster.until(() => {
        expect(cluster.at(0).connector.calls).toContain('connected /ip4/10.0.0.2/tcp/4001')
      })
      expect(cluster.at(0).peer.metrics('ping').map(({ value }) => value).join()).toContain('/ip4/10.0.0.2/tcp/4001')
    }
  )
})

describe('a peer', () => {
  it('serves requests before its IPFS responds, but publishes no metrics until then', async () => {
    const cluster = new TestCluster()
    const waiting = cluster.create()
    const other = cluster.create()
    waiting.connector.fail('id', new Error('connection refused'))
    await waiting.peer.start()
    await other.peer.start()
    await cluster.network.connectAll()
    await cluster.clock.advance(60_000)
    expect(waiting.peer.isReady).toBe(false)
    expect(other.peer.metrics('ping').map(({ peer }) => peer.toString())).toEqual([other.id.toString()])
    await waiting.peer.pin(testCid(1))
    expect((await waiting.peer.status(testCid(1), { local: true })).peerMap.get(waiting.id.toString())?.status).toBe(
      'pin_queued'
    )
    waiting.connector.fail('id')
    await cluster.until(async () => {
      expect((await waiting.peer.status(testCid(1), { local: true })).peerMap.get(waiting.id.toString())?.status).toBe(
        'pinned'
      )
    })
    await waiting.peer.ready()
    await cluster.until(() => {
      expect(other.peer.metrics('ping')).toHaveLength(2)
    })
  })

  it('keeps announcing its last known IPFS identity while IPFS is down, but not its free space', async () => {
    const cluster = await runningCluster(1)
    const { peer, connector, ipfsId } = cluster.at(0)
    connector.fail('id', new Error('gone'))
    connector.fail('repoStat', new Error('gone'))
    await cluster.clock.advance(60_000)
    expect(peer.metrics('ping')[0]?.value).toContain(ipfsId.toString())
    expect(peer.metrics('freespace')).toEqual([])
    connector.fail('repoStat')
    await cluster.clock.advance(15_000)
    expect(peer.metrics('freespace')).toHaveLength(1)
  })

  it('publishes its free space even if IPFS is slow to report it', async () => {
    const cluster = new TestCluster()
    const { peer, connector } = cluster.create()
    connector.before('repoStat', () => cluster.clock.sleep(40_000))
    await peer.start()
    await cluster.until(() => {
      expect(peer.metrics('freespace')).toHaveLength(1)
    })
    await cluster.clock.advance(25_000)
    expect(peer.metrics('freespace')).toHaveLength(1)
  })

  describe('recovers pins as soon as its IPFS is back', () => {
    async function expectRecovery (
      cluster: TestCluster,
      { peer, connector }: Member,
      onBack: () => unknown = () => {}
    ): Promise<void> {
      const status = async () =>
        (await peer.status(testCid(1), { local: true })).peerMap.get(peer.peerId.toString())?.status
      connector.fail('id', new Error('gone'))
      connector.fail('pin', new Error('gone'))
      await peer.pin(testCid(1))
      await cluster.clock.advance(20_000)
      expect(await status()).toBe('pin_error')
      connector.fail('pin')
      connector.fail('id')
      await onBack()
      await cluster.until(async () => {
        expect(await status()).toBe('pinned')
      }, 20_000)
    }

    it('recovers pins when a periodic ping detects that IPFS is back', async () => {
      const cluster = await runningCluster(1)
      await expectRecovery(cluster, cluster.at(0))
    })

    it('recovers pins when a ping triggered by a new connection detects that IPFS is back', async () => {
      const cluster = await runningCluster(1)
      const newcomer = cluster.create()
      await newcomer.peer.start()
      await expectRecovery(cluster, cluster.at(0), () => newcomer.transport.connect(cluster.at(0).id))
    })

    it("recovers even if connecting to another peer's IPFS hangs", async () => {
      const cluster = new TestCluster()
      const member = cluster.create({ connectSwarmsDelay: 1_000 })
      const other = cluster.create()
      other.connector.id = async () => ({
        id: other.ipfsId,
        addresses: [multiaddr('/ip4/10.0.0.2/tcp/4001')],
        error: ''
      })
      await cluster.start()
      member.connector.before('swarmConnect', () => new Promise<void>(() => {}))
      await expectRecovery(cluster, member)
    })
  })

  it('emits pin, status, peer and alert events', async () => {
    const cluster = await runningCluster(2)
    const seen: string[] = []
    const { peer } = cluster.at(0)
    peer.addEventListener('pin:added', ({ detail }) => {
      seen.push(`added ${detail.cid.equals(testCid(1))}`)
    })
    peer.addEventListener('pin:removed', ({ detail }) => {
      seen.push(`removed ${detail.equals(testCid(1))}`)
    })
    peer.addEventListener('status:changed', ({ detail }) => {
      seen.push(detail.status)
    })
    peer.addEventListener('pin:progressed', ({ detail }) => {
      seen.push(`progress ${detail.blocks}`)
    })
    peer.addEventListener('peer:disconnected', ({ detail }) => {
      seen.push(`left ${detail.equals(cluster.at(1).id)}`)
    })
    peer.addEventListener('alert:raised', ({ detail }) => {
      if (detail.name === 'ping') seen.push(`alert ${detail.peer.equals(cluster.at(1).id)}`)
    })
    cluster.at(0).connector.before('pin', (_cid, { onProgress }) => {
      onProgress?.(3)
    })
    await cluster.at(1).peer.pin(testCid(1))
    await cluster.until(() => {
      expect(seen).toEqual(['added true', 'pin_queued', 'pinning', 'progress 3', 'pinned'])
    })
    await cluster.at(1).peer.unpin(testCid(1))
    await cluster.until(() => {
      expect(seen.slice(5)).toEqual(['removed true', 'unpin_queued', 'unpinning', 'unpinned'])
    })
    await cluster.at(1).peer.stop()
    await cluster.until(() => {
      expect(seen.slice(9)).toEqual(['left true', 'alert true'])
    })
  })

  it('includes the total size in progress events once the root block is stored locally', async () => {
    const cluster = await runningCluster(1)
    const { peer, connector } = cluster.at(0)
    const seen: Array<readonly [bytes: number | undefined, total: number | undefined]> = []
    peer.addEventListener('pin:progressed', ({ detail: { bytes, totalBytes } }) => {
      seen.push([bytes, totalBytes])
    })
    connector.addBlock({ cid: testCid(1), bytes: new Uint8Array(400) })
    connector.before('pin', async (_cid, { onProgress }) => {
      for (let bytes = 100; bytes <= 400; bytes += 100) {
        onProgress?.(bytes / 100, bytes)
        await cluster.clock.sleep(1_000)
      }
    })
    await peer.pin(testCid(1))
    await cluster.until(() => {
      expect(seen).toEqual([[100, undefined], [200, 400], [300, 400], [400, 400]])
    })
  })

  it('stops while work is pending and leaves no timers behind', async () => {
    const cluster = await runningCluster(2)
    cluster.at(0).connector.before('pin', () => new Promise<void>(() => {}))
    await cluster.at(0).peer.pin(testCid(1))
    const waiting = cluster.create()
    waiting.connector.fail('id', new Error('never'))
    await waiting.peer.start()
    const ready = waiting.peer.ready()
    await waiting.peer.stop()
    await expect(ready).rejects.toThrow('the peer is stopping')
    for (const { peer } of cluster.members) {
      await peer.stop()
      await peer.stop()
    }
    expect(cluster.clock.waiting).toBe(0)
    await expect(cluster.at(0).peer.start()).rejects.toThrow('started once')
  })

  it('passes its context to service factories', async () => {
    const cluster = new TestCluster()
    const calls: string[] = []
    const { peer, id } = cluster.create({
      components: {
        services: [({ self, rpc, consensus }) => ({
          start: async () => {
            calls.push(await rpc.call(self, 'Cluster.Version', {}), consensus.name)
          },
          stop: async () => {
            calls.push('stopped')
          }
        })]
      }
    })
    await peer.start()
    await peer.stop()
    expect([calls, id.equals(peer.peerId)]).toEqual([[peer.version(), 'crdt', 'stopped'], true])
  })

  it('stops completely when stop is called during startup', async () => {
    const cluster = new TestCluster()
    const { promise, resolve } = Promise.withResolvers<void>()
    let running = false
    const service = {
      start: async () => {
        await promise
        running = true
      },
      stop: async () => {
        running = false
      }
    }
    const { peer, transport } = cluster.create({ components: { services: [service] } })
    const starting = peer.start()
    const stopping = peer.stop()
    await settle()
    resolve()
    await Promise.all([starting, stopping])
    expect([running, cluster.clock.waiting]).toEqual([false, 0])
    await expect(transport.connect(testPeer(9))).rejects.toThrow('not started')
  })

  it('stops the started components when startup fails', async () => {
    const cluster = new TestCluster()
    const stopped: string[] = []
    const service = {
      start: async () => {},
      stop: async () => {
        stopped.push('service')
      }
    }
    const { peer, transport, connector } = cluster.create({ components: { services: [service] } })
    connector.start = async () => {
      throw new Error('no disk')
    }
    await expect(peer.start()).rejects.toThrow('no disk')
    expect(stopped).toEqual(['service'])
    await expect(transport.connect(testPeer(9))).rejects.toThrow()
    expect(cluster.clock.waiting).toBe(0)
  })

  it('keeps its pins across a restart', async () => {
    const cluster = await runningCluster(1)
    await cluster.at(0).peer.pin(testCid(1), { name: 'kept' })
    await cluster.at(0).peer.stop()
    const again = new TestCluster()
    again.create({ store: cluster.at(0).store })
    await again.start()
    expect((await again.at(0).peer.pinGet(testCid(1))).name).toBe('kept')
    await again.until(async () => {
      expect(await collect(again.at(0).peer.statusAll(16))).toHaveLength(1)
    })
  })

  it('connects to known peers at startup', async () => {
    const cluster = await runningCluster(1)
    let running = false
    const bootstrap = {
      bootstrap: async () => [await newcomer.transport.connect(cluster.at(0).id)],
      add: async () => {},
      start: async () => {
        running = true
      },
      stop: async () => {
        running = false
      }
    }
    const newcomer = cluster.create({ components: { bootstrap } })
    await newcomer.peer.start()
    await cluster.until(() => {
      expect(running).toBe(true)
      for (const { peer } of cluster.members) expect(peer.metrics('ping')).toHaveLength(2)
    })
    await newcomer.peer.stop()
    expect(running).toBe(false)
  })

  it('keeps looking for peers if the initial bootstrap fails', async () => {
    const cluster = new TestCluster()
    let running = false
    const bootstrap = {
      bootstrap: async () => {
        throw new Error('the address book cannot be read')
      },
      add: async () => {},
      start: async () => {
        running = true
      },
      stop: async () => {
        running = false
      }
    }
    await cluster.create({ components: { bootstrap } }).peer.start()
    await cluster.until(() => {
      expect(running).toBe(true)
    }, 2_000)
  })

  it('republishes its free space after a configured number of pins, with one IPFS request at a time', async () => {
    const cluster = await runningCluster(1, { informerTriggerInterval: 3 })
    const { peer, connector } = cluster.at(0)
    const repoStatCalls = (): number => connector.calls.filter((call) => call === 'repoStat').length
    const before = repoStatCalls()
    connector.before('repoStat', () => cluster.clock.sleep(5_000))
    for (const number of [1, 2, 3]) await peer.pin(testCid(number))
    await cluster.until(() => {
      expect(repoStatCalls()).toBe(before + 1)
    }, 2_000)
    for (let number = 4; number <= 20; number++) await peer.pin(testCid(number))
    await cluster.clock.advance(1_000)
    expect(repoStatCalls()).toBe(before + 1)
    await cluster.until(() => {
      expect(repoStatCalls()).toBe(before + 2)
    }, 5_000)
  })
})
