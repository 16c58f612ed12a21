/** The X25519 keys of age (https://c2sp.org/age), as a custom recipient and identity for the age library. */
import { base64nopad, bech32 } from '@scure/base'
import { type Identity, type Recipient, Stanza } from 'age-encryption'
import { createPrivateKey, createPublicKey, diffieHellman, generateKeyPairSync, type KeyObject } from 'node:crypto'
import { deriveKey, nonceBytes, seal, unseal } from './primitives.ts'

const stanzaType = 'X25519'
/** The length of a wrapped file key with its authentication tag. */
const bodyBytes = 32
const zeroNonce = new Uint8Array(nonceBytes)

const publicKeyOf = (key: Uint8Array): KeyObject =>
  createPublicKey({ key, format: 'raw-public', asymmetricKeyType: 'x25519' })
const bytesOf = (publicKey: KeyObject): Uint8Array => publicKey.export({ format: 'raw-public' })

/** `diffieHellman` throws if the secret is all zeros, as the format requires. */
const wrappingKey = (privateKey: KeyObject, publicKey: KeyObject, share: Uint8Array, recipient: Uint8Array) =>
  deriveKey(diffieHellman({ privateKey, publicKey }), Buffer.concat([share, recipient]), 'age-encryption.org/v1/X25519')

/** Takes a valid public key. Returns undefined for any other kind than X25519. */
export function x25519Recipient (text: string): Recipient | undefined {
  const { prefix, bytes: recipient } = bech32.decodeToBytes(text, false)
  if (prefix !== 'age') return undefined
  const publicKey = publicKeyOf(recipient)
  return {
    wrapFileKey: (fileKey) => {
      const ephemeral = generateKeyPairSync('x25519')
      const share = bytesOf(ephemeral.publicKey)
      const body = seal(wrappingKey(ephemeral.privateKey, publicKey, share, recipient), zeroNonce, fileKey)
      return [new Stanza([stanzaType, base64nopad.encode(share)], Buffer.concat(body))]
    }
  }
}

/** Takes a valid private key. Returns undefined for any other kind than X25519. */
export function x25519Identity (text: string): Identity | undefined {
  const { prefix, bytes: key } = bech32.decodeToBytes(text, false)
  if (prefix !== 'age-secret-key-') return undefined
  const privateKey = createPrivateKey({ key, format: 'raw-private', asymmetricKeyType: 'x25519' })
  const recipient = bytesOf(createPublicKey(privateKey))
  return {
    unwrapFileKey: (stanzas) => {
      for (const { args: [type, encoded = '', ...others], body } of stanzas) {
        if (type !== stanzaType) continue
        if (others.length > 0 || body.length !== bodyBytes) throw new Error('the X25519 stanza is invalid')
        const share = base64nopad.decode(encoded)
        const wrapping = wrappingKey(privateKey, publicKeyOf(share), share, recipient)
        try {
          return unseal(wrapping, zeroNonce, body)
        } catch { /* The stanza is for another recipient. */ }
      }
      return null
    }
  }
}
