/** Making a new peer: configuration, identity and peerstore in its folder. */
import type { PeerId } from '@libp2p/interface'
import type { Multiaddr } from '@multiformats/multiaddr'
import { multiaddr } from '@multiformats/multiaddr'
import { randomBytes } from 'node:crypto'
import { access } from 'node:fs/promises'
import type { Config, Environment } from '../../src/config/config.ts'
import { defaultConfig } from '../../src/config/config.ts'
import { decodeConfig, readConfig } from '../../src/config/decode.ts'
import { configText, encodeConfig } from '../../src/config/encode.ts'
import type { JsonObject } from '../../src/config/json.ts'
import { defaultsOf } from '../../src/config/schema/schema.ts'
import { raftSchema } from '../../src/config/sections/raft.ts'
import { peerIdOfText } from '../../src/encoding/parse-address.ts'
import { InvalidConfigError } from '../../src/errors.ts'
import { writeWhole } from '../system/files.ts'
import type { Folder } from './folder.ts'
import { createFolder, defaultPeerName } from './folder.ts'
import type { Identity } from './identity.ts'
import { createIdentity, loadIdentity, saveIdentity } from './identity.ts'
import { withoutTakenPorts, withRandomPorts } from './ports.ts'

export interface SetupOptions {
  /** What the new configuration uses as its IPFS. */
  readonly ipfs: 'ipfshttp' | 'helia'
  /** @default 'crdt' */
  readonly consensus?: 'crdt' | 'raft' | undefined
  /** 64 hexadecimal characters. @default random */
  readonly secret?: string | undefined
  /** Members to know from the start. They are trusted, and with Raft they are the other founders. */
  readonly peers?: readonly Multiaddr[] | undefined
  /** @default false */
  readonly randomPorts?: boolean | undefined
  /** Only where another program has the port now, as a second peer on one machine needs it. @default false */
  readonly freePorts?: boolean | undefined
  /** Put in place of the defaults, and so saved. */
  readonly environment?: Environment | undefined
  /** A datastore section of Go to write in place of ours. */
  readonly datastore?: string | undefined
  readonly warn?: ((message: string) => void) | undefined
  /** What stands beside `source` in a file that only says where the configuration is. */
  readonly beside?: JsonObject | undefined
}

export const exists = async (path: string): Promise<boolean> => await access(path).then(() => true, () => false)

/** The peer a multiaddress ends in. */
export function peerIdOf (address: Multiaddr): PeerId | undefined {
  const id = address.getComponents().findLast((part) => part.name === 'p2p')?.value
  return id === undefined ? undefined : peerIdOfText(id)
}

/** Comma-separated multiaddresses that each end in /p2p/<peer ID>; `what` names the flag in errors. */
export function parsePeers (text: string, what: string): readonly Multiaddr[] {
  return text.split(',').map((part) => part.trim()).filter((part) => part !== '').map((part) => {
    let address: Multiaddr
    try {
      address = multiaddr(part)
    } catch {
      throw new InvalidConfigError(what, `${JSON.stringify(part)} is not a multiaddress`)
    }
    let id: PeerId | undefined
    try {
      id = peerIdOf(address)
    } catch (cause) {
      throw new InvalidConfigError(what, `${part} does not end in a whole peer ID`, { cause })
    }
    if (id === undefined) throw new InvalidConfigError(what, `${part} does not end in /p2p/<peer ID>`)
    return address
  })
}

/** The document that `init` writes: defaults < environment < flags, validated whole. */
async function newDocument (options: SetupOptions): Promise<JsonObject> {
  const usual = defaultConfig({
    peername: defaultPeerName(),
    secret: randomBytes(32).toString('hex'),
    ipfs: options.ipfs
  })
  const base = options.consensus === 'raft'
    ? { ...usual, consensus: { ...usual.consensus, raft: defaultsOf(raftSchema) } }
    : usual
  const ported = options.randomPorts === true ? await withRandomPorts(base) : base
  const environment = options.environment ?? {}
  // In Go an empty secret means a network without one. Here each member would make its own secret, and they would never
  // meet.
  if (environment['CLUSTER_SECRET'] === '' && options.secret === undefined) {
    throw new InvalidConfigError(
      'CLUSTER_SECRET',
      'is set, but empty: give it the secret of the cluster, or do not set it, and a new one is made'
    )
  }
  const { config, document, findings } = readConfig(
    encodeConfig(ported, options.datastore === undefined ? {} : { datastore: { [options.datastore]: {} } }),
    environment,
    { peername: defaultPeerName() }
  )
  findings.settle(options.warn ?? ((): void => {}))
  const ids = (options.peers ?? []).flatMap((peer) => peerIdOf(peer) ?? [])
  const { crdt, raft } = config.consensus
  const flagged: Config = {
    ...config,
    cluster: { ...config.cluster, secret: options.secret ?? config.cluster.secret },
    consensus: ids.length === 0
      ? config.consensus
      : { crdt: { ...crdt, trustedPeers: ids }, raft: raft && { ...raft, initPeerset: ids } }
  }
  const encoded = encodeConfig(options.freePorts === true ? await withoutTakenPorts(flagged) : flagged, document)
  decodeConfig(encoded, { peername: defaultPeerName(), warn: () => {} })
  return encoded
}

export interface SetupResult {
  readonly identity: Identity
  readonly newIdentity: boolean
  /** Lines that were written to the peerstore. */
  readonly peers: number
}

/**
 * The configuration is written last, so a folder that has one is complete. Anything cut off before that begins again.
 */
async function writeFolder (folder: Folder, document: JsonObject, options: SetupOptions): Promise<SetupResult> {
  await createFolder(folder)
  const environment = options.environment ?? {}
  const stored = await exists(folder.identity) ? await loadIdentity(folder.identity, {}) : undefined
  const identity = stored ?? await loadIdentity(folder.identity, environment) ?? await createIdentity()
  if (stored === undefined) await saveIdentity(folder.identity, identity)
  const peers = options.peers ?? []
  // As in Go, members of the former cluster are not kept, since they do not belong to the new one.
  await writeWhole(folder.at('peerstore'), peers.map((peer) => `${peer.toString()}\n`).join(''), 0o644)
  await writeWhole(folder.config, configText(document), 0o600)
  return { identity, newIdentity: stored === undefined, peers: peers.length }
}

/** Writes a fresh configuration, an identity unless there is one, and the peerstore. */
export async function setUpFolder (folder: Folder, options: SetupOptions): Promise<SetupResult> {
  return await writeFolder(folder, await newDocument(options), options)
}

/** Writes a configuration that only says where the real one is. */
export async function setUpFromSource (folder: Folder, source: string, options: SetupOptions): Promise<SetupResult> {
  if (!/^https?:\/\//.test(source)) throw new InvalidConfigError('source', 'must be an http or https URL')
  return await writeFolder(folder, { source, ...options.beside }, options)
}
