/** Implements `ls` for the embedded store. */
import * as dagPb from '@ipld/dag-pb'
import { UnixFS } from 'ipfs-unixfs'
import * as raw from 'multiformats/codecs/raw'
import { mapInOrder } from '../../base/async/concurrently.ts'
import { toArray } from '../../base/async/to-array.ts'
import { compareBytes } from '../../base/encoding/bytes.ts'
import { bytesOfName } from '../../base/encoding/file-names.ts'
import { encodeJson, type JsonObject } from '../../base/encoding/go/json.ts'
import type { BlockSource } from '../../content/ipfs/dag/block-source.ts'
import { directoryLinks } from '../../content/ipfs/dag/content-reader.ts'
import { type FolderLink, unixFsNode } from '../../content/ipfs/dag/unixfs-node.ts'
import { argumentsOf } from './arguments.ts'
import type { EmbeddedCommand, EmbeddedContext } from './embedded-command.ts'
import { goMode } from './embedded-files.ts'
import { locate } from './embedded-reader.ts'
import { booleanOption } from './flags.ts'
import { kuboJson, startedLines } from './responses.ts'

const types = { directory: 1, shard: 1, file: 2, raw: 2, symlink: 4 } as const
const noTime = '0001-01-01T00:00:00Z'

/** Formats the stored time of a dag-pb block with its nanoseconds, which a parsed node has lost. */
function timeOf (bytes: Uint8Array): string {
  const { mtime } = UnixFS.unmarshal(dagPb.decode(bytes).Data ?? new Uint8Array())
  return mtime === undefined
    ? noTime
    : new Date(Number(mtime.secs) * 1000).toISOString()
      .replace('.000', `.${String(mtime.nsecs ?? 0).padStart(9, '0')}`.replace(/\.?0+$/, ''))
}

/** Describes an entry. Without `resolves`, its block is not read. Like kubo, it replaces invalid UTF-8 with U+FFFD. */
async function describe ({ name, cid, size }: FolderLink, read: BlockSource, resolves: boolean): Promise<JsonObject> {
  const link = {
    Name: name.toWellFormed(),
    Hash: cid.toString(),
    Size: 0,
    Type: 0,
    Target: '',
    Mode: 0,
    ModTime: noTime
  }
  if (cid.code === raw.code) return { ...link, Size: size, Type: types.raw }
  if (cid.code !== dagPb.code || !resolves) return link
  const bytes = await read(cid)
  const node = unixFsNode(cid, bytes)
  const target = node.kind === 'symlink' ? node.target : ''
  return {
    ...link,
    Size: node.kind === 'file' ? node.size : bytesOfName(target).length,
    Type: types[node.kind],
    Target: target.toWellFormed(),
    Mode: goMode(node) ?? 0,
    ModTime: timeOf(bytes)
  }
}

/** Yields the entries of a folder, or the parts of a file. */
async function* linksOf (context: EmbeddedContext, isSorted: boolean): AsyncGenerator<JsonObject> {
  const { query, signal } = context
  const { cid, read } = await locate(context)
  const bytes = await read(cid)
  const node = unixFsNode(cid, bytes)
  const stored = node.kind === 'directory' || node.kind === 'shard'
    ? directoryLinks(node, read, { signal })
    : (node.kind === 'file' ? dagPb.decode(bytes).Links : [])
      .map(({ Name = '', Hash, Tsize = 0 }) => ({ name: Name, cid: Hash, size: BigInt(Tsize) }))
  const links = isSorted
    ? (Array.isArray(stored) ? stored : await toArray(stored)).sort((one, other) =>
      compareBytes(bytesOfName(one.name), bytesOfName(other.name))
    )
    : stored
  const resolves = booleanOption(query, 'size') !== false || booleanOption(query, 'resolve-type') !== false
  yield* mapInOrder(links, async (link) => await describe(link, read, resolves))
}

export const ls: EmbeddedCommand = async (context) => {
  const args = await argumentsOf(context)
  if (booleanOption(context.query, 'stream') !== true) {
    const objects = []
    for (const arg of args) objects.push({ Hash: arg, Links: await toArray(linksOf({ ...context, arg }, true)) })
    return kuboJson({ Objects: objects })
  }
  const lines = async function* (): AsyncGenerator<string> {
    for (const arg of args) {
      for await (const link of linksOf({ ...context, arg }, false)) {
        yield `${encodeJson({ Objects: [{ Hash: arg, Links: [link] }] })}\n`
      }
    }
  }
  return await startedLines(lines())
}
