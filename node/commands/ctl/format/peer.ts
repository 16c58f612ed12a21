/** Formats the text output of `id` and `peers ls`. */
import { plural } from '../../../../src/base/encoding/counts.ts'
import type { Json, JsonObject } from '../../../../src/base/encoding/go/json.ts'
import { asList, asObject, asText } from '../../../../src/base/encoding/go/json.ts'

const texts = (value: Json | undefined, at: string): readonly string[] =>
  asList(value, at).map((item) => asText(item, at)).toSorted()

export function formatPeer (peer: JsonObject, isPlain = false): string {
  const id = asText(peer['id'], 'id')
  const error = asText(peer['error'], 'error')
  if (error !== '') return `${id} | ERROR: ${error}\n`
  const ipfs = asObject(peer['ipfs'] ?? {}, 'ipfs')
  const ipfsError = asText(ipfs['error'], 'ipfs.error')
  const others = asList(peer['cluster_peers'], 'cluster_peers').length - 1
  return [
    `${id} | ${asText(peer['peername'], 'peername')} | Sees ${
      isPlain ? plural(others, 'other machine') : `${others} other peers`
    }`,
    ...peer['draining'] === true ? ['  > Draining'] : [],
    '  > Addresses:',
    ...texts(peer['addresses'], 'addresses').map((address) => `    - ${address}`),
    ...ipfsError === ''
      ? [
        `  > IPFS: ${asText(ipfs['id'], 'ipfs.id')}`,
        ...texts(ipfs['addresses'], 'ipfs.addresses').map((address) => `    - ${address}`)
      ]
      : [`  > IPFS ERROR: ${ipfsError}`],
    ''
  ].join('\n')
}
