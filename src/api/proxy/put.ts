/** Handles `block/put` and `dag/put` with `pin=true`: IPFS stores the blocks and the cluster pins them. */
import type { CID } from 'multiformats/cid'
import { errorText } from '../../base/component.ts'
import { decodeCid } from '../../base/encoding/content-name.ts'
import type { Json, JsonObject } from '../../base/encoding/go/json.ts'
import { asBigInt, asObject, asText, encodeJson, parseJson } from '../../base/encoding/go/json.ts'
import { lineChunks } from '../../content/ipfs/kubo/http.ts'
import type { Body } from '../http/response.ts'
import { ApiResponse } from '../http/response.ts'
import { streamErrorsIn } from '../http/stream.ts'
import type { ProxyContext, ProxyHandler } from './context.ts'
import { kuboLines } from './responses.ts'

/** A stored CID and the response line that reports it. */
interface Stored {
  readonly cid: CID
  readonly line: JsonObject
}

function storedBlock (value: Json): Stored {
  const { Key, Size } = asObject(value, 'block')
  const cid = decodeCid(asText(Key, 'Key'))
  return { cid, line: { Key: cid.toString(), Size: asBigInt(Size, 'Size') } }
}

function storedNode (value: Json): Stored {
  const cid = decodeCid(asText(asObject(asObject(value, 'node')['Cid'], 'Cid')['/'], 'Cid./'))
  return { cid, line: { Cid: { '/': cid.toString() } } }
}

async function* bytesOf (body: Body | undefined): AsyncGenerator<Uint8Array> {
  if (typeof body === 'string') yield new TextEncoder().encode(body)
  else if (body instanceof Uint8Array) yield body
  else if (body !== undefined) yield* body
}

const putting =
  (decode: (value: Json) => Stored, urlOf: (context: ProxyContext) => string): ProxyHandler => async (context) => {
    const { cluster, request, forward, log } = context
    const { method, headers, headerList, body, remoteAddress, signal } = request
    const response = await forward({ method, url: urlOf(context), headers, headerList, body, remoteAddress, signal })
    if (response.status !== 200) return new ApiResponse({ status: response.status, body: response.body })
    const failures: string[] = []
    const lines = async function* (): AsyncGenerator<string> {
      for await (const chunk of lineChunks(bytesOf(response.body))) {
        for (const line of chunk) {
          const stored = decode(parseJson(line))
          // If pinning fails, record the error and continue with the remaining blocks.
          await cluster.pin(stored.cid, {}, request).catch((error: unknown) => {
            log.error(`failed to pin ${stored.cid.toString()}:`, errorText(error))
            failures.push(errorText(error))
          })
          yield `${encodeJson(stored.line)}\n`
        }
      }
      failures.push(...streamErrorsIn(await response.trailers ?? []))
    }
    return kuboLines(lines(), { failures: () => failures })
  }

/**
 * Returns the request URL with `pin=false`, so that kubo only stores the blocks and leaves the pinning to the cluster.
 */
function withoutPin ({ request, query }: ProxyContext): string {
  const changed = new URLSearchParams(query)
  changed.set('pin', 'false')
  return `${request.url.split('?', 1)[0] ?? ''}?${changed}`
}

export const blockPut: ProxyHandler = putting(storedBlock, ({ request }) => request.url)
export const dagPut: ProxyHandler = putting(storedNode, withoutPin)
