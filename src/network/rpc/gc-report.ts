/**
 * Encodes and decodes garbage collection reports. As in Go, a report is a single wire value that lists every freed key.
 * There may be millions of keys, so a report is processed in parts. Each part is itself a report with some of the keys,
 * and the last part carries the error, if any.
 */
import type { PeerId } from '@libp2p/interface'
import { concat } from '../../base/encoding/bytes.ts'
import {
  cid,
  decode,
  encode,
  encodeParts,
  list,
  optional,
  peerId,
  type Schema,
  str,
  struct
} from '../../base/encoding/msgpack/msgpack.ts'
import type { ValueReader } from '../../base/encoding/msgpack/value-reader.ts'
import { DecodeError, InvalidValueError } from '../../base/errors.ts'
import type { RepoGcKey } from '../../model/blocks/connector.ts'
import type { RepoGc } from './methods.ts'

const gcKey: Schema<RepoGcKey> = struct<RepoGcKey>('IPFSRepoGC', { key: ['k', optional(cid)], error: ['e', str] })
const reportWith = <Keys>(keys: Schema<Keys>) =>
  struct<Omit<RepoGc, 'keys'> & { readonly keys: Keys }>('RepoGC', {
    peer: ['p', peerId],
    peerName: ['pn', str],
    keys: ['k', keys, 'always'],
    error: ['e', str]
  })

/** Schema for a complete report. Only suitable for short reports. */
export const repoGc: Schema<RepoGc> = reportWith(list(gcKey))

/** Schema for a sequence of keys without the array header. */
const bareKeys: Schema<readonly RepoGcKey[]> = {
  isZero: () => false,
  write: (to, keys) => {
    for (const key of keys) gcKey.write(to, key)
  },
  read: (from) => {
    const keys: RepoGcKey[] = []
    while (from.remaining > 0) keys.push(gcKey.read(from))
    return keys
  }
}

/** Encodes keys in wire format. An encoded key takes about 40 bytes, a tenth of the memory that a decoded key needs. */
export const packKeys = (keys: readonly RepoGcKey[]): Uint8Array => encode(bareKeys, keys)
export const unpackKeys = (bytes: Uint8Array): readonly RepoGcKey[] => decode(bareKeys, bytes)

interface PackedKeys {
  readonly count: number
  readonly bytes: readonly Uint8Array[]
}
const packedReport = reportWith<PackedKeys>({
  isZero: () => false,
  write: (to, { count, bytes }) => {
    to.arrayHeader(count)
    for (const each of bytes) to.raw(each)
  },
  read: () => {
    throw new DecodeError('decoding packed keys is not supported')
  }
})

/**
 * Encodes the parts as one report and returns its chunks. The key array starts with its length, so all parts must be
 * collected before anything is sent.
 */
export async function encodeReport (parts: AsyncIterable<RepoGc>): Promise<readonly Uint8Array[]> {
  const bytes: Uint8Array[] = []
  let count = 0
  let last: RepoGc | undefined
  for await (const part of parts) {
    if (part.keys.length > 0) bytes.push(packKeys(part.keys))
    count += part.keys.length
    last = part
  }
  if (last === undefined) throw new Error('empty garbage collection report')
  return encodeParts(packedReport, { ...last, keys: { count, bytes } })
}

/** Maximum number of keys per peer in a non-streamed report. This many keys use about 8 GB of memory. */
const maxWholeKeys = 1 << 24

/**
 * Merges report parts into one report per peer, keyed by peer ID string. If `from` is given, all parts are attributed
 * to that peer.
 */
export async function wholeReports (parts: AsyncIterable<RepoGc>, from?: PeerId): Promise<ReadonlyMap<string, RepoGc>> {
  const whole = new Map<string, RepoGc & { readonly keys: RepoGcKey[] }>()
  for await (const part of parts) {
    const id = (from ?? part.peer).toString()
    const keys = whole.get(id)?.keys ?? []
    if (keys.length + part.keys.length > maxWholeKeys) {
      throw new InvalidValueError(
        'keys',
        `peer ${id} freed more than ${maxWholeKeys} blocks, too many for a single garbage collection report: request the report as a stream instead`
      )
    }
    for (const key of part.keys) keys.push(key)
    whole.set(id, { ...part, keys })
  }
  return whole
}

/** Maximum size in bytes of one value in a report, such as a freed key together with its error. */
const maxValue = 256 * 1024
const maxFields = 64
/** Maximum number of keys per part. */
const partKeys = 1000

/** Reads the next report from the stream and yields it in parts. */
export async function* readReport (reader: ValueReader): AsyncGenerator<RepoGc, void> {
  const fields: Uint8Array[] = []
  const reportOf = (): RepoGc => decode(repoGc, concat([Uint8Array.of(0xde, 0, fields.length / 2), ...fields]))
  const count = await reader.open('map')
  if (count > maxFields) throw new DecodeError(`msgpack: report has too many fields (${count})`)
  for (let left = count; left > 0; left--) {
    const key = await value(reader)
    if (decode(str, key) === 'k') yield* readKeys(reader, reportOf())
    else fields.push(key, await value(reader))
  }
  yield reportOf()
}

async function* readKeys (reader: ValueReader, head: RepoGc): AsyncGenerator<RepoGc, void> {
  let keys: RepoGcKey[] = []
  for (let left = await reader.open('list'); left > 0; left--) {
    keys.push(decode(gcKey, reader.ready(maxValue) ?? await value(reader)))
    if (keys.length < partKeys && left > 1) continue
    yield { ...head, keys }
    keys = []
  }
}

async function value (reader: ValueReader): Promise<Uint8Array> {
  const bytes = await reader.next(maxValue)
  if (bytes === undefined) throw new DecodeError('msgpack: the stream ended in the middle of a report')
  return bytes
}
