/** Finds other people's files that a publish without `--merge` is about to remove or revert. */
import { mapInOrder } from '../../base/async/concurrently.ts'
import { formatCid } from '../../base/encoding/cid-text.ts'
import { pathBelow } from '../../content/ipfs/dag/path-below.ts'
import { safeFileName } from '../../content/ipfs/dag/portable-names.ts'
import { mergedHeads } from '../../content/versions/merge/heads.ts'
import { type Entries, StoredNode } from '../../content/versions/merge/nodes.ts'
import type { Comparison } from './types.ts'

/** The versions of a name could not be read, so it is unknown whose files they have. */
export class UnreadableHeadsError extends Error {
  override name = 'UnreadableHeadsError'
}

/** Returns the name that a version which is a single file has among the rescued files. */
const singleName = ({ record }: Comparison): string => safeFileName(record.name.replace(/^.*\//s, ''))

/** Returns the entries of all heads. A head that is a single file counts as a folder with that file. */
export async function entriesOfHeads (input: Comparison): Promise<Entries> {
  const { entries } = await mergedHeads(input.state, async (version) => {
    const root = input.open(version, input.hashed.folderBlocks)
    return await root.entries() ?? new Map([[singleName(input), root]])
  })
  return entries
}

/** Returns the files among `heads` whose bytes the folder neither has nor has had, by their path. */
export async function othersFiles (input: Comparison, heads: Entries): Promise<ReadonlyMap<string, StoredNode>> {
  const { local, record: { base }, hashed: { entries, folderBlocks } } = input
  const own = new Set([
    ...Array.from(entries.values(), (cid) => cid && formatCid(cid)),
    ...Array.from(base.values(), ({ cid }) => cid)
  ])

  async function hasBytes (stored: string, node: StoredNode): Promise<boolean> {
    const path = entries.get('') !== undefined && stored === singleName(input) ? '' : stored
    const entry = base.get(path)
    return (entries.get(path) !== undefined && await local.isSameFile(path, node))
      || (entry !== undefined && await local.isSameFile(node, entry))
  }

  const files = new Map<string, StoredNode>()
  async function search (parent: string, folder: Entries): Promise<void> {
    const unknown = [...folder].filter(([, { cid }]) =>
      cid === undefined || !(own.has(`${cid}`) || folderBlocks.has(`${cid}`))
    )
    const opened = mapInOrder(unknown, async ([name, node]) => ({ name, node, below: await node.entries() }))
    for await (const { name, node, below } of opened) {
      const path = pathBelow(parent, name)
      if (below !== undefined) await search(path, below)
      else if (node instanceof StoredNode && !await hasBytes(path, node)) files.set(path, node)
    }
  }
  await search('', heads)
  return files
}
