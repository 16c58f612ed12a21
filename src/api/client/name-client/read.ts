/** Downloads a file from a version of a name, and decrypts it. */
import { ageHeader, type Decryption } from '../../../content/encryption/cipher.ts'
import { ApiError } from '../../errors.ts'
import { fileOf } from '../content.ts'
import type { JsonClient } from '../json-client.ts'
import { blobOf } from '../media/blobs.ts'
import { inertTypeOf } from '../media/media-type.ts'
import { getName } from '../names.ts'
import { type NamePathOptions, type ReadVersion, requestPath } from './version-paths.ts'

/** The options of `NameClient.read`. */
export interface NameReadOptions extends NamePathOptions {
  /**
   * Decrypts the file. Create it with `decryptionWith` from `pinswarm/age`. A file that is not encrypted is then
   * refused, so that plaintext cannot pass for an encrypted file.
   * @default no decryption
   */
  readonly decryption?: Decryption | undefined
  /** Returns the file of an encrypted version as it is stored. @default false */
  readonly ciphertext?: boolean | undefined
}

const needsKey = (name: string): Error =>
  new ApiError(409, `${JSON.stringify(name)} is encrypted. Pass \`decryption\`, or \`ciphertext: true\``, {
    errorCode: 'name_encrypted'
  })

export async function readVersion (
  client: JsonClient,
  version: ReadVersion,
  options: NameReadOptions & { readonly readsByName: boolean }
): Promise<Blob> {
  const [{ cid, name, recipientsHash }, { path = '', decryption, ciphertext, signal }] = [version, options]
  if (decryption !== undefined && typeof decryption?.decrypt !== 'function') {
    throw new TypeError('`decryption` must be the result of `await decryptionWith(identities)` from pinswarm/age')
  }
  if (decryption !== undefined && ciphertext === true) {
    throw new TypeError('pass `decryption` or `ciphertext`, not both')
  }
  const expectsPlaintext = decryption === undefined && ciphertext !== true
  if (expectsPlaintext && recipientsHash !== undefined) throw needsKey(name)
  const response = await requestPath(client, version, { ...options, isEncrypted: !expectsPlaintext })
  const stored = fileOf(response, path || name)
  const blob = await blobOf(decryption?.decrypt(stored, path || name) ?? stored)
  const head = new Uint8Array(await blob.slice(0, 4096).arrayBuffer())
  if (decryption === undefined && String.fromCharCode(...head.subarray(0, ageHeader.length)) === ageHeader) {
    if (!expectsPlaintext) return blob
    // An application may have kept only the CID and the name of an encrypted version.
    const versions = (await getName(client, name, { signal }))?.versions
    if (versions?.find((each) => each.cid === cid)?.recipientsHash !== undefined) throw needsKey(name)
  }
  return blob.slice(0, blob.size, inertTypeOf(path || name, head))
}
