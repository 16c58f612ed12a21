/**
 * Measures how long a fresh Node peer takes to sync another peer's pinset over loopback TCP. Both use LevelDB and run
 * in one process. `batch` is the number of pins per delta.
 */
import { generateKeyPair } from '@libp2p/crypto/keys'
import type { PeerId } from '@libp2p/interface'
import { multiaddr } from '@multiformats/multiaddr'
import { CID } from 'multiformats/cid'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { openLevelStore } from '../../../node/store/level-store.ts'
import { nodeTransports } from '../../../node/transport/node-transports.ts'
import type { Startable } from '../../../src/base/component.ts'
import { silentLogger, startAll, stopAll, systemClock } from '../../../src/base/component.ts'
import type { Store } from '../../../src/base/store/store.ts'
import { cidKey } from '../../../src/model/pin/keys.ts'
import { encodePin } from '../../../src/model/pin/pin-proto.ts'
import { type Pin, pinWith } from '../../../src/model/pin/pin.ts'
import { bitswapExchange } from '../../../src/network/exchange/bitswap.ts'
import type { Libp2pTransport } from '../../../src/network/transport/libp2p/libp2p.ts'
import { createLibp2pTransport } from '../../../src/network/transport/libp2p/libp2p.ts'
import type { CrdtConsensus } from '../../../src/pinset/consensus/crdt/crdt-consensus.ts'
import { createCrdtConsensus } from '../../../src/pinset/consensus/crdt/crdt-consensus.ts'
import { PinMap } from '../../src/pinset/crdt-map/pin-map.ts'
import { freshCid, median } from '../load/load.ts'

interface Member {
  readonly store: Store
  readonly transport: Libp2pTransport
  readonly consensus: CrdtConsensus
  readonly parts: readonly Startable[]
}

const secret = 'ab'.repeat(32)

async function openMember (folder: string): Promise<Member> {
  const store = await openLevelStore(folder)
  const logger = silentLogger
  const listen = [multiaddr('/ip4/127.0.0.1/tcp/0')]
  const transport = await createLibp2pTransport(
    { privateKey: await generateKeyPair('Ed25519'), logger, ...nodeTransports({ listen, secret }) },
    { listen, secret, agentVersion: 'bench' }
  )
  const exchange = bitswapExchange({
    transport,
    logger,
    blocks: { get: async (cid) => await consensus.blocks.get(cid) }
  })
  const consensus = createCrdtConsensus({
    store,
    exchange,
    pubsub: transport.pubsub,
    monitor: { latestValid: () => [] },
    peerId: transport.peerId,
    clock: systemClock,
    logger,
    hooks: { pinned: () => {}, unpinned: () => {} },
    onConnect: (listener) => transport.onConnect(listener),
    streams: transport
  })
  return { store, transport, consensus, parts: [transport, exchange, consensus] }
}

/**
 * Writes pins into a store that is not in use, with `batch` pins per delta. The pins are allocated to `holder` if it is
 * given, and to all peers by default.
 */
export async function fillStore (folder: string, pins: number, batch: number, holder?: PeerId): Promise<void> {
  const where = holder === undefined
    ? { replicationFactorMin: -1, replicationFactorMax: -1 }
    : { replicationFactorMin: 1, replicationFactorMax: 1, allocations: [holder] }
  await fillStoreWith(
    folder,
    pins,
    batch,
    (index) => pinWith(CID.parse(freshCid()), { name: `pin ${index}`, ...where })
  )
}

/** Like `fillStore`, with the pins that `create` returns. */
export async function fillStoreWith (
  folder: string,
  pins: number,
  batch: number,
  create: (index: number) => Pin
): Promise<void> {
  const store = await openLevelStore(folder)
  const replica = new PinMap({ store, logger: silentLogger.forComponent('bench') })
  await replica.open()
  for (let done = 0; done < pins; done += batch) {
    const operations = Array.from({ length: Math.min(batch, pins - done) }, (_, index) => {
      const pin = create(done + index)
      return { key: cidKey(pin.cid), value: encodePin(pin), pin } as const
    })
    await replica.commit(() => operations)
  }
  await store.close()
}

export interface SyncFigures {
  /** Time from connecting a fresh peer until it has every pin. */
  readonly seconds: number
  /** Combined CPU time of both peers. */
  readonly processor: number
}

async function syncOnce (source: Member, pins: number): Promise<SyncFigures> {
  const folder = await mkdtemp(join(tmpdir(), 'pinswarm-sync-'))
  const member = await openMember(folder)
  try {
    await startAll(member.parts)
    const start = performance.now()
    const usage = process.cpuUsage()
    const [address] = source.transport.addresses()
    if (address === undefined) throw new Error('the source has no address')
    await member.transport.connect(address)
    while (
      member.consensus.log.pinset.count() < pins
      || member.consensus.progress().known !== member.consensus.progress().synced
    ) await new Promise((resolve) => setTimeout(resolve, 20))
    const { user, system } = process.cpuUsage(usage)
    return { seconds: (performance.now() - start) / 1000, processor: (user + system) / 1e6 }
  } finally {
    await stopAll(member.parts)
    await member.store.close()
    await rm(folder, { recursive: true })
  }
}

/** Returns the median results for a pinset of this size. */
export async function benchSync (pins: number, rounds: number, batch: number): Promise<SyncFigures> {
  const folder = await mkdtemp(join(tmpdir(), 'pinswarm-sync-'))
  await fillStore(folder, pins, batch)
  const source = await openMember(folder)
  try {
    await startAll(source.parts)
    const runs: SyncFigures[] = []
    for (let round = 0; round < rounds; round++) runs.push(await syncOnce(source, pins))
    return {
      seconds: median(runs.map(({ seconds }) => seconds)),
      processor: median(runs.map(({ processor }) => processor))
    }
  } finally {
    await stopAll(source.parts)
    await source.store.close()
    await rm(folder, { recursive: true })
  }
}

/** Returns the results for each size as lines to print. */
export async function syncLines (sizes: readonly number[], rounds: number, batch: number): Promise<readonly string[]> {
  const lines: string[] = []
  for (const pins of sizes) {
    const { seconds, processor } = await benchSync(pins, rounds, batch)
    lines.push(
      `${pins.toLocaleString('en')} pins, ${batch} per delta: synced in ${
        seconds.toFixed(2)
      } s (median of ${rounds}), ${Math.round(pins / seconds).toLocaleString('en')} pins/s; ${
        processor.toFixed(2)
      } s of CPU time for both peers`
    )
  }
  return lines
}
