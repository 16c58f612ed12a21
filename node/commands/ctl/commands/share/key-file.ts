/** Reads the value of `--ipns-key`. No error quotes that value or its file, because either may be a private key. */
import { privateKeyToProtobuf } from '@libp2p/crypto/keys'
import type { PrivateKey } from '@libp2p/interface'
import { createReadStream } from 'node:fs'
import { buffer } from 'node:stream/consumers'
import { getSystemErrorMap } from 'node:util'
import { canonicalKey } from '../../../../../src/base/encoding/ipns-key.ts'
import { DecodeError } from '../../../../../src/base/errors.ts'
import { decodeText, parseJsonText } from '../../../../../src/base/input/text.ts'
import { addressOfKey, decodePrivateKey } from '../../../../ipfs/ipns/private-key.ts'
import { identityIn, keyFiles, repositoryHint } from '../../../../ipfs/kubo-repository.ts'
import { codeOf } from '../../../../system/files.ts'
import { UsageError } from '../../command.ts'

/** The fields of a request that select a key. */
export interface KeyFields {
  readonly key?: string
  readonly address?: string
}

/** The largest file, in bytes. kubo's `config` usually has about 5,000. */
export const maxFileBytes = 1 << 20

const remedy = `Give ${keyFiles}. ${repositoryHint}`

async function fromConfig (text: string): Promise<PrivateKey> {
  let config: unknown
  try {
    config = parseJsonText(text)
  } catch {
    throw new DecodeError(`the key file is not valid JSON. ${remedy}`)
  }
  const { id, key: encoded } = identityIn(config)
  if (encoded === undefined) {
    throw new DecodeError(
      `the key file has no Identity.PrivKey, which kubo omits wherever it shows its settings. ${remedy}`
    )
  }
  const key = await decodePrivateKey(Buffer.from(encoded, 'base64'))
  if (id === undefined || canonicalKey(id) === addressOfKey(key)) return key
  throw new DecodeError("Identity.PrivKey in the key file does not belong to its PeerID. Give kubo's original config")
}

/** Decodes the base64 text from `config`, which may be wrapped, in quotes, or copied with the rest of its line. */
async function fromBase64 (text: string): Promise<PrivateKey> {
  const bare = text.replaceAll(/[\s"'`“”„‘’]/g, '').replace(/^PrivKey:/i, '').replace(/,$/, '')
  return await decodePrivateKey(Buffer.from(/^[\w+/-]+={0,2}$/.test(bare) ? bare : '', 'base64'))
}

/** Returns the key in kubo's `config`, in its base64 text, in a file of its keystore, or in an exported file. */
export async function extractKey (bytes: Uint8Array): Promise<PrivateKey> {
  if (bytes.length > maxFileBytes) throw new DecodeError(`the key file is too large to be a key. ${remedy}`)
  // A binary key starts with the protobuf tag of its type, which is a backspace in text.
  if (bytes[0] === 0x08) return await decodePrivateKey(bytes)
  let text: string
  try {
    text = decodeText(bytes).trim()
  } catch {
    throw new DecodeError(`the key file is neither a binary key nor text in UTF-8 or UTF-16. ${remedy}`)
  }
  if (text === '') throw new DecodeError(`the key file is empty. ${remedy}`)
  if (text.startsWith('{')) return await fromConfig(text)
  return text.includes('-----BEGIN ') ? await decodePrivateKey(Buffer.from(text)) : await fromBase64(text)
}

/** Encodes the key anew, so that nothing else of its file is sent. */
const fieldsOf = (key: PrivateKey): KeyFields => ({ key: privateKeyToProtobuf(key).toBase64() })

/** Returns the request fields for a key file, for the base64 text of a key, or for an address. */
export async function keyFields (given: string): Promise<KeyFields> {
  let bytes: Uint8Array
  try {
    // `end` is inclusive, so a larger file is noticed.
    bytes = await buffer(createReadStream(given, { end: maxFileBytes }))
  } catch (error) {
    const address = canonicalKey(given.replace(/^\/ipns\//, ''))
    if (address !== undefined) return { address }
    const key = await fromBase64(given).catch(() => undefined)
    if (key !== undefined) return fieldsOf(key)
    // The message of the error has the path, which may be most of a key.
    const [, reason = 'unknown error'] = [...getSystemErrorMap().values()].find(([code]) => code === codeOf(error))
      ?? []
    throw new UsageError(`--ipns-key is not a complete key, an address or a readable file (${reason}). ${remedy}`)
  }
  return fieldsOf(
    await extractKey(bytes).catch((cause: unknown) => {
      throw cause instanceof DecodeError ? new UsageError(cause.message, { cause }) : cause
    })
  )
}
