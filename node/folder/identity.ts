/** Loads and saves the peer's identity: `identity.json`, or `CLUSTER_ID` and `CLUSTER_PRIVATEKEY`. */
import { generateKeyPair, privateKeyFromProtobuf, privateKeyToProtobuf } from '@libp2p/crypto/keys'
import type { PeerId, PrivateKey } from '@libp2p/interface'
import { peerIdFromPrivateKey } from '@libp2p/peer-id'
import { base64pad } from 'multiformats/bases/base64'
import { lowerFields } from '../../src/base/encoding/object-fields.ts'
import { InvalidConfigError } from '../../src/base/errors.ts'
import type { Environment } from '../../src/config/config.ts'
import { parseDocument } from '../../src/config/source.ts'
import { bytesIfExists, writeAtomic } from '../system/files.ts'

export interface Identity {
  readonly peerId: PeerId
  readonly privateKey: PrivateKey
}

const identityOf = (privateKey: PrivateKey): Identity => ({ privateKey, peerId: peerIdFromPrivateKey(privateKey) })

/**
 * Returns the key, or throws if it cannot produce a valid signature. Comparing peer IDs would not detect a damaged
 * private key, because the ID is derived from the public key that is stored with an Ed25519 key.
 */
export async function checkedKey (key: PrivateKey): Promise<PrivateKey> {
  const message = Uint8Array.of(0)
  if (await key.publicKey.verify(message, await key.sign(message))) return key
  throw new Error('the private key does not match its public key')
}

/** Generates an Ed25519 identity. */
export const createIdentity = async (): Promise<Identity> => identityOf(await generateKeyPair('Ed25519'))

/**
 * Decodes a base64 libp2p private key and checks that it matches the peer ID `id`. Error messages never include the key
 * itself. `names` sets what error messages call the ID and the key, by default `<at>.id` and `<at>.private_key`.
 */
export function decodeIdentity (
  id: string,
  key: string,
  at: string,
  names = { id: `${at}.id`, key: `${at}.private_key` }
): Identity {
  let identity: Identity
  try {
    identity = identityOf(privateKeyFromProtobuf(base64pad.baseDecode(key)))
  } catch {
    // Omit the cause, because its message may quote the key.
    throw new InvalidConfigError(names.key, 'not a base64 libp2p private key (Ed25519, RSA, secp256k1 or ECDSA)')
  }
  if (identity.peerId.toString() !== id) {
    throw new InvalidConfigError(
      names.id,
      `${id} does not match the private key, whose peer ID is ${identity.peerId.toString()}`
    )
  }
  return identity
}

/**
 * Loads the identity from a file. `CLUSTER_ID` and `CLUSTER_PRIVATEKEY` override the file's values. Returns undefined
 * if there is no file and neither variable is set.
 */
export async function loadIdentity (path: string, environment: Environment): Promise<Identity | undefined> {
  const bytes = await bytesIfExists(path)
  const stored = bytes === undefined ? {} : lowerFields(parseDocument(bytes, 'identity.json'))
  const value = (key: 'id' | 'private_key', variable: string): string | undefined => {
    const given = environment[variable]
    if (given === '') throw new InvalidConfigError(variable, 'is set, but empty: set a value or unset it')
    if (given !== undefined) return given
    const found = stored[key]
    if (found !== undefined && typeof found !== 'string') {
      throw new InvalidConfigError(`identity.json.${key}`, 'expected a string')
    }
    return found
  }
  const id = value('id', 'CLUSTER_ID')
  const key = value('private_key', 'CLUSTER_PRIVATEKEY')
  if (id === undefined && key === undefined && bytes === undefined) return undefined
  if (key === undefined) throw new InvalidConfigError('identity.json.private_key', 'the key is missing')
  if (id === undefined) throw new InvalidConfigError('identity.json.id', 'the key is missing')
  const nameOf = (inFile: string, variable: string): string =>
    environment[variable] === undefined ? `identity.json.${inFile}` : variable
  const names = { id: nameOf('id', 'CLUSTER_ID'), key: nameOf('private_key', 'CLUSTER_PRIVATEKEY') }
  const identity = decodeIdentity(id, key, 'identity.json', names)
  await checkedKey(identity.privateKey).catch((cause: unknown) => {
    throw new InvalidConfigError(names.key, 'is damaged. Restore it from a backup', { cause })
  })
  return identity
}

export const identityJson = (
  { peerId, privateKey }: Identity
): { readonly id: string, readonly private_key: string } => ({
  id: peerId.toString(),
  private_key: base64pad.baseEncode(privateKeyToProtobuf(privateKey))
})

/** Serializes `identity.json` as the Go implementation does: four-space indentation and no trailing newline. */
export const identityText = (identity: Identity): string => JSON.stringify(identityJson(identity), null, 4)

/** Writes the identity file, readable only by its owner. */
export const saveIdentity = async (path: string, identity: Identity): Promise<void> => {
  await writeAtomic(path, identityText(identity), 0o600)
}
