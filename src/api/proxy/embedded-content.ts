/** Implements `cat`, `ls` and `resolve` for the embedded store. */
import { errorText } from '../../base/component.ts'
import type { JsonObject } from '../../base/encoding/go/json.ts'
import { encodeJson } from '../../base/encoding/go/json.ts'
import type { HeaderList } from '../http/response.ts'
import { ApiResponse } from '../http/response.ts'
import type { EmbeddedCommand, EmbeddedContext } from './embedded-command.ts'
import { KuboApiError, kuboJson } from './responses.ts'
import { parseTarget } from './target.ts'

/** The headers that kubo sets on non-JSON responses. */
export const rawStream: HeaderList = [
  ['X-Stream-Output', '1'],
  ['Content-Type', 'application/octet-stream'],
  ['X-Content-Type-Options', 'nosniff']
]

/** Converts the command's argument to an IPFS path. */
export function pathOf ({ arg }: Pick<EmbeddedContext, 'arg'>): string {
  if (arg === '') throw new KuboApiError(400, 'argument "ipfs-path" is required')
  const target = parseTarget(arg)
  return 'cid' in target ? `/ipfs/${target.cid}` : target.path
}

function bytesOption (query: URLSearchParams, name: string): bigint | undefined {
  const text = query.get(name) ?? ''
  if (text === '') return undefined
  if (!/^-?\d{1,18}$/.test(text)) {
    throw new KuboApiError(
      400,
      `could not convert value ${JSON.stringify(text.slice(0, 64))} to type "int64" (for option "${name}")`
    )
  }
  const value = BigInt(text)
  if (value < 0n) throw new KuboApiError(500, `cannot specify negative ${name}`)
  return value
}

const cat: EmbeddedCommand = async (context) => {
  const { cluster, query, signal } = context
  const [offset = 0n, length] = [bytesOption(query, 'offset'), bytesOption(query, 'length')]
  const node = await cluster.content(pathOf(context), { signal })
  if (node.kind === 'directory') throw new KuboApiError(500, 'this dag node is a directory')
  if (node.kind === 'symlink') throw new KuboApiError(500, 'this dag node is a symbolic link')
  const left = node.size > offset ? node.size - offset : 0n
  const wanted = length === undefined || length > left ? left : length
  return new ApiResponse({
    status: 200,
    headers: [...rawStream, ['X-Content-Length', String(wanted)]],
    body: wanted === 0n ? '' : node.content({ offset, length: wanted })
  })
}

const types = { directory: 1, file: 2, symlink: 4, raw: 2 } as const

const ls: EmbeddedCommand = async (context) => {
  const { cluster, arg, query, signal } = context
  const node = await cluster.content(pathOf(context), { signal })
  const links = async function* (): AsyncGenerator<JsonObject> {
    if (node.kind !== 'directory') return
    for await (const { name, cid, size, kind, target = '' } of node.entries()) {
      // Like kubo, replace bytes that are not valid UTF-8 with U+FFFD.
      yield {
        Name: name.toWellFormed(),
        Hash: cid.toString(),
        Size: size,
        Type: types[kind],
        Target: target.toWellFormed()
      }
    }
  }
  const head = `"Hash":${encodeJson(arg)}`
  const encoder = new TextEncoder()
  const stream = query.get('stream') === 'true' || query.get('s') === 'true'
  const body = async function* (): AsyncGenerator<Uint8Array> {
    let before = stream ? '' : `{"Objects":[{${head},"Links":[`
    for await (const link of links()) {
      const text = encodeJson(link)
      yield encoder.encode(stream ? `{"Objects":[{${head},"Links":[${text}]}]}\n` : `${before}${text}`)
      before = ','
    }
    if (!stream) yield encoder.encode(`${before === ',' ? '' : before}]}]}\n`)
  }
  return new ApiResponse({ status: 200, body: body() })
}

const resolve: EmbeddedCommand = async (context) => {
  const { connector, signal } = context
  const path = pathOf(context)
  try {
    return kuboJson({
      Path: `/${path.startsWith('/ipld/') ? 'ipld' : 'ipfs'}/${(await connector.resolve(path, { signal })).toString()}`
    })
  } catch (cause) {
    throw new KuboApiError(500, errorText(cause), { cause })
  }
}

export const contentCommands: ReadonlyArray<readonly [string, EmbeddedCommand]> = [
  ['cat', cat],
  ['ls', ls],
  ['resolve', resolve]
]
