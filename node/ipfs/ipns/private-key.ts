/** Reads the private key of an IPNS address. */
import { generateKeyPairFromSeed, privateKeyFromProtobuf, privateKeyFromRaw } from '@libp2p/crypto/keys'
import type { PrivateKey } from '@libp2p/interface'
import { createPrivateKey } from 'node:crypto'
import { maxKeyBytes } from '../../../src/api/definitions/ipns.ts'
import { keyName } from '../../../src/base/encoding/ipns-key.ts'
import { DecodeError } from '../../../src/base/errors.ts'
import { checkedKey } from '../../folder/identity.ts'

export const addressOfKey = (key: PrivateKey): string => keyName(key.publicKey.toMultihash())

async function fromPem (pem: Buffer): Promise<PrivateKey> {
  const key = createPrivateKey(pem)
  return key.asymmetricKeyType === 'ed25519'
    ? await generateKeyPairFromSeed('Ed25519', Buffer.from(key.export({ format: 'jwk' }).d ?? '', 'base64url'))
    : privateKeyFromRaw(key.export({ format: 'der', type: 'pkcs1' }))
}

/** Decodes an Ed25519 or RSA key in either format of `ipfs key export`. */
export async function decodePrivateKey (bytes: Uint8Array): Promise<PrivateKey> {
  try {
    if (bytes.length <= maxKeyBytes) {
      const file = Buffer.from(bytes)
      const key = file.includes('-----BEGIN ') ? await fromPem(file) : privateKeyFromProtobuf(bytes)
      if (key.type === 'Ed25519' || key.type === 'RSA') return await checkedKey(key)
    }
  } catch {
    // The cause is dropped, because its message may quote the key.
  }
  throw new DecodeError('the file is not an unencrypted Ed25519 or RSA key. Create it with "ipfs key export"')
}
