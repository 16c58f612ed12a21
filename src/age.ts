/**
 * Encrypts and decrypts the files of names in the [age format](https://age-encryption.org): the entry point
 * `pinswarm/age`. It is separate so that only applications that encrypt load the cipher.
 *
 * @module pinswarm/age
 */
export { decryptionWith, encryptionTo, generateKey } from './content/encryption/age.ts'
export { type Decryption, DecryptionError, type Encryption, InvalidKeyError } from './content/encryption/cipher.ts'
export type { NameCipher, NameKey } from './content/encryption/hidden-names.ts'
export { createNameCipher, openNameCipher } from './content/encryption/name-cipher.ts'
export type { KeyProblem } from './content/encryption/key-text.ts'
