/** Measures the cost of rewards with 2,000 peers of 1 TB each, and with a 10 GiB pin. */
import * as dagCbor from '@ipld/dag-cbor'
import { peerIdFromString } from '@libp2p/peer-id'
import { execFileSync } from 'node:child_process'
import { randomBytes, randomInt } from 'node:crypto'
import { mkdtemp, open, readFile, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { openLevelStore } from '../../../node/store/level-store.ts'
import { systemClock } from '../../../src/base/component.ts'
import type { Store } from '../../../src/base/store/store.ts'
import { Catalog } from '../../../src/features/rewards/audit/catalog.ts'
import { drawPin, portionsOf } from '../../../src/features/rewards/audit/paid-bytes.ts'
import { bundleOf, judgeEpoch, verifyBundle } from '../../../src/features/rewards/settle/outcome.ts'
import { TreeStore } from '../../../src/features/rewards/slices/tree-store.ts'
import { isInTree } from '../../../src/features/rewards/slices/tree.ts'
import { pinWith } from '../../../src/model/pin/pin.ts'
import { testCid } from '../../contract/values.ts'
import type { MemberSettings } from '../../interop/members.ts'
import { has } from '../../prerequisites.ts'
import { MemoryCommunity } from '../../src/features/rewards/in-memory.ts'
import { rewardsAt, startCommunity } from '../../src/features/rewards/processes.ts'
import { blockOf, contentOf, signedEpoch } from '../../src/features/rewards/values.ts'
import { median } from '../load/load.ts'

const peerCount = 2000
const slotMs = 2_700_000
const blockSize = 256 * 1024

async function msOf (work: () => unknown): Promise<number> {
  const begin = performance.now()
  await work()
  return performance.now() - begin
}

const ofCore = (msInSlot: number): string => `${(100 * msInSlot / slotMs).toFixed(2)} % of one core`

async function* settling (): AsyncGenerator<string> {
  const { community, records, days, close, checks } = await signedEpoch(peerCount)
  const daily = [...days, close, ...checks].reduce((total, { bytes }) => total + bytes.length, 0)
  yield `settling an epoch: ${(await msOf(() => judgeEpoch(community, 1, records))).toFixed(0)} ms`
  yield `settling an epoch and verifying every signature: ${
    (await msOf(async () => await verifyBundle(bundleOf(community, 1, records)))).toFixed(0)
  } ms`
  yield `records per peer per day: ${(daily / peerCount).toFixed(0)} bytes`
}

/**
 * Measures scanning the pinset and selecting one random pin per peer to audit. Each peer holds 100 pins of 10 GB, and
 * each pin has three holders.
 */
async function* drawing (store: Store): AsyncGenerator<string> {
  const { peers, policy } = await signedEpoch(peerCount, { minAgeSeconds: 0 })
  const ids = peers.map((peer) => peerIdFromString(peer))
  const community = new MemoryCommunity()
  await community.found()
  for (const name of ['second', 'third']) await community.member(name).stop()
  const { log } = community.payer.context.consensus
  const count = Math.ceil(peerCount * 100 / 3)
  for (let number = 0; number < count; number += 1000) {
    await Promise.all(Array.from({ length: Math.min(1000, count - number) }, async (_, position) => {
      const allocations = [0, 1, 2].flatMap((copy) => ids[(3 * (number + position) + copy) % peerCount] ?? [])
      await log.put({
        ...pinWith(testCid(number + position), { replicationFactorMin: 3, replicationFactorMax: 3 }),
        allocations
      })
    }))
  }
  const catalog = new Catalog(store, log.pinset, systemClock)
  for (const pins of (await catalog.scan(policy.body, {})).allocated.values()) for (const pin of pins) pin.size = 1e10
  const ms = await msOf(async () => {
    const holdings = await catalog.scan(policy.body, {})
    for (const peer of peers) {
      const shares = portionsOf(holdings, [peer, new Set()], [], { copies: 3, admitted: peerCount })
      if (drawPin(shares, Math.random()) === undefined) throw new Error(`${peer} holds no pins`)
    }
  })
  await community.stop()
  yield `scanning ${count} pins and selecting one per peer: ${ms.toFixed(0)} ms per audit slot, ${ofCore(ms)}`
}

/** Measures a real auditor's CPU time per audit, and extrapolates it to all peers. */
async function* auditing (owner: MemberSettings): AsyncGenerator<string> {
  const { member, close } = await startCommunity([owner], {}, blockSize)
  try {
    const used = async (): Promise<number> =>
      (await readFile(`/proc/${member('payer').pid()}/stat`, 'utf8')).split(' ').slice(13, 15).reduce(
        (ms, ticks) => ms + 10 * Number(ticks),
        0
      )
    await sleep(2000)
    const [audits, before] = [200, await used()]
    for (let round = 0; round < audits; round++) {
      const { verdict, reason } = await rewardsAt(member('payer')).rewardsAudit({ peer: member(owner.name).id })
      if (verdict !== 'pass') throw new Error(`${verdict}: ${reason}`)
    }
    const each = (await used() - before) / audits
    yield `block audit of ${owner.name}: ${each.toFixed(1)} ms of CPU time; for ${peerCount} peers, ${
      ofCore(each * peerCount)
    }`
  } finally {
    await close()
  }
}

async function* proving (store: Store, path: string, gibibytes: number): AsyncGenerator<string> {
  const file = await open(path, 'w+')
  const bytes = randomBytes(blockSize)
  const leaves = Array.from({ length: gibibytes * 4096 }, (_, position) => ({
    cid: blockOf(Buffer.from(String(position))).cid,
    bytes
  }))
  for (const _ of leaves) await file.write(bytes)
  await file.sync()
  const { root } = contentOf(leaves)
  const places = new Map(leaves.map(({ cid }, position) => [cid.toString(), position * blockSize]))
  const trees = new TreeStore(store, {
    get: async (cid) =>
      cid.equals(root.cid)
        ? root.bytes
        : (await file.read(Buffer.allocUnsafe(blockSize), 0, blockSize, places.get(cid.toString()))).buffer
  })
  const [pin, begin] = [root.cid.toString(), performance.now()]
  const tree = await trees.build(pin)
  yield `building the Merkle tree of ${gibibytes} GiB: ${
    (tree.bytes / 1000 / (performance.now() - begin)).toFixed(0)
  } MB/s`
  // Evicts the file from the page cache.
  execFileSync('dd', [`if=${path}`, 'iflag=nocache', 'count=0', 'status=none'])
  const times: number[] = []
  while (times.length < 200) {
    const index = randomInt(tree.pieces)
    times.push(
      await msOf(async () => {
        if (!isInTree(tree, index, await trees.prove(pin, index))) {
          throw new Error(`the proof of piece ${index} is invalid`)
        }
      })
    )
  }
  const { length } = dagCbor.encode(await trees.prove(pin, 0))
  yield `proving one piece (disk read and hashing): median ${median(times).toFixed(1)} ms, max ${
    Math.max(...times).toFixed(1)
  } ms, ${length} bytes`
  await file.close()
}

export async function* rewardsLines (): AsyncGenerator<string> {
  const folder = await mkdtemp(join(tmpdir(), 'pinswarm-bench-'))
  const store = await openLevelStore(join(folder, 'store'))
  // Keeps the process alive, because simulated time has no real timers.
  const alive = setInterval(() => {}, 1000)
  try {
    yield* settling()
    yield* drawing(store)
    yield* auditing({ name: 'pinswarm', side: 'ours', ipfs: 'helia' })
    if (has('go', 'kubo')) yield* auditing({ name: 'Go', side: 'go', ipfs: 'kubo' })
    yield* proving(store, join(folder, 'blocks'), 10)
  } finally {
    clearInterval(alive)
    await store.close()
    await rm(folder, { recursive: true })
  }
}
