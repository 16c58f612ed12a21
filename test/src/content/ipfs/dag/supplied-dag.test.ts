/** Tests the measuring of a DAG from an untrusted source against a model. */
import * as dagCbor from '@ipld/dag-cbor'
import * as fc from 'fast-check'
import { CID } from 'multiformats/cid'
import { identity } from 'multiformats/hashes/identity'
import { sha1 } from 'multiformats/hashes/sha1'
import { expect, test } from 'vitest'
import { maxDepth, SuppliedDag } from '../../../../../src/content/ipfs/dag/supplied-dag.ts'
import type { Block } from '../../../../../src/model/blocks/connector.ts'
import { type Dag, dagOf, file, folder, leaf } from '../../../api/pinsvc/dags.ts'

async function measure (cid: CID, blocks: readonly Block[]) {
  const dag = new SuppliedDag(() => {})
  for (const block of blocks) await dag.add(block)
  return { ...dag.measure(cid), paths: Array.from(dag.paths(cid), ({ path }) => path) }
}

type Tree = readonly string[] | { readonly [name: string]: Tree }
const { tree } = fc.letrec<{ tree: Tree }>((tie) => ({
  tree: fc.oneof(
    { maxDepth: 3 },
    fc.array(fc.constantFrom('', 'x', 'yy'), { maxLength: 3 }),
    fc.dictionary(fc.constantFrom('a', 'b', 'c'), tie('tree'))
  )
}))
const isFile = (given: Tree): given is readonly string[] => Array.isArray(given)
const pathsOf = (given: Tree): string[] =>
  isFile(given)
    ? []
    : Object.keys(given).sort().flatMap((
      name
    ) => [name, ...pathsOf(given[name] ?? []).map((path) => `${name}/${path}`)])
async function build (given: Tree): Promise<Dag> {
  if (isFile(given)) return await file(await Promise.all(given.map(leaf)))
  const entries = await Promise.all(
    Object.entries(given).map(async ([name, below]) => [name, await build(below)] as const)
  )
  return await folder(Object.fromEntries(entries))
}

test('measures a DAG in any order, and refuses it if a block is missing or changed', async () => {
  await fc.assert(fc.property(tree, fc.nat(), fc.nat(), async (given, turn, flip) => {
    const dag = await build(given)
    const at = turn % dag.blocks.length
    const blocks = [...dag.blocks.slice(at), ...dag.blocks.slice(0, at)]
    const paths = pathsOf(given)
    expect(await measure(dag.cid, blocks)).toMatchObject({ size: dag.size, entries: paths.length, paths })
    const { cid, bytes } = blocks[0] ?? expect.unreachable()
    const others = blocks.filter((block) => !block.cid.equals(cid))
    await expect(measure(dag.cid, others)).rejects.toThrow('incomplete')
    const changed = bytes.length === 0
      ? Uint8Array.of(1)
      : bytes.with(flip % bytes.length, (bytes[flip % bytes.length] ?? 0) ^ 1)
    await expect(measure(dag.cid, [{ cid, bytes: changed }, ...others])).rejects.toThrow('does not match')
  }))
})

test('follows inline blocks and other codecs', async () => {
  const hidden = await leaf('hidden')
  const bytes = dagCbor.encode([hidden.cid, hidden.cid])
  const root = { cid: CID.createV1(dagCbor.code, identity.digest(bytes)) }
  await expect(measure(root.cid, [])).rejects.toThrow('incomplete')
  expect(await measure(root.cid, hidden.blocks)).toMatchObject({ size: bytes.length + 12, blocks: 3 })
})

test('refuses false sizes, unlinked blocks, weak hashes, and too many blocks or levels', async () => {
  const part = await leaf('part')
  let [bomb, chain] = [part, part]
  for (let level = 0; level < 21; level++) bomb = await file([bomb, bomb])
  for (let level = 0; level <= maxDepth; level++) chain = await file([chain])
  const bytes = new Uint8Array(1)
  const weak = CID.createV1(0x55, await sha1.digest(bytes))
  const inner = await folder({ a: part })
  for (
    const [dag, message] of [
      [await folder({ a: { ...part, size: 3 } }), 'false size'],
      [await folder({ a: { ...part, size: 5 } }), 'false size'],
      [await file([{ ...part, length: 9 }]), 'false size'],
      [await file([inner]), 'false size'],
      [{ ...part, blocks: inner.blocks }, 'does not link'],
      // The same bytes have no links as a raw block.
      [{ ...inner, blocks: (await leaf(inner.blocks[0]?.bytes ?? '')).blocks }, 'incomplete'],
      [{ cid: weak, blocks: [{ cid: weak, bytes }] }, 'weak hash'],
      [await dagOf(0x90, bytes), 'codec'],
      [bomb, '1,000,000 blocks'],
      [chain, '256 levels']
    ] as const
  ) await expect(measure(dag.cid, dag.blocks), message).rejects.toThrow(message)
})
