/** Streaming JSON encoder for GlobalRepoGC: `{"peer_map":{ID:{"peer","peername","keys":[…],"error"}}}`. */
import type { JsonObject } from '../../base/encoding/go/json.ts'
import { encodeJson } from '../../base/encoding/go/json.ts'
import type { RepoGcKey } from '../../model/blocks/connector.ts'
import type { RepoGc } from '../../network/rpc/methods.ts'

/**
 * A batch of CIDs that garbage collection removed on one peer. All batches of one peer arrive before those of the next.
 * If the peer failed, its last batch carries the error.
 */
export interface GcPart {
  readonly peer: string
  readonly peername: string
  readonly keys: readonly JsonObject[]
  readonly error: string
}

const gcKeyToJson = ({ key, error }: RepoGcKey): JsonObject => ({
  key: key?.toString() ?? null,
  error: error === '' ? undefined : error
})

export async function* gcPartsToJson (parts: AsyncIterable<RepoGc>): AsyncGenerator<GcPart> {
  for await (const { peer, peerName, keys, error } of parts) {
    yield { peer: peer.toString(), peername: peerName, keys: keys.map(gcKeyToJson), error }
  }
}

/** Yields the JSON text in fragments that never split a token. `indent` has the same meaning as in `encodeJson`. */
export async function* repoGcText (parts: AsyncIterable<GcPart>, indent = ''): AsyncGenerator<string> {
  const line = (depth: number): string => indent === '' ? '' : `\n${indent.repeat(depth)}`
  const colon = indent === '' ? ':' : ': '
  const text = (value: string): string => encodeJson(value)
  const end = ({ error }: GcPart, hasKeys: boolean): string =>
    `${hasKeys ? line(3) : ''}]${error === '' ? '' : `,${line(3)}"error"${colon}${text(error)}`}${line(2)}}`
  let last: GcPart | undefined
  let hasKeys = false
  yield `{${line(1)}"peer_map"${colon}{`
  for await (const part of parts) {
    const { peer, peername, keys } = part
    if (last?.peer !== peer) {
      yield `${last === undefined ? '' : `${end(last, hasKeys)},`}${line(2)}${text(peer)}${colon}{${
        line(3)
      }"peer"${colon}${text(peer)},${line(3)}"peername"${colon}${text(peername)},${line(3)}"keys"${colon}[`
      hasKeys = false
    }
    if (keys.length > 0) {
      yield `${hasKeys ? ',' : ''}${keys.map((key) => `${line(4)}${encodeJson(key, indent, line(4))}`).join(',')}`
    }
    hasKeys ||= keys.length > 0
    last = part
  }
  yield `${last === undefined ? '' : `${end(last, hasKeys)}${line(1)}`}}${line(0)}}\n`
}
