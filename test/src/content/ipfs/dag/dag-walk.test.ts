import * as dagPb from '@ipld/dag-pb'
import { CID } from 'multiformats/cid'
import * as raw from 'multiformats/codecs/raw'
import { identity } from 'multiformats/hashes/identity'
import { expect, it } from 'vitest'
import { maxRemembered, walkDag } from '../../../../../src/content/ipfs/dag/dag-walk.ts'

const named = (name: string, codec: number): CID => CID.createV1(codec, identity.digest(new TextEncoder().encode(name)))
const nameOf = (cid: CID): string => new TextDecoder().decode(cid.multihash.digest)

/** Walks a DAG in which the leaves are the names without an entry in `nodes`. Counts the visits of each block. */
async function visitsOf (nodes: Readonly<Record<string, readonly string[]>>): Promise<ReadonlyMap<string, number>> {
  const visits = new Map<string, number>()
  await walkDag(named('root', dagPb.code), async (cid) => {
    const name = nameOf(cid)
    visits.set(name, (visits.get(name) ?? 0) + 1)
    const links = nodes[name]?.map((link) => ({ Hash: named(link, link in nodes ? dagPb.code : raw.code) }))
    return links && dagPb.encode({ Links: links })
  }, { maxDepth: -1, concurrency: 1 })
  return visits
}

const shared = { a: ['node', 'leaf'], b: ['node', 'leaf'], node: ['below'] }

it('visits shared blocks once', async () => {
  expect([...(await visitsOf({ root: ['a', 'b'], ...shared })).values()]).toEqual([1, 1, 1, 1, 1, 1])
})

it('visits every block of a large DAG, and repeats only blocks without links', async () => {
  const leaves = Array.from({ length: maxRemembered }, (_, index) => String(index))
  const visits = await visitsOf({ root: ['a', 'b', ...leaves], ...shared })
  expect(visits.size).toBe(maxRemembered + 6)
  expect([...visits].filter(([, count]) => count > 1)).toEqual([['leaf', 2]])
})
