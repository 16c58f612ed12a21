/** Implements `get` and `files/stat` for the embedded store. */
import * as dagPb from '@ipld/dag-pb'
import { UnixFS } from 'ipfs-unixfs'
import * as raw from 'multiformats/codecs/raw'
import { systemClock } from '../../base/component.ts'
import type { JsonObject } from '../../base/encoding/go/json.ts'
import { linkedSize } from '../../content/adder/linked-size.ts'
import { readContent } from '../../content/ipfs/dag/content-reader.ts'
import type { UnixFsNode } from '../../content/ipfs/dag/unixfs-node.ts'
import { unixFsNode } from '../../content/ipfs/dag/unixfs-node.ts'
import type { Block } from '../../model/blocks/connector.ts'
import { tarFile } from '../gateway/tar.ts'
import { ApiResponse } from '../http/response.ts'
import type { EmbeddedCommand } from './embedded-command.ts'
import { streamOf } from './embedded-content.ts'
import { locate, pathOf } from './embedded-reader.ts'
import { booleanOption } from './flags.ts'
import { KuboApiError, kuboJson, notSupported } from './responses.ts'
import { editRemedy } from './unsupported.ts'

function fileNode ({ cid, bytes }: Block): UnixFsNode {
  const node = unixFsNode(cid, bytes)
  if (node.kind === 'raw' && cid.code !== raw.code) {
    throw new KuboApiError(500, `${cid} is not a file or a directory. Read it with \`dag get\``)
  }
  return node
}

async function* gzipped (source: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  const { readable, writable } = new CompressionStream('gzip')
  const writer = writable.getWriter()
  const write = async (): Promise<void> => {
    for await (const chunk of source) await writer.write(chunk as Uint8Array<ArrayBuffer>)
    await writer.close()
  }
  // Aborting passes the error to the reader. It fails only if the reader has already left.
  write().catch(async (error: unknown) => await writer.abort(error)).catch(() => {})
  yield* readable
}

const get: EmbeddedCommand = async (context) => {
  const { query, signal } = context
  const [isArchive, isCompressed] = [booleanOption(query, 'archive'), booleanOption(query, 'compress')]
  const { cid, read } = await locate(context)
  const block = { cid, bytes: await read(cid) }
  fileNode(block)
  const node = await readContent(cid.toString(), read, { signal })
  let body: AsyncIterable<Uint8Array>
  if (isCompressed !== true || isArchive === true) {
    body = tarFile(cid, read, { name: pathOf(context).split('/').at(-1), mtime: systemClock.now() / 1000 })
  } else if (node.kind === 'file') body = node.content()
  else throw new KuboApiError(500, 'only a regular file can be compressed without an archive. Add the option "archive"')
  return new ApiResponse({
    status: 200,
    headers: [
      ...streamOf(isCompressed === true ? 'application/gzip' : 'application/x-tar'),
      ['X-Content-Length', String(node.kind === 'file' ? node.size : linkedSize(block))]
    ],
    body: isCompressed === true ? gzipped(body) : body
  })
}

/** Returns the mode as Go's `FileMode`, which has the type, setuid, setgid and sticky in its high bits. */
export function goMode ({ kind, metadata }: UnixFsNode, mode = metadata?.mode): number | undefined {
  if (mode === undefined) return undefined
  const type = kind === 'symlink' ? 2 ** 27 : kind === 'file' ? 0 : 2 ** 31
  return type + (mode & 0o777 | (mode & 0o6000) << 12 | (mode & 0o1000) << 11)
}

function statOf (block: Block): JsonObject {
  const node = fileNode(block)
  const { Data, Links } = node.kind === 'raw' ? { Data: undefined, Links: [] } : dagPb.decode(block.bytes)
  // The time in `node` has lost its nanoseconds.
  const { mtime, data } = Data === undefined ? { data: block.bytes, mtime: undefined } : UnixFS.unmarshal(Data)
  const isDirectory = node.kind === 'directory' || node.kind === 'shard'
  return {
    Hash: block.cid.toString(),
    Size: isDirectory ? 0 : node.kind === 'file' ? node.size : data?.length ?? 0,
    CumulativeSize: linkedSize(block),
    Blocks: Links.length,
    Type: isDirectory ? 'directory' : 'file',
    Mtime: mtime?.secs || undefined,
    MtimeNsecs: mtime?.nsecs || undefined,
    Mode: (goMode(node) ?? (node.kind === 'symlink' ? goMode(node, 0o777) : undefined))?.toString(8).padStart(4, '0')
  }
}

const stat: EmbeddedCommand = async (context) => {
  const { arg } = context
  if (arg === '') throw new KuboApiError(400, 'argument "path" is required')
  if (!arg.startsWith('/')) throw new KuboApiError(500, 'paths must start with a leading slash')
  if (!arg.startsWith('/ipfs/')) throw notSupported('a path outside /ipfs/', editRemedy)
  const { cid, read } = await locate(context)
  return kuboJson(statOf({ cid, bytes: await read(cid) }))
}

export const fileCommands: ReadonlyArray<readonly [string, EmbeddedCommand]> = [['get', get], ['files/stat', stat]]
