/**
 * Tests sharded adds in a mixed cluster. Both implementations produce the same shards, store them, and remove them
 * along with their root.
 */
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest'
import { has, needs } from '../../prerequisites.ts'
import type { Member, MixedCluster } from '../members.ts'
import { pinnedAt, startMixed, statusOf, wait } from '../members.ts'

const present = has('go', 'kubo')

interface Added {
  readonly name: string
  readonly cid: string
  readonly size: number
  readonly allocations?: readonly string[]
}
interface StoredPin {
  readonly cid: string
  readonly name: string
  readonly type: string
  readonly max_depth: number
  readonly reference: string | null
  readonly allocations: readonly string[]
}

/** Returns deterministic pseudorandom bytes for a seed. */
function bytesOf (seed: number, length: number): Uint8Array<ArrayBuffer> {
  const bytes = new Uint8Array(length)
  for (let index = 0, state = seed; index < length; index++) {
    state = (Math.imul(state, 1_103_515_245) + 12_345) >>> 0
    bytes[index] = state >>> 16
  }
  return bytes
}

const root = (added: readonly Added[]): string => added.find(({ name }) => name === 'd')?.cid ?? ''

async function addSharded ({ base }: Member, seed: number): Promise<readonly Added[]> {
  const form = new FormData()
  for (const [path, length] of [['d/a.bin', 700_000], ['d/sub/b.bin', 300_000], ['d/z.txt', 5]] as const) {
    form.append('file', new Blob([bytesOf(seed + length, length)]), encodeURIComponent(path))
  }
  const query = 'shard=true&shard-size=400000&name=sh&replication-min=1&replication-max=1&stream-channels=false'
  const response = await fetch(`${base}/add?${query}`, { method: 'POST', body: form })
  const body: unknown = await response.json()
  expect(response.status, JSON.stringify(body)).toBe(200)
  return body as readonly Added[]
}

const pinsOf = async (member: Member): Promise<readonly StoredPin[]> =>
  (await member.get('/allocations?filter=all')).trim().split('\n').map((line) => JSON.parse(line) as StoredPin)

describe.runIf(present)(
  `sharded adds in a mixed cluster${needs('go', 'kubo')}`,
  () => {
    let cluster: MixedCluster
    beforeAll(async () => {
      cluster = await startMixed([
        { name: 'go', side: 'go', ipfs: 'kubo' },
        { name: 'ours', side: 'ours', ipfs: 'kubo' },
        { name: 'helia', side: 'ours', ipfs: 'helia' }
      ])
    }, 120_000)
    afterAll(async () => {
      await cluster.close()
    }, 60_000)

    test(
      'both implementations create identical shards, store them on the allocated peers, and remove them on unpin',
      async () => {
        let first: unknown
        for (const [adder, remover] of [['go', 'ours'], ['ours', 'go'], ['helia', 'go']] as const) {
          const added = await addSharded(cluster.member(adder), 7)
          const same = added.map(({ name, cid, size }) => ({ name, cid, size }))
          first ??= same
          expect(same, adder).toEqual(first)
          const cid = root(added)
          const shards = added.filter(({ name }) => name.startsWith('shard-'))
          expect(shards.length).toBeGreaterThan(2)
          for (const member of cluster.members) {
            await vi.waitFor(async () => {
              expect(await pinnedAt(member), member.name).toHaveLength(shards.length + 2)
            }, wait)
            const pins = await pinsOf(member)
            const chain = shards.map(({ cid: shard }) => pins.find((pin) => pin.cid === shard))
            expect(chain.map((pin) => pin?.reference)).toEqual([
              null,
              ...shards.slice(0, -1).map(({ cid: before }) => before)
            ])
            expect(chain.map((pin) => [pin?.type, pin?.max_depth, pin?.allocations])).toEqual(
              shards.map(({ allocations }) => ['shard-pin', 1, allocations])
            )
            expect(pins.find((pin) => pin.cid === cid)).toMatchObject({
              name: 'sh',
              type: 'meta-pin',
              reference: added.find(({ name }) => name === 'sh-clusterDAG')?.cid
            })
            // A Go peer reports `remote`, because it queries only the peers that a pin is allocated to, and a meta pin
            // has no allocations.
            const status = member.side === 'go' ? 'remote' : 'sharded'
            await vi.waitFor(async () => {
              expect(await statusOf(member, cid)).toEqual({ go: status, ours: status, helia: status })
            }, wait)
            const recovered = await (await fetch(`${member.base}/pins/${cid}/recover`, { method: 'POST' })).json() as {
              peer_map: Record<string, { status: string }>
            }
            expect(Object.values(recovered.peer_map).map((each) => each.status)).toEqual([status, status, status])
            expect(await member.get(`/pins/${cid}?local=true`)).toContain('"status":"sharded"')
          }
          const names = new Map(cluster.members.map(({ id, name }) => [id, name]))
          // Skip the last shard, because pinning it makes kubo fetch the entire DAG from the other peers: kubo cannot
          // limit the depth of a pin.
          for (const { cid: shard, allocations = [] } of shards.slice(0, -1)) {
            const expected = Object.fromEntries(
              cluster.members.map(({ id, name }) => [name, allocations.includes(id) ? 'pinned' : 'remote'])
            )
            await vi.waitFor(async () => {
              expect(await statusOf(cluster.member(remover), shard), [...names.values()].join()).toEqual(expected)
            }, wait)
          }
          const removed = await fetch(`${cluster.member(remover).base}/pins/${cid}`, { method: 'DELETE' })
          expect([removed.status, (await removed.json() as StoredPin).type]).toEqual([200, 'meta-pin'])
          for (const member of cluster.members) {
            await vi.waitFor(async () => {
              expect(await pinnedAt(member), member.name).toEqual([])
            }, wait)
          }
        }
      },
      180_000
    )
  }
)
