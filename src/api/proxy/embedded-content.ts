/** Implements `cat` and `resolve` for the embedded store. */
import { errorText } from '../../base/component.ts'
import { bytesOfName } from '../../base/encoding/file-names.ts'
import type { ContentNode } from '../../content/ipfs/dag/content-reader.ts'
import { readContent } from '../../content/ipfs/dag/content-reader.ts'
import type { HeaderList } from '../http/response.ts'
import { ApiResponse } from '../http/response.ts'
import { argumentsOf } from './arguments.ts'
import type { EmbeddedCommand, EmbeddedContext } from './embedded-command.ts'
import { isOffline, locate, pathOf } from './embedded-reader.ts'
import { booleanOption, integerOption } from './flags.ts'
import { KuboApiError, kuboJson, notSupported } from './responses.ts'

type FileNode = Extract<ContentNode, { readonly kind: 'file' }>

/** Returns the headers that kubo sets on non-JSON responses. */
export const streamOf = (type: string): HeaderList => [
  ['X-Stream-Output', '1'],
  ['Content-Type', type],
  ['X-Content-Type-Options', 'nosniff']
]
export const rawStream: HeaderList = streamOf('application/octet-stream')

function bytesOption (query: URLSearchParams, name: string): bigint | undefined {
  const value = integerOption(query, name)
  if (value !== undefined && value < 0n) throw new KuboApiError(500, `cannot specify negative ${name}`)
  return value
}

/** Reads the file or link at a path. As in kubo, the content of a symbolic link is its target. */
async function fileAt (context: EmbeddedContext): Promise<Pick<FileNode, 'size' | 'content'>> {
  const { cluster, signal } = context
  const local = isOffline(context) ? await locate(context) : undefined
  const node = await (local === undefined
    ? cluster.content(pathOf(context), { signal })
    : readContent(local.cid.toString(), local.read, { signal }))
  if (node.kind === 'directory') throw new KuboApiError(500, 'this dag node is a directory')
  if (node.kind === 'file') return node
  const bytes = bytesOfName(node.target)
  return {
    size: BigInt(bytes.length),
    async *content ({ offset, length } = { offset: 0n, length: BigInt(bytes.length) }) {
      yield bytes.subarray(Number(offset), Number(offset + length))
    }
  }
}

/** Sends the files one after another. The offset and the length apply to all of them together. */
const cat: EmbeddedCommand = async (context) => {
  const { query } = context
  let [offset, total] = [bytesOption(query, 'offset') ?? 0n, 0n]
  const limit = bytesOption(query, 'length')
  const parts: Array<() => AsyncIterable<Uint8Array>> = []
  for (const arg of await argumentsOf(context)) {
    const file = await fileAt({ ...context, arg })
    const left = file.size > offset ? file.size - offset : 0n
    const range = { offset, length: limit === undefined || limit - total > left ? left : limit - total }
    if (range.length > 0n) parts.push(() => file.content(range))
    offset -= file.size - left
    total += range.length
  }
  const body = async function* (): AsyncGenerator<Uint8Array> {
    for (const part of parts) yield* part()
  }
  return new ApiResponse({
    status: 200,
    headers: [...rawStream, ['X-Content-Length', String(total)]],
    body: total === 0n ? '' : body()
  })
}

const resolve: EmbeddedCommand = async (context) => {
  const { connector, signal } = context
  const path = pathOf(context)
  if (path.startsWith('/ipns/') && booleanOption(context.query, 'recursive') === false) {
    throw notSupported('resolving only one step of a name', 'Omit the option "recursive"')
  }
  try {
    const cid = isOffline(context) ? (await locate(context)).cid : await connector.resolve(path, { signal })
    return kuboJson({ Path: `/${path.startsWith('/ipld/') ? 'ipld' : 'ipfs'}/${cid.toString()}` })
  } catch (cause) {
    throw new KuboApiError(500, errorText(cause), { cause })
  }
}

export const contentCommands: ReadonlyArray<readonly [string, EmbeddedCommand]> = [
  ['cat', cat],
  ['resolve', resolve]
]
