/**
 * A cluster of two peers in this process. The first peer uses an in-memory IPFS node, and the second uses a real kubo.
 */
import { multiaddr } from '@multiformats/multiaddr'
import { base32upper } from 'multiformats/bases/base32'
import type { CID } from 'multiformats/cid'
import { readdir } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, onTestFinished } from 'vitest'
import { runCtl } from '../../node/commands/ctl/program.ts'
import { createHttpServer } from '../../node/http/server.ts'
import { nodeKuboPost } from '../../node/ipfs/kubo-post.ts'
import { createApi } from '../../src/api/api.ts'
import { raceSignal } from '../../src/base/async/signals.ts'
import { replacing } from '../../src/base/collections/override-methods.ts'
import { silentLogger, systemClock } from '../../src/base/component.ts'
import type { Peer } from '../../src/cluster/peer.ts'
import type { AddEntry, AddOptions } from '../../src/content/adder/adder.ts'
import type { KuboPost } from '../../src/content/ipfs/kubo/http.ts'
import { KuboConnector } from '../../src/content/ipfs/kubo/kubo.ts'
import { withMembers } from '../../src/content/ipfs/kubo/member-fetch.ts'
import type { IpfsConnector } from '../../src/model/blocks/connector.ts'
import { BlockNotFoundError } from '../../src/model/blocks/errors.ts'
import type { PinInfoShort } from '../../src/model/pin/pin-info.ts'
import { defaultPinOptions } from '../../src/model/pin/pin.ts'
import { each } from '../contract/ipfs-connector.ts'
import { collect, ManualClock } from '../contract/values.ts'
import type { Kubo } from '../interop/programs.ts'
import type { RunResult } from '../node/commands/run-in-process.ts'
import { runInProcess } from '../node/commands/run-in-process.ts'
import { TestCluster } from '../src/cluster/test-cluster.ts'

export interface KuboPeersOptions {
  /** Awaited before each request to kubo. If it returns a URL, the request is sent to that URL instead. */
  readonly onRequest?: (url: string) => Promise<string | undefined> | string | undefined
  /** Awaited each time before the tracker pins a CID. */
  readonly beforePin?: () => Promise<void>
}

export interface KuboPeers {
  readonly other: Peer
  readonly otherIpfs: ReturnType<TestCluster['at']>['connector']
  readonly peer: Peer
  readonly connector: IpfsConnector
  /** The clock of the kubo connector. */
  readonly clock: ManualClock
  /** Runs `ipfs-cluster-ctl` against the kubo-backed peer. */
  readonly ctl: (...args: string[]) => Promise<RunResult>
  readonly infoOf: (cid: CID) => Promise<PinInfoShort | undefined>
  /** Waits until the pin has the given status on the kubo-backed peer. */
  readonly hasStatus: (cid: CID, status: string) => Promise<void>
}

export const eventually = { timeout: 20_000, interval: 10 }

export async function kuboPeers (kubo: Kubo, { onRequest, beforePin }: KuboPeersOptions = {}): Promise<KuboPeers> {
  const logger = silentLogger
  const poster = nodeKuboPost()
  onTestFinished(poster.close)
  const post: KuboPost = async (url, request) => await poster.post(await onRequest?.(url) ?? url, request)
  const clock = new ManualClock()
  // Run the peers on the system clock, because kubo responds in real time.
  const cluster = new TestCluster()
  // The peers' consensus still uses the test cluster's manual clock, so advance that clock regularly.
  const ticking = setInterval(() => void cluster.clock.advance(50), 10)
  onTestFinished(() => {
    clearInterval(ticking)
  })
  const { peer: other, connector: otherIpfs } = cluster.create({
    monitorPingInterval: 500,
    components: { clock: systemClock }
  })
  const baseConnector = withMembers({
    connector: new KuboConnector(multiaddr(`/ip4/127.0.0.1/tcp/${kubo.apiPort}`), { logger, clock }, { post }),
    members: {
      fetchNow: async (cid) => await otherIpfs.blockGetLocal(cid),
      fetch: async (cid) => await Promise.reject(new BlockNotFoundError(cid))
    },
    logger
  })
  const connector = beforePin === undefined ? baseConnector : replacing(baseConnector, {
    pin: async (pin, options) => {
      await raceSignal(beforePin(), options?.signal)
      await baseConnector.pin(pin, options)
    },
    pinLocal: async (cids, options) => {
      await raceSignal(beforePin(), options?.signal)
      await baseConnector.pinLocal?.(cids, options)
    }
  })
  const { peer } = cluster.create({ monitorPingInterval: 500, components: { connector, clock: systemClock } })
  await Promise.all([other.start(), peer.start()])
  await cluster.network.connectAll()
  await expect.poll(() => [other, peer].map((one) => one.isReady && one.metrics('ping').length), eventually).toEqual([
    2,
    2
  ])
  const server = createHttpServer(
    { api: createApi(peer), logger },
    { listen: ['/ip4/127.0.0.1/tcp/0'], accessLog: () => {}, stopTimeout: 100 }
  )
  await server.start()
  onTestFinished(() => server.stop())
  const infoOf: KuboPeers['infoOf'] = async (cid) =>
    (await peer.status(cid, { local: true })).peerMap.get(peer.peerId.toString())
  return {
    infoOf,
    other,
    otherIpfs,
    peer,
    connector,
    clock,
    ctl: async (...args) => await runInProcess(runCtl, ['--host', server.addresses()[0] ?? '', ...args]),
    hasStatus: async (cid, status) => {
      await expect.poll(async () => (await infoOf(cid))?.status, eventually).toBe(status)
    }
  }
}

/** Adds one file in chunks of 1,000 bytes, and returns its CID. */
export async function addFile (
  peer: Peer,
  content: AsyncIterable<Uint8Array> | Uint8Array,
  options: Partial<AddOptions> = {}
): Promise<CID> {
  const entry: AddEntry = {
    kind: 'file',
    path: 'file',
    content: content instanceof Uint8Array ? each([content]) : content
  }
  const added = await collect(
    peer.add(each([entry]), { pin: defaultPinOptions, chunker: 'size-1000', cidVersion: 1, ...options })
  )
  const cid = added.findLast(({ name }) => name === 'file')?.cid
  if (cid === undefined) throw new Error('the add operation returned no root CID')
  return cid
}

/** Returns the path of the file in which kubo stores a block. */
export async function blockFile (kubo: Kubo, cid: CID): Promise<string> {
  const { RepoPath } = JSON.parse(await kubo.call('repo/stat')) as { readonly RepoPath: string }
  const name = `${base32upper.encode(cid.multihash.bytes).slice(1)}.data`
  const found = (await readdir(join(RepoPath, 'blocks'), { recursive: true })).find((path) => path.endsWith(name))
  if (found === undefined) throw new Error(`block file not found for ${cid}`)
  return join(RepoPath, 'blocks', found)
}
