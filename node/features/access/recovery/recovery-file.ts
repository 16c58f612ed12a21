/**
 * Encodes and decodes the plaintext of a recovery file. "The recovery file" in docs/reference/recovery.md describes the
 * format. It has no file names, so that no recovery file can choose where a restore writes.
 */
import { privateKeyToProtobuf } from '@libp2p/crypto/keys'
import type { PrivateKey } from '@libp2p/interface'
import { type Multiaddr, multiaddr } from '@multiformats/multiaddr'
import { encodeJson } from '../../../../src/base/encoding/go/json.ts'
import * as json from '../../../../src/base/encoding/json-codec.ts'
import { DecodeError } from '../../../../src/base/errors.ts'
import type { Config } from '../../../../src/config/config.ts'
import { decodeConfig } from '../../../../src/config/decode.ts'
import type { JsonObject } from '../../../../src/config/json.ts'
import { parseDocument, sourceOf } from '../../../../src/config/source.ts'
import { publicKeyOf } from '../../../../src/features/access/list-signer.ts'
import { decodeRecords, type MemberRecord, verifyRecord } from '../../../../src/features/access/records.ts'
import { defaultPeerName } from '../../../folder/folder.ts'
import { checkedKey, decodeIdentity, type Identity } from '../../../folder/identity.ts'
import { type Binding, bindingJson } from '../../../ipfs/ipns/key-ring.ts'
import { decodePrivateKey } from '../../../ipfs/ipns/private-key.ts'
import { jobJson } from '../../jobs/job-files.ts'
import type { Job } from '../../jobs/job.ts'

/** The parts of a server that neither the cluster nor a backup of its files can supply. */
export interface Recovery {
  /** Unix time in ms. */
  readonly savedAt: number
  readonly identity: Identity
  /** The contents of `service.json`. */
  readonly document: JsonObject
  /** Undefined unless the server is a manager. */
  readonly managerKey: PrivateKey | undefined
  readonly members: readonly MemberRecord[]
  /** The last known addresses of the other servers. */
  readonly addresses: readonly Multiaddr[]
  readonly jobs: readonly Job[]
  readonly ipns: ReadonlyArray<{ readonly key: PrivateKey, readonly binding?: Binding | undefined }>
}

const format = 'pinswarm-recovery'
const version = 1
/** The maximum size of the plaintext, in bytes. The longest possible member list needs half of it. */
export const maxRecoveryBytes = 16 * 2 ** 20
/** The maximum number of jobs, and of IPNS keys. */
const maxItems = 1000

const fewOf = <T>(item: json.Codec<T>): json.Codec<readonly T[]> =>
  json.checked(json.listOf(item), ({ length }) => length <= maxItems, `has more than ${maxItems} entries`)

const recoveryJson = json.struct({
  format: json.text,
  version: json.integer,
  savedAt: json.time,
  identity: json.struct({ id: json.text, privateKey: json.text }),
  config: json.anyObject,
  managerKey: json.optional(json.text),
  members: json.listOf(json.anyObject),
  addresses: json.listOf(json.text),
  jobs: fewOf(jobJson),
  ipns: fewOf(json.struct({ key: json.text, binding: json.optional(bindingJson) }))
})

const keyText = (key: PrivateKey): string => privateKeyToProtobuf(key).toBase64()
const keyIn = async (text: string): Promise<PrivateKey> => await decodePrivateKey(Uint8Array.fromBase64(text))

export const configOf = ({ document }: Pick<Recovery, 'document'>): Config =>
  decodeConfig(document, { peername: defaultPeerName(), warn: () => {} })

export function encodeRecovery (recovery: Recovery): Uint8Array {
  const { savedAt, identity, document, managerKey, members, addresses, jobs, ipns } = recovery
  const value = recoveryJson.encode({
    format,
    version,
    savedAt,
    identity: { id: identity.peerId.toString(), privateKey: keyText(identity.privateKey) },
    config: document,
    managerKey: managerKey && keyText(managerKey),
    members: members.map((record) => ({ ...record })),
    addresses: addresses.map(String),
    jobs,
    ipns: ipns.map(({ key, binding }) => ({ key: keyText(key), binding }))
  })
  return new TextEncoder().encode(`${encodeJson(value, '  ')}\n`)
}

/** Runs `decode`, and replaces its error, whose message may quote a secret. */
async function part<T> (name: string, decode: () => T | Promise<T>): Promise<T> {
  try {
    return await decode()
  } catch {
    throw new DecodeError(`the recovery file has invalid ${name}. Use another copy`)
  }
}

function parse (bytes: Uint8Array): JsonObject | undefined {
  try {
    return parseDocument(bytes, format)
  } catch {
    return undefined
  }
}

/** Decodes a recovery file, and checks its keys, its signatures and its configuration. Throws DecodeError. */
export async function decodeRecovery (bytes: Uint8Array): Promise<Recovery> {
  if (bytes.length > maxRecoveryBytes) throw new DecodeError('a recovery file cannot be larger than 16 MiB')
  const value = parse(bytes)
  if (value?.['format'] !== format) throw new DecodeError('this is not a file from `pinswarm config backup`')
  if (value['version'] !== version) {
    throw new DecodeError('the recovery file has an unknown version. Restore it with a later release of pinswarm')
  }
  const saved = await part('fields', () => recoveryJson.decode(value, format, true))
  const { savedAt, jobs } = saved
  // The cast is safe, because parsed JSON has no undefined values.
  const document = saved.config as JsonObject
  const { cluster: { memberListKey } } = await part('settings', () => {
    if (sourceOf(document) !== undefined) throw new TypeError('the configuration is remote')
    return configOf({ document })
  })
  const members = await part('roles', async () => {
    const records = decodeRecords(JSON.stringify(saved.members))
    for (const record of records) await verifyRecord(memberListKey, record)
    return records
  })
  const addresses = await part('addresses', () => saved.addresses.map((text) => multiaddr(text)))
  return await part('keys', async () => {
    const identity = decodeIdentity(saved.identity.id, saved.identity.privateKey, 'identity')
    await checkedKey(identity.privateKey)
    const managerKey = saved.managerKey === undefined ? undefined : await keyIn(saved.managerKey)
    if (managerKey !== undefined && publicKeyOf(managerKey) !== memberListKey) throw new TypeError('another key')
    const ipns = await Promise.all(saved.ipns.map(async ({ key, binding }) => ({ key: await keyIn(key), binding })))
    return { savedAt, identity, document, managerKey, members, addresses, jobs, ipns }
  })
}
