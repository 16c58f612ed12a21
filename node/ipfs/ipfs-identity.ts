/**
 * Loads or creates the identity of the embedded IPFS node. The node has its own key, so that it is not mistaken for the
 * cluster peer.
 */
import { generateKeyPair, privateKeyFromProtobuf, privateKeyToProtobuf } from '@libp2p/crypto/keys'
import type { PrivateKey } from '@libp2p/interface'
import { peerIdFromPrivateKey } from '@libp2p/peer-id'
import { base64pad } from 'multiformats/bases/base64'
import { InvalidValueError } from '../../src/base/errors.ts'
import { checkedKey } from '../folder/identity.ts'
import { readIfExists, writeAtomic } from '../system/files.ts'

/**
 * Reads the private key from an identity file in the kubo and IPFS Cluster format (`id`, base64 `private_key`).
 * Generates the key and the file if the file is missing.
 */
export async function ipfsIdentity (path: string): Promise<PrivateKey> {
  const text = await readIfExists(path)
  if (text !== undefined) return await decode(path, text)
  const key = await generateKeyPair('Ed25519')
  const file = {
    id: peerIdFromPrivateKey(key).toString(),
    private_key: base64pad.baseEncode(privateKeyToProtobuf(key))
  }
  await writeAtomic(path, `${JSON.stringify(file, undefined, 2)}\n`, 0o600)
  return key
}

async function decode (path: string, text: string): Promise<PrivateKey> {
  try {
    const value = JSON.parse(text) as unknown
    if (
      typeof value !== 'object' || value === null || !('private_key' in value) || typeof value.private_key !== 'string'
    ) throw new Error('private_key is missing')
    return await checkedKey(privateKeyFromProtobuf(base64pad.baseDecode(value.private_key)))
  } catch (error) {
    throw new InvalidValueError('private_key', `${path} is not a valid identity file. Delete it to get a new one`, {
      cause: error
    })
  }
}
