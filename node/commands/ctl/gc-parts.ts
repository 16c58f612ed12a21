/** Parses a garbage collection report as a stream. The report is a single JSON value that may list millions of keys. */
import { JSONParser } from '@streamparser/json'
import type { GcPart } from '../../../src/api/json/repo-gc.ts'
import { errorText } from '../../../src/base/component.ts'
import type { JsonObject } from '../../../src/base/encoding/go/json.ts'
import { asText } from '../../../src/base/encoding/go/json.ts'
import { DecodeError } from '../../../src/base/errors.ts'

/**
 * Yields the garbage collection report in parts, grouped by peer. The first part for a peer contains no keys. If the
 * peer reported an error, the error is in its last part.
 */
export async function* gcPartsOf (body: AsyncIterable<Uint8Array>): AsyncGenerator<GcPart> {
  const parser = new JSONParser({
    paths: ['$.peer_map.*.peername', '$.peer_map.*.keys.*', '$.peer_map.*.error'],
    keepStack: false
  })
  let parts: Array<GcPart & { readonly keys: JsonObject[] }> = []
  const names = new Map<string, string>()
  parser.onValue = ({ value, key, stack }) => {
    const peer = String(stack[2]?.key)
    if (key === 'peername') names.set(peer, asText(value as string, 'peername'))
    const part = {
      peer,
      peername: names.get(peer) ?? '',
      keys: [],
      error: key === 'error' ? asText(value as string, 'error') : ''
    }
    const last = parts.at(-1)
    if (typeof key !== 'number') parts.push(part)
    else if (last?.peer === peer) last.keys.push(value as JsonObject)
    else parts.push({ ...part, keys: [value as JsonObject] })
  }
  for await (const chunk of body) {
    try {
      parser.write(chunk)
    } catch (cause) {
      throw new DecodeError(`invalid JSON in the garbage collection report: ${errorText(cause)}`, { cause })
    }
    yield* parts
    parts = []
  }
  if (!parser.isEnded) throw new DecodeError('the garbage collection report is truncated')
}
