/** The entry point `pinswarm/age` in Node.js. It has the same exports as in browsers, and a native cipher. */
import type * as age from '../src/age.ts'
import { decryptionOf, encryptionOf } from '../src/content/encryption/age.ts'
import { nativeEngine } from './encryption/native-engine.ts'

export * from '../src/age.ts'

export const encryptionTo: typeof age.encryptionTo = async (recipients) => await encryptionOf(nativeEngine, recipients)
export const decryptionWith: typeof age.decryptionWith = async (identities) =>
  await decryptionOf(nativeEngine, identities)
