/** The faults of a year. The operator is not told about them. */
import assert from 'node:assert/strict'
import { open, rename, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { codeOf, withHandle } from '../../node/system/files.ts'
import { shuffled } from '../../src/base/collections/shuffle.ts'
import { freeSpaceOf } from '../../src/content/ipfs/disk-space.ts'
import type { AlertName } from '../../src/features/alerts/types.ts'
import { seededRandom } from '../doubles/random.ts'
import type { Machine } from '../e2e/support/machines.ts'
import type { Choices } from './choices.ts'
import type { AgingCluster } from './cluster.ts'
import { packsOf } from './copies.ts'
import type { Users } from './users.ts'

export interface World {
  readonly cluster: AgingCluster
  readonly users: Users
  readonly choices: Choices
}

export interface Fault {
  /** Runs at the beginning of the month. */
  readonly begin?: (world: World) => Promise<void>
  /** Runs once for each server, during the requests of a day. */
  readonly interrupt?: (world: World, server: Machine) => Promise<void>
  /** One of these alerts must be active at the end of the month. */
  readonly alerts?: readonly AlertName[]
}

/**
 * Spares the manager, which invites the visitors, so that one store reaches the age of the cluster. Also spares the
 * newest server, which may not have any files yet.
 */
const victimOf = ({ cluster, choices }: World): Machine => choices.oneOf(cluster.servers.slice(1, -1))

const restartWith = (signal: NodeJS.Signals): Fault => ({
  interrupt: async ({ cluster, choices }, server) => {
    await sleep(choices.below(200))
    await cluster.stop(server, signal)
    await cluster.start(server)
    await cluster.connected()
  }
})

/** Flips a bit anywhere in a pack: in a file, in the bin, in a deleted block or in a header. */
async function flipBit ({ choices }: World, pack: string): Promise<void> {
  await withHandle(open(pack, 'r+'), async (file) => {
    const position = choices.below((await file.stat()).size)
    const { buffer } = await file.read(Buffer.of(0), 0, 1, position)
    await file.write(Buffer.of(buffer.readUInt8() ^ 1 << choices.below(8)), 0, 1, position)
  }).catch((error: unknown) => {
    // A compaction may just have deleted the pack.
    if (codeOf(error) !== 'ENOENT') throw error
  })
}

async function spaceOf ({ client }: Machine): Promise<{ free: number, limit: number }> {
  const stat = await client.storage()
  return { free: Number(freeSpaceOf(stat)), limit: Number(stat.storageMax) }
}

/** Returns the number of bytes that fit into the cluster with one copy on `server`, and two on other servers. */
async function capacityWith ({ servers }: AgingCluster, server: Machine): Promise<number> {
  const freeOf = async (machine: Machine): Promise<number> => (await spaceOf(machine)).free
  const others = await Promise.all(servers.filter((other) => other !== server).map(freeOf))
  const total = others.reduce((sum, free) => sum + free)
  // The largest of the other stores can hold only one of the two copies.
  return Math.min(await freeOf(server), total / 2, total - Math.max(...others))
}

export const faults = {
  restarts: restartWith('SIGTERM'),
  kills: restartWith('SIGKILL'),
  'dead-disk': {
    alerts: ['storage_failed'],
    begin: async (world) => {
      const store = join(victimOf(world).folder, 'helia')
      await rename(store, `${store}.dead`)
      await rm(`${store}.dead`, { recursive: true })
    }
  },
  'dead-machine': { alerts: ['offline'], begin: async (world) => await world.cluster.destroy(victimOf(world)) },
  outage: { alerts: ['offline'], begin: async (world) => await world.cluster.stop(victimOf(world), 'SIGKILL') },
  'bit-rot': {
    begin: async (world) => {
      const packs = await packsOf(world.choices.oneOf(world.cluster.servers))
      for (let count = 0; count < 20; count++) await flipBit(world, world.choices.oneOf(packs))
    }
  },
  'full-store': {
    // The removals of the month can leave more than 5% free.
    alerts: ['storage_full', 'storage_low'],
    begin: async ({ cluster, users, choices }) => {
      const server = choices.oneOf(cluster.servers)
      const request = { userAllocations: [await server.id()], chunker: 'size-262144' }
      const size = 200_000
      for (let free = await capacityWith(cluster, server); free > -2 * size; free -= size) {
        if (await users.add('bulk', request, choices.bytes(size))) continue
        // The operator raises the limits one by one, so the store of another copy can fill up first.
        const stores = await Promise.all(cluster.servers.map(spaceOf))
        assert(stores.some((store) => store.free < store.limit / 2), users.failures.at(-1))
      }
    }
  }
} as const satisfies Readonly<Record<string, Fault>>

export type FaultName = keyof typeof faults

/** Returns the fault of each month. The first year loses a disk and a machine, and later years one of them in turn. */
export function schedule (years: number, seed: number): ReadonlyArray<FaultName | undefined> {
  const random = seededRandom(seed)
  return Array.from({ length: years }, (_, year) => {
    const skipped = year === 0 ? undefined : year % 2 === 0 ? 'dead-disk' : 'dead-machine'
    const names = (Object.keys(faults) as FaultName[]).filter((name) => name !== skipped)
    return shuffled(Array.from({ length: 12 }, (_, month) => names[month]), random)
  }).flat()
}
