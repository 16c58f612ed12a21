/** Tests garbage collection that runs concurrently with adds on a real kubo. */
import type { CID } from 'multiformats/cid'
import { randomBytes } from 'node:crypto'
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { ApiResponse } from '../../../../src/api/http/response.ts'
import { createProxy } from '../../../../src/api/proxy/proxy.ts'
import type { Peer } from '../../../../src/cluster/peer.ts'
import type { AddOptions } from '../../../../src/content/adder/adder.ts'
import { carBytes } from '../../../../src/content/ipfs/dag/car-writer.ts'
import { defaultPinOptions } from '../../../../src/model/pin/pin.ts'
import { nodeBlock, putAll, rawBlock, sampleDag } from '../../../contract/ipfs-connector.ts'
import { collect } from '../../../contract/values.ts'
import type { Kubo } from '../../../interop/programs.ts'
import { createKubo } from '../../../interop/programs.ts'
import type { KuboPeers } from '../../../kubo/peers.ts'
import { addFile, eventually, kuboPeers } from '../../../kubo/peers.ts'
import { has, needs } from '../../../prerequisites.ts'

describe.runIf(has('kubo'))(`garbage collection with kubo${needs('kubo')}`, () => {
  let kubo: Kubo
  beforeAll(async () => {
    kubo = await createKubo()
    await kubo.start()
  })
  afterAll(async () => {
    await kubo.stop()
    await kubo.remove()
  })

  const blockCount = async (): Promise<number> => (await kubo.call('refs/local')).split('\n').length
  const isComplete = async (cid: CID): Promise<boolean> => await kubo.cat(cid.toString()) !== undefined

  /** Returns a promise that the test can resolve. It is resolved automatically when the test ends. */
  function gate (): PromiseWithResolvers<void> {
    const result = Promise.withResolvers<void>()
    onTestFinished(() => {
      result.resolve()
    })
    return result
  }

  /** Starts an add, and pauses it once kubo has stored some of its blocks. */
  async function pausedAdd (peer: Peer, options?: Partial<AddOptions>) {
    const before = await blockCount()
    const { promise, resolve: resume } = gate()
    const added = addFile(
      peer,
      (async function* () {
        yield randomBytes(40_000)
        await promise
        yield randomBytes(5000)
      })(),
      options
    )
    added.catch(() => {})
    await expect.poll(blockCount, eventually).toBeGreaterThan(before + 5)
    return { added, resume }
  }

  const isWaiting = async ({ clock }: KuboPeers): Promise<void> => {
    await expect.poll(() => clock.waiting, eventually).toBe(1)
  }
  /**
   * Advances the kubo connector's clock by `ms` plus the 2 s polling interval, and returns the result of the pending
   * garbage collection.
   */
  async function after<T> (peers: KuboPeers, ms: number, collecting: Promise<T>): Promise<T> {
    let isDone = false
    void collecting.finally(() => {
      isDone = true
    })
    for (const step of [ms, 2000]) {
      await expect.poll(() => isDone || peers.clock.waiting > 0, eventually).toBe(true)
      await peers.clock.advance(step)
    }
    return await collecting
  }
  /**
   * Triggers cluster-wide garbage collection from the other peer, and returns the error that the kubo-backed peer
   * reports.
   */
  const remoteGc = async ({ other, peer }: KuboPeers): Promise<string | undefined> =>
    (await other.repoGc()).get(peer.peerId.toString())?.error

  it.each(['peer', 'other'] as const)(
    'waits until an upload has finished and is pinned (uploaded through: %s)',
    async (name) => {
      const peers = await kuboPeers(kubo)
      const garbage = await rawBlock(`garbage ${name}`)
      await putAll(peers.connector, [garbage])
      const { added, resume } = await pausedAdd(peers[name])
      const collecting = peers.ctl('ipfs', 'gc', '--local')
      await isWaiting(peers)
      resume()
      await peers.hasStatus(await added, 'pinned')
      expect(await after(peers, 2000, collecting)).toMatchObject({
        code: 0,
        stdout: expect.stringContaining(garbage.cid.toString()) as string
      })
      expect(await isComplete(await added)).toBe(true)
    }
  )

  it('fails after waiting 60 s for an unfinished upload, and names that upload in the error', async () => {
    const peers = await kuboPeers(kubo)
    const { added, resume } = await pausedAdd(peers.other)
    const refusal = new RegExp(`refused.*upload from peer ${peers.other.peerId.toString()}, \\d+ blocks.*--force`)
    const ctl = await after(peers, 60_000, peers.ctl('ipfs', 'gc', '--local'))
    expect(ctl).toMatchObject({ code: 1, stdout: expect.stringMatching(refusal) as string })
    expect(await after(peers, 60_000, remoteGc(peers))).toMatch(refusal)
    expect(await after(peers, 60_000, proxyGc(peers.peer, ''))).toMatch(refusal)
    resume()
    expect(await isComplete(await added)).toBe(true)
  })

  const queuedAdds: Readonly<Record<string, (peers: KuboPeers) => Promise<CID>>> = {
    'a file': async ({ other }) => await addFile(other, randomBytes(5000)),
    'a sharded file': async ({ other }) =>
      await addFile(other, randomBytes(5000), { shard: true, pin: { ...defaultPinOptions, shardSize: 2500 } }),
    'a CAR': async ({ other }) => {
      const leaf = await rawBlock('leaf of a CAR')
      const root = await nodeBlock([leaf])
      return await addFile(other, carBytes([root.cid], [root, leaf]), { format: 'car' })
    },
    'content that was stored before a restart': async ({ connector, other }) => {
      const { root, blocks } = await sampleDag('restart')
      await putAll(connector, blocks)
      return (await other.pin(root.cid)).cid
    }
  }
  it.each(Object.entries(queuedAdds))(
    'refuses to run while the pin of %s is queued, and names that pin',
    async (_, add) => {
      const queue = gate()
      const peers = await kuboPeers(kubo, { beforePin: () => queue.promise })
      await add(peers)
      const pins = (await collect(peers.other.pins())).filter(({ type }) => type !== 'meta-pin')
      // Do not expect the error to name the shard index (the cluster DAG), because only the peer that added the content
      // has its blocks.
      const stored = pins.filter(({ type }) => type !== 'clusterdag-pin')
      for (const { cid } of pins) await peers.hasStatus(cid, 'pinning')
      const before = await blockCount()
      const refused = await after(peers, 60_000, remoteGc(peers))
      for (const { cid } of stored) expect(refused).toContain(`pin ${cid.toString()}`)
      expect(await blockCount()).toBe(before)
      queue.resolve()
      for (const { cid } of pins) await peers.hasStatus(cid, 'pinned')
      expect(await remoteGc(peers)).toBe('')
    }
  )

  it('does not wait for pins whose content is absent or partial', async () => {
    const queue = gate()
    const peers = await kuboPeers(kubo, { beforePin: () => queue.promise })
    const [absent, partial] = [await sampleDag('absent'), await sampleDag('partial')]
    await putAll(peers.connector, [partial.root])
    for (const { root } of [absent, partial]) await peers.hasStatus((await peers.peer.pin(root.cid)).cid, 'pinning')
    expect(await remoteGc(peers)).toBe('')
  })

  it('removes the blocks of an aborted upload immediately, and those of an unpinned upload after 60 s', async () => {
    const peers = await kuboPeers(kubo)
    await remoteGc(peers)
    const before = await blockCount()
    const abort = new AbortController()
    const { added } = await pausedAdd(peers.peer, { signal: abort.signal })
    abort.abort(new Error('the client left'))
    await expect(added).rejects.toThrow('the client left')
    // Collect repeatedly, because kubo may still store blocks of the aborted request after the first collection.
    await expect.poll(async () => [await remoteGc(peers), await blockCount()], eventually).toEqual(['', before])
    await addFile(peers.other, randomBytes(5000), { noPin: true })
    const collecting = remoteGc(peers)
    await isWaiting(peers)
    expect(await after(peers, 60_000, collecting)).toBe('')
    expect(await blockCount()).toBe(before)
  })

  it('delays an add operation that starts during garbage collection until the collection ends', async () => {
    const [started, running] = [gate(), gate()]
    const requests: string[] = []
    const peers = await kuboPeers(kubo, {
      onRequest: async (url) => {
        requests.push(url)
        if (!url.includes('repo/gc')) return undefined
        started.resolve()
        await running.promise
        return undefined
      }
    })
    const collecting = peers.peer.repoGc({ local: true })
    await started.promise
    const added = addFile(peers.peer, randomBytes(5000))
    await expect.poll(() => peers.otherIpfs.blockCount, eventually).toBe(6)
    expect(requests.filter((url) => url.includes('block/put?allow-big-block'))).toEqual([])
    running.resolve()
    await collecting
    expect(await isComplete(await added)).toBe(true)
  })

  const collections: Readonly<Record<string, readonly [collect: (peers: KuboPeers) => Promise<unknown>, string]>> = {
    'ctl ipfs gc --force': [({ ctl }) => ctl('ipfs', 'gc', '--local', '--force'), 'a forced garbage collection ran'],
    'a forced collection that another peer requests': [
      ({ other }) => other.repoGc({ force: true }),
      'a forced garbage collection ran'
    ],
    'repo/gc?force=true through the proxy': [
      ({ peer }) => proxyGc(peer, '?force=true'),
      'a forced garbage collection ran'
    ],
    "kubo's own collection": [() => kubo.call('repo/gc'), "kubo's own garbage collection"]
  }
  it.each(Object.entries(collections))(
    'fails an add whose blocks were deleted by %s',
    async (_, [collectNow, cause]) => {
      const peers = await kuboPeers(kubo)
      const { added, resume } = await pausedAdd(peers.peer, { local: true })
      await collectNow(peers)
      resume()
      await expect(added).rejects.toThrow(cause)
      expect(await collect(peers.peer.pins())).toEqual([])
    }
  )
})

/** Calls `repo/gc` of the proxy, and returns its body and trailers as one string. */
async function proxyGc (peer: Peer, query: string): Promise<string> {
  const proxy = createProxy(peer, {
    forward: async () => new ApiResponse({ status: 204 }),
    resolve: async () => await Promise.reject(new Error('not used'))
  })
  const result = await proxy.fetch(new Request(`http://localhost/api/v0/repo/gc${query}`, { method: 'POST' }))
  return await result.response.text() + String(await result.trailers)
}
