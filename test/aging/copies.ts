/** Checks the acknowledged files against the pinsets, and against the bytes in the packs. */
import { CID } from 'multiformats/cid'
import assert from 'node:assert/strict'
import { hash } from 'node:crypto'
import { join } from 'node:path'
import { parseLayout } from '../../node/ipfs/packs/records.ts'
import { bytesIfExists } from '../../node/system/files.ts'
import { toArray } from '../../src/base/async/to-array.ts'
import { linksOf } from '../../src/model/blocks/block.ts'
import type { Pin } from '../../src/model/pin/pin.ts'
import type { Machine } from '../e2e/support/machines.ts'
import { packsIn } from '../e2e/support/stored-bytes.ts'
import { type AgingCluster, copies } from './cluster.ts'
import { keptVersions, sitePin, type StoredFile, type Users } from './users.ts'
import { waitUntil } from './wait.ts'

export const packsOf = async ({ folder }: Machine): Promise<readonly string[]> =>
  await packsIn(join(folder, 'helia/blocks/packs'))

interface StoreContent {
  readonly packs: readonly Buffer[]
  /** The blocks of the intact records, by their SHA-256 in hex. */
  readonly blocks: ReadonlyMap<string, Buffer>
}

async function readStore (server: Machine): Promise<StoreContent> {
  const packs = await Promise.all((await packsOf(server)).map(async (path) => await bytesIfExists(path) ?? Buffer.of()))
  const blocks = new Map<string, Buffer>()
  for (const pack of packs) {
    for (let at = 0; at < pack.length; at++) {
      const layout = parseLayout(pack, at)
      if (layout === undefined) continue
      const block = pack.subarray(at + layout.block, at + layout.length)
      const digest = hash('sha256', block)
      if (digest !== pack.toString('hex', at + layout.block - 32, at + layout.block)) continue
      blocks.set(digest, block)
      at += layout.length - 1
    }
  }
  return { packs, blocks }
}

/**
 * Returns true if a store has the bytes of all blocks of a DAG. A block also counts if the length or the CID before it
 * is damaged, because the store finds it through its index. `known` has the blocks of all stores.
 */
function hasDag (store: StoreContent | undefined, cid: CID, known: StoreContent['blocks']): boolean {
  const digest = Buffer.from(cid.multihash.digest).toString('hex')
  const block = known.get(digest)
  if (store === undefined || block === undefined) return false
  const isStored = store.blocks.has(digest) || store.packs.some((pack) => pack.includes(block))
  return isStored && linksOf(cid, block).every((link) => hasDag(store, link, known))
}

/** Returns the pins by CID. Throws unless all running servers have applied the same changes. */
export async function agreedPinset ({ running, manager }: AgingCluster): Promise<ReadonlyMap<string, Pin>> {
  const states = await Promise.all(running.map(async ({ client }) => await client.sync()))
  const applied = states.flatMap(({ synced, known }) => [synced, known])
  assert(new Set(applied).size === 1, `the servers have applied and know ${applied.join(', ')} changes`)
  return new Map((await toArray(manager.client.pins())).map((pin) => [pin.cid.toString(), pin]))
}

/** Waits until each file is allocated to exactly three running servers, whose packs have all of its blocks. */
export async function expectCopies (cluster: AgingCluster, { files }: Users): Promise<void> {
  await waitUntil('a file lacks copies', async () => {
    const pins = await agreedPinset(cluster)
    const stores = new Map<string, StoreContent>()
    for (const server of cluster.running) stores.set(await server.id(), await readStore(server))
    const known = new Map([...stores.values()].flatMap(({ blocks }) => [...blocks]))
    for (const { name, cid } of files) {
      const { allocations } = pins.get(cid) ?? assert.fail(`${name} is not in the pinset`)
      const intact = allocations.filter((peer) => hasDag(stores.get(peer.toString()), CID.parse(cid), known))
      assert(
        intact.length === copies && allocations.length === copies,
        `${name} (${cid}) is intact on ${intact.length} of its ${allocations.length} holders`
      )
    }
  }, 1000)
}

/** Waits until the servers have removed the expired files and the old versions. */
export async function expectExpiry (cluster: AgingCluster): Promise<void> {
  await waitUntil('expired files or old versions remain', async () => {
    const pins = [...(await agreedPinset(cluster)).values()]
    assert.deepEqual(pins.filter(({ expireAt = Infinity }) => expireAt < cluster.now()).map(({ name }) => name), [])
    assert(pins.filter(({ name }) => name === sitePin).length <= keptVersions, 'the site has too many versions')
  }, 500)
}

/** Checks that no server has a pin that a user has removed. */
export async function expectNoOtherPins ({ running }: AgingCluster, { files }: Users): Promise<void> {
  const expected = new Set([sitePin, ...Array.from(files, ({ name }) => name)])
  for (const { client } of running) {
    assert.deepEqual((await toArray(client.pins())).map(({ name }) => name).filter((name) => !expected.has(name)), [])
  }
}

export async function expectReadable (server: Machine, { name, cid, path, bytes }: StoredFile): Promise<void> {
  assert(bytes.equals(Buffer.concat(await toArray(server.client.cat(cid + path)))), `${name} has the wrong content`)
}
